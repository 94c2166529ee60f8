import type { StoreEvent } from '../../core/machine/framework/command.ts';
import type { KvDeleteEvent, KvPutEvent } from '../../core/machine/store/keys/kv-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { binaryText, type Bytes, toBinary } from '../bytes.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { sameEvent } from '../collection/live/merged-writes.ts';
import { copyRequest } from '../copy-request.ts';
import { KeyValue } from '../kv/key-value.ts';
import type { KvClient } from '../kv/kv-client.ts';
import { watchTarget } from '../machine-client.ts';
import type { CallOptions } from '../options.ts';
import type { MirrorSource } from './mirror-source.ts';

/**
 * Returns the keys with a prefix as the source of a mirror.
 *
 * @param open - decrypts an entry before it is decoded
 */
export function prefixSource<Value>(
  channel: ClusterChannel,
  kv: KvClient,
  prefix: Bytes,
  decode: (entry: KeyValue) => Value | undefined,
  open?: (entry: KeyValue, call: CallOptions) => Promise<KeyValue>,
): MirrorSource<Value> {
  prefix = copyRequest(prefix);
  const target = { ...watchTarget('kv', { prefix }), progress: true };
  /** The result of `open`, by the entry of a page or the value of an event. */
  const opened = new WeakMap<object, KeyValue | StoreError>();
  const openOne = async (stored: object, entry: KeyValue, call: CallOptions): Promise<void> => {
    const result = await open?.(entry, call).catch((error: unknown) => {
      // Such an error concerns one value or the identity file, and so must not stop the mirror.
      if (error instanceof StoreError && (error.reason === 'secret' || error.code === 'CONFIG_INVALID'))
        return error;
      throw error;
    });
    if (result !== undefined) opened.set(stored, result);
  };
  const decodeOpened = (stored: object, entry: KeyValue): Value | undefined => {
    const result = (open && opened.get(stored)) ?? entry;
    if (result instanceof StoreError) throw result;
    return decode(result);
  };
  const openEvent = ({ key, value }: StoreEvent, call: CallOptions): Promise<void> | undefined => {
    const change = value as KvPutEvent | KvDeleteEvent;
    return 'value' in change ? openOne(change, new KeyValue(key, change), call) : undefined;
  };
  return {
    ...(open && {
      prepare: (events, call) => Promise.all(events.flatMap((event) => openEvent(event, call) ?? [])),
    }),
    name: JSON.stringify(binaryText(target.key)),
    async *read(call) {
      let page = await kv.range({ prefix }, call);
      const { revision } = page;
      for (;;) {
        if (open !== undefined) await Promise.all(page.entries.map((entry) => openOne(entry, entry, call)));
        const entries = page.entries.map((entry) => ({
          key: toBinary(entry.keyBytes),
          revision: entry.modRevision,
          decode: () => decodeOpened(entry, entry),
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
        decode: () => ('value' in change ? decodeOpened(change, new KeyValue(key, change)) : undefined),
      };
    },
  };
}
