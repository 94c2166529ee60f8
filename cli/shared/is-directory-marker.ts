import type { KeyValue } from '../../src/client/kv/key-value.ts';

/** Whether a key only marks a folder, as Consul's do: it ends with a slash, and has no value. */
export function isDirectoryMarker({ key, value }: KeyValue): boolean {
  return key.endsWith('/') && value.length === 0;
}
