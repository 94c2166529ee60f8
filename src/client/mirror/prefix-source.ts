import type { KvDeleteEvent, KvPutEvent } from '../../core/machine/store/keys/kv-types.ts';
import { binaryText, type Bytes, toBinary } from '../bytes.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { sameEvent } from '../collection/live/merged-writes.ts';
import { copyRequest } from '../copy-request.ts';
import { KeyValue } from '../kv/key-value.ts';
import type { KvClient } from '../kv/kv-client.ts';
import { watchTarget } from '../machine-client.ts';
import type { MirrorSource } from './mirror-source.ts';

/** Returns the keys with a prefix as the source of a mirror. */
export function prefixSource<Value>(
  channel: ClusterChannel,
  kv: KvClient,
  prefix: Bytes,
  decode: (entry: KeyValue) => Value | undefined,
): MirrorSource<Value> {
  prefix = copyRequest(prefix);
  const target = { ...watchTarget('kv', { prefix }), progress: true };
  return {
    name: JSON.stringify(binaryText(target.key)),
    async *read(call) {
      let page = await kv.range({ prefix }, call);
      const { revision } = page;
      for (;;) {
        const entries = page.entries.map((entry) => ({
          key: toBinary(entry.keyBytes),
          revision: entry.modRevision,
          decode: () => decode(entry),
        }));
        yield { entries, revision };
        if (page.next === undefined) return;
        page = await kv.range(page.next, { ...call, revision });
      }
    },
    watch: (options) => channel.watch(target, options, sameEvent),
    entryOf({ key, revision, value }) {
      const change = value as KvPutEvent | KvDeleteEvent;
      return {
        key,
        revision,
        decode: () => ('value' in change ? decode(new KeyValue(key, change)) : undefined),
      };
    },
  };
}
