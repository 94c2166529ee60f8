import { TTL_MAX_MS, TTL_MIN_MS } from '../../core/machine/store/keys/kv-limits.ts';
import type { KvQueryResult, KvCommand, KvResult } from '../../core/machine/store/keys/kv-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { readOptions } from '../../lib/base/read-options.ts';
import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import { bytesText, toKey } from '../bytes.ts';
import { READ_OPTIONS, WRITE_OPTIONS } from '../calls/option-rules.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { refusal } from '../kv/key-results.ts';
import type { ReadOptions, WriteOptions } from '../options.ts';

export interface AddOptions extends WriteOptions {
  /** Lower bound of the counter. */
  readonly min?: number;
  /** Upper bound of the counter. */
  readonly max?: number;
  /** TTL of the counter in ms. Later calls do not extend it, which suits fixed-window rate limiting. */
  readonly ttlMs?: number;
}

/** An atomic integer counter shared between clients. It is stored as the value of a key, in decimal text. */
export class Counter {
  readonly key: string;
  readonly #channel: ClusterChannel;

  constructor(channel: ClusterChannel, key: string) {
    this.key = key;
    this.#channel = channel;
  }

  /**
   * Adds a number, which may be negative, and resolves to the new value. If the result would be out of bounds, nothing
   * changes and `changed` is false.
   *
   * @throws StoreError BAD_REQUEST if the key's value is not an integer
   */
  async add(
    by: number = 1,
    options: AddOptions = {},
  ): Promise<{ readonly value: number; readonly changed: boolean }> {
    options = readOptions(arguments, {
      call: 'add()',
      at: 1,
      known: { ...WRITE_OPTIONS, min: 'number', max: 'number', ttlMs: 'number' },
    });
    const { min, max, ttlMs, ...rest } = options;
    // Validates here, since the cluster's error would name the field `endsAfterMs` instead.
    if (ttlMs !== undefined && !(Number.isSafeInteger(ttlMs) && ttlMs >= TTL_MIN_MS && ttlMs <= TTL_MAX_MS))
      throw new StoreError('BAD_REQUEST', `ttlMs must be an integer from ${TTL_MIN_MS} to ${TTL_MAX_MS}`);
    const limits = withoutUndefined({ min, max, endsAfterMs: ttlMs });
    const command = (): KvCommand => ({ kind: 'add', key: toKey(this.key), by, ...limits });
    return this.#channel.command('kv', command, rest, ({ result }) => {
      const added = result as KvResult;
      if (added.kind !== 'add') throw refusal('no-number');
      return { value: added.value, changed: added.changed };
    });
  }

  /**
   * Reads the value; 0 if nothing has been added yet.
   *
   * @throws StoreError BAD_REQUEST if the key's value is not an integer
   */
  async value(options: ReadOptions = {}): Promise<number> {
    options = readOptions(arguments, { call: 'value()', at: 0, known: READ_OPTIONS });
    const query = () => ({ kind: 'get', key: toKey(this.key) }) as const;
    return this.#channel.query('kv', query, options, ({ result }) => {
      const queryResult = result as KvQueryResult;
      const entry = queryResult.kind === 'get' ? queryResult.entry : undefined;
      if (entry === undefined) return 0;
      const text = bytesText(entry.value);
      if (!/^-?\d+$/.test(text) || !Number.isSafeInteger(Number(text))) throw refusal('no-number');
      return Number(text);
    });
  }
}
