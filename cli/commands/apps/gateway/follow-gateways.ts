import { followsStore, rejectionPrefix } from '../../../../src/client/gateway-client.ts';
import type { RegistryClient } from '../../../../src/client/registry-client.ts';
import type { ServiceInstance } from '../../../../src/core/machine/features/registry/registry-types.ts';
import { GATEWAY_NAME } from '../../../../src/service/gateway-name.ts';
import { followInstances } from '../../../../src/service/registry/follow-instances.ts';
import { addressOf } from '../service/address.ts';

/** Progress of a revision's rollout across the gateways. */
export interface RolloutProgress {
  readonly all: number;
  readonly ready: number;
  /** One description per gateway that is on a different revision, with that revision and the reason. */
  readonly behind: readonly string[];
  /** One description per gateway that is missing something required by its configuration, such as a consumer's key. */
  readonly lacking: readonly string[];
}

export interface FollowedGateways extends AsyncDisposable {
  /** Waits until all gateways use a revision, or until the timeout expires. */
  until(revision: number, timeoutMs: number): Promise<RolloutProgress>;
  /** Reports which gateways currently use a revision. */
  reached(revision: number): RolloutProgress;
}

/** Tracks which revision each gateway uses. */
export async function followGateways(
  registry: RegistryClient,
  signal: AbortSignal,
): Promise<FollowedGateways> {
  const followed = await followInstances(registry, { service: GATEWAY_NAME, signal });
  const events = followed[Symbol.asyncIterator]();
  const gateways = new Map(followed.instances.map((instance) => [instance.id, instance]));
  return {
    until: async (revision, timeoutMs) => {
      const timer = setTimeout(() => void followed[Symbol.asyncDispose](), timeoutMs);
      try {
        while (isAwaited(gateways, revision)) {
          const { done, value } = await events.next();
          if (done === true) break;
          if (value.kind === 'deregister') gateways.delete(value.instance.id);
          else gateways.set(value.instance.id, value.instance);
        }
      } finally {
        clearTimeout(timer);
      }
      return reached(gateways, revision);
    },
    reached: (revision) => reached(gateways, revision),
    [Symbol.asyncDispose]: () => followed[Symbol.asyncDispose](),
  };
}

/** Whether any gateway has yet to load the revision. Gateways that have rejected the revision are not counted. */
function isAwaited(gateways: ReadonlyMap<string, ServiceInstance>, revision: number): boolean {
  return behindOf(liveOf(gateways), revision).some(
    ({ meta }) => meta['problem']?.startsWith(rejectionPrefix(revision)) !== true,
  );
}

function reached(gateways: ReadonlyMap<string, ServiceInstance>, revision: number): RolloutProgress {
  const live = liveOf(gateways);
  const behind = behindOf(live, revision);
  const lacking = live.flatMap((gateway) => {
    const { config, lacks } = gateway.meta;
    return lacks === undefined || config !== String(revision) ? [] : [`${addressOf(gateway)}: ${lacks}`];
  });
  return {
    all: live.length,
    ready: live.length - behind.length,
    behind: behind.map(describeGateway),
    lacking,
  };
}

/** Returns the gateways that must load a new configuration. */
function liveOf(gateways: ReadonlyMap<string, ServiceInstance>): readonly ServiceInstance[] {
  return [...gateways.values()].filter(followsStore);
}

function behindOf(live: readonly ServiceInstance[], revision: number): readonly ServiceInstance[] {
  return live.filter(({ meta }) => meta['config'] !== String(revision));
}

function describeGateway(gateway: ServiceInstance): string {
  const { config = 'none', problem } = gateway.meta;
  return `${addressOf(gateway)} has revision ${config}${problem === undefined ? '' : ` (${problem})`}`;
}
