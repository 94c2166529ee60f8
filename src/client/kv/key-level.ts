import type { KvEntry } from '../../core/machine/store/keys/kv-types.ts';
import { binaryText, fromBinary } from '../bytes.ts';
import { KeyValue } from './key-value.ts';
import { makeReadable } from './make-readable.ts';

/** One item of a directory-style listing: a key, or the common prefix of all keys that match up to the next delimiter. */
export class KeyLevel {
  static {
    makeReadable(this, 'KeyLevel');
  }

  readonly #key: string;
  /** The key's record. Undefined if the item is a common prefix. */
  readonly entry: KeyValue | undefined;

  constructor(item: KvEntry | string) {
    this.#key = typeof item === 'string' ? item : item.key;
    this.entry = typeof item === 'string' ? undefined : KeyValue.of(item);
  }

  /** The key as text. For a common prefix, the shared text including the delimiter. */
  get key(): string {
    return binaryText(this.#key);
  }

  get keyBytes(): Uint8Array {
    return fromBinary(this.#key);
  }
}
