import { metadataKey } from '../../../src/apps/consul/keys/internal-keys.ts';
import { toBinary, toValue } from '../../../src/client/bytes.ts';
import { ifAllowed } from '../../../src/client/if-allowed.ts';
import type { KeyValue } from '../../../src/client/kv/key-value.ts';
import type { CliContext } from '../../connection/data-command.ts';

/** The prefix of the keys in which Consul's agents keep the flags and the lock of another key. */
export const METADATA_PREFIX: string = metadataKey('');

export interface ConsulMetadata {
  /** By the key that it describes, as a binary string. */
  readonly entries: ReadonlyMap<string, KeyValue>;
  /** The revision at which it was read, unless there is none. */
  readonly revision?: number;
}

/** Reads the metadata of the keys with a prefix. There is none for a user who may not read it. */
export async function readConsulMetadata(
  { client, call }: CliContext,
  prefix: string,
): Promise<ConsulMetadata> {
  const range = { prefix: metadataKey(prefix) };
  const entries = new Map<string, KeyValue>();
  const first = await ifAllowed(client.kv.range(range, { ...call, limit: 1, keysOnly: true }));
  if (first === undefined || first.entries.length === 0) return { entries };
  const { revision } = first;
  for await (const entry of client.kv.scan(range, { ...call, revision }))
    entries.set(toBinary(entry.keyBytes).slice(METADATA_PREFIX.length), entry);
  return { entries, revision };
}

export function metadataKeyOf(key: string | Uint8Array): Uint8Array {
  return Buffer.concat([Buffer.from(METADATA_PREFIX), toValue(key)]);
}
