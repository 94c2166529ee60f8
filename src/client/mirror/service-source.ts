import type {
  RegistryQueryRequest,
  RegistryQueryResult,
  ServiceInstance,
} from '../../core/machine/features/registry/registry-types.ts';
import { toBinary } from '../bytes.ts';
import type { Reply } from '../calls/call.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { sameEvent } from '../collection/live/merged-writes.ts';
import { expectKind } from '../machine-client.ts';
import type { MirrorSource } from './mirror-source.ts';

const MACHINE = 'registry';

/** Returns the instances of a service, by ID, as the source of a mirror. */
export function serviceSource(
  channel: ClusterChannel,
  service: string,
  { passingOnly }: { readonly passingOnly: boolean },
): MirrorSource<ServiceInstance> {
  const prefix = toBinary(`${service}/`);
  const shown = (instance: ServiceInstance): ServiceInstance | undefined =>
    passingOnly && instance.status !== 'passing' ? undefined : instance;
  return {
    name: `the service ${JSON.stringify(service)}`,
    async *read(call) {
      for (let after: string | undefined = ''; after !== undefined;) {
        const query: RegistryQueryRequest = { kind: 'lookup', service, ...(after !== '' && { after }) };
        const reply: Reply = await channel.query(
          MACHINE,
          () => query,
          call,
          (whole) => whole,
        );
        const { instances, more } = expectKind(reply.result as RegistryQueryResult, 'lookup');
        const entries = instances.map((instance) => ({
          key: toBinary(instance.id),
          revision: instance.modRevision,
          decode: () => shown(instance),
        }));
        yield { entries, revision: reply.revision };
        after = more ? instances.at(-1)?.id : undefined;
      }
    },
    watch: (options) =>
      channel.watch({ machine: MACHINE, key: prefix, prefix: true, progress: true }, options, sameEvent),
    entryOf: ({ kind, key, revision, value }) => ({
      key: key.slice(prefix.length),
      revision,
      decode: () => (kind === 'deregister' ? undefined : shown(value as ServiceInstance)),
    }),
  };
}
