import type { Client } from '../../../client/client.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import type { Message } from '../messages/messages.ts';

type Put = Message<'PutRequest'>;

/** Validates a put, including its mutually exclusive fields. */
export function checkPut({ key, value, lease, ignore_value, ignore_lease }: Put): void {
  if (key.length === 0) throw new EtcdError('invalid-argument', 'key is not provided');
  if (ignore_value && value.length > 0) throw new EtcdError('invalid-argument', 'value is provided');
  if (ignore_lease && lease !== 0n) throw new EtcdError('invalid-argument', 'lease is provided');
}

/** Whether a put preserves the key's current value or lease. Such a put requires the key to exist. */
export function preservesCurrent({ ignore_value, ignore_lease }: Put): boolean {
  return ignore_value || ignore_lease;
}

/**
 * Current entries of the keys written with `ignore_value` or `ignore_lease`. Such a put fails if its key changes meanwhile.
 */
export class CurrentValues {
  readonly #entries = new Map<Put, KeyValue | undefined>();

  /** Reads the keys. Returns whether any of them has been created or changed since the last call. */
  async read(client: Client, puts: readonly Put[], timeoutMs: number): Promise<boolean> {
    const entries = await Promise.all(puts.map(({ key }) => client.kv.get(key, { timeoutMs })));
    const hasChanged = puts.some(
      (put, at) => this.#entries.get(put)?.modRevision !== entries[at]?.modRevision,
    );
    for (const [at, put] of puts.entries()) this.#entries.set(put, entries[at]);
    return hasChanged;
  }

  of(put: Put): KeyValue | undefined {
    return this.#entries.get(put);
  }
}
