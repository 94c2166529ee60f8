import { toBinary } from '../../../client/bytes.ts';
import type { KeyRange } from '../../../client/kv/key-types.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { CallContext } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import { type Draft, type Message, MESSAGES } from '../messages/messages.ts';
import { keyValueMessage } from './key-value-message.ts';
import { isWithin, rangeOf } from './keys-of.ts';
import { filterOf, orderOf, matchesRevisionFilter } from './range-details.ts';
import { byField, range, readPages } from './range.ts';

type Request = Message<'RangeRequest'>;
type Response = Draft<'RangeResponse'>;
type Selection = Pick<Request, 'key' | 'range_end'>;

/** A range request without limits or filters. The caller adds the key range. */
export const DEFAULT_RANGE_REQUEST: Request = MESSAGES.RangeRequest.decode(new Uint8Array(0));

/**
 * Reconstructs the keys as each step of a transaction saw them. The cluster returns at most 2 MiB per transaction, so
 * steps read larger results through this class.
 *
 * A transaction changes each key only once. A step therefore saw the keys changed by earlier steps as they are after
 * the transaction, and all other keys as they were before it.
 */
export class TransactionView {
  readonly #context: CallContext;
  readonly #before: number;
  readonly #after: number;
  /** Keys that earlier steps have put or deleted, as binary strings. */
  readonly #changed = new Set<string>();
  /** Ranges that earlier steps have deleted. */
  readonly #deleted: Selection[] = [];

  /**
   * @param after - store revision after the transaction
   * @param results - results of its steps
   */
  constructor(context: CallContext, after: number, results: readonly unknown[]) {
    this.#context = context;
    this.#before = hasChanged(results) ? after - 1 : after;
    this.#after = after;
  }

  /** Header of the current step's response. As in etcd, it has only a revision, which advances at the first write. */
  get header(): Draft<'ResponseHeader'> {
    return { revision: this.#hasWritten ? this.#after : this.#before };
  }

  get #hasWritten(): boolean {
    return this.#changed.size + this.#deleted.length > 0;
  }

  /** Records that a step has put or deleted a key. */
  recordChange(key: Uint8Array): void {
    this.#changed.add(toBinary(key));
  }

  /** Records that a step has deleted a range. */
  recordDeletion(range: Selection): void {
    this.#deleted.push(range);
  }

  /**
   * Reads a key or a range as the current step saw it.
   *
   * @throws EtcdError `unavailable` if the read fails after the transaction has written something, because clients take
   *   any other code to mean that nothing was written
   */
  async read(request: Request): Promise<Response> {
    const keys = rangeOf(request);
    try {
      if (keys !== undefined && this.#hasWritten) return await this.#merge(keys, request);
      const current = this.#isChanged({ keyBytes: request.key }) ? this.#after : this.#before;
      const revision = request.revision > 0 ? request.revision : current;
      return await range({ ...request, revision, serializable: false }, this.#context);
    } catch (error) {
      if (this.#before === this.#after) throw error;
      throw new EtcdError('unavailable', 'request timed out', { cause: error });
    }
  }

  /** Reads the entry that the current step replaces or deletes. */
  async readPrevious(key: Uint8Array): Promise<Draft<'KeyValue'> | undefined> {
    const { kvs } = await this.read({ ...DEFAULT_RANGE_REQUEST, key });
    return kvs?.[0];
  }

  async #merge(keys: KeyRange, request: Request): Promise<Response> {
    const before = await this.#readAll(keys, this.#before);
    const after = await this.#readAll(keys, this.#after);
    const entries = [
      ...before.filter((entry) => !this.#isChanged(entry)),
      ...after.filter((entry) => this.#isChanged(entry)),
    ];
    if (request.count_only) return { count: entries.length };
    const filter = filterOf(request);
    const { sortBy = 'keyBytes', reverse = false } = orderOf(request);
    const found = entries
      .filter((entry) => matchesRevisionFilter(entry, filter))
      .sort(byField(sortBy, reverse));
    const kvs = request.limit > 0 ? found.slice(0, request.limit) : found;
    return {
      kvs: kvs.map((entry) => keyValueMessage(entry, { keysOnly: request.keys_only })),
      more: kvs.length < found.length,
      count: entries.length,
    };
  }

  async #readAll(keys: KeyRange, revision: number): Promise<readonly KeyValue[]> {
    const { timeoutMs } = this.#context;
    const { entries } = await readPages(keys, { ...DEFAULT_RANGE_REQUEST, revision }, this.#context, {
      timeoutMs,
    });
    return entries;
  }

  #isChanged({ keyBytes }: Pick<KeyValue, 'keyBytes'>): boolean {
    return this.#changed.has(toBinary(keyBytes)) || this.#deleted.some((range) => isWithin(keyBytes, range));
  }
}

/** The fields of a step's result that indicate a change. Only a nested transaction has `results`. */
interface Result {
  readonly kind?: unknown;
  readonly existed?: boolean;
  readonly deleted?: number;
  readonly results?: readonly unknown[];
}

function hasChanged(results: readonly unknown[]): boolean {
  return results.some((result) => {
    const { kind, existed, deleted = 0, results: inner = [] } = result as Result;
    return kind === 'put' || existed === true || deleted > 0 || hasChanged(inner);
  });
}
