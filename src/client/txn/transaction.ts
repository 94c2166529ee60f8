/**
 * One attempt of an optimistic transaction, which transact.ts runs and retries. A read goes to the cluster at once, and adds a
 * comparison that fails if its result changes. A write is only buffered. The commit sends both as one `txn` command:
 *
 * ```ts
 * const entry = await tx.get('a'); // compare: the modRevision of a is still 7
 * tx.put('b', entry.text());       // success: put b
 * ```
 *
 * The cluster applies the writes only if all comparisons hold, which makes transactions serializable. The reads share no
 * snapshot, so the callback may see an inconsistent state, but such an attempt cannot commit.
 *
 * The command lists the writes of keys first, one for each key (`#writes`), and then all other operations in call order
 * (`#others`). A read sees the writes of `put`, `delete` and `collection`. The client cannot predict the effect of the
 * operations of `do`, so it refuses a read of what they may write.
 *
 * A transaction accepts writes until `commit`, `holds` or `seal` finishes it. A later write throws, since it would be lost.
 */

import type { DocumentKey } from '../../core/machine/features/collection/collection-types.ts';
import type {
  TxnComparison,
  TxnRequest,
  TxnRequestOperation,
  TxnResult,
} from '../../core/machine/root/txn/txn-requests.ts';
import { RANGE_LIMIT_MAX } from '../../core/machine/store/keys/kv-limits.ts';
import { prefixEnd } from '../../core/records/records.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { rangeContains } from '../../lib/base/range-contains.ts';
import { pickFields } from '../../lib/base/read-fields.ts';
import { checkArguments, countOwnArguments, readOptions } from '../../lib/base/read-options.ts';
import { type Bytes, fromBinary, toBinary, toKey, toValue } from '../bytes.ts';
import { CALL_OPTIONS, FENCE_OPTION } from '../calls/option-rules.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { CollectionChannel } from '../collection/collection-channel.ts';
import { refusalWithKey } from '../collection/collection-errors.ts';
import type { CollectionTypes, DefinedCollection } from '../collection/define-collection.ts';
import { TransactionCollection } from '../collection/transaction-collection.ts';
import { copyRequest } from '../copy-request.ts';
import { PUT_FIELDS } from '../kv/key-options.ts';
import { deleteCommand } from '../kv/key-requests.ts';
import type { KeyRange, PutOptions, RangeOptions } from '../kv/key-types.ts';
import { KeyValue } from '../kv/key-value.ts';
import { KvClient } from '../kv/kv-client.ts';
import { readRange } from '../kv/read-range.ts';
import type { CallOptions, WriteOptions } from '../options.ts';
import { type BufferedWrite, bufferWrite, type KeyWrite } from './buffered-write.ts';
import { DocumentOperations } from './document-operations.ts';
import { KeyOperations } from './key-operations.ts';
import { op, type Operation } from './operations.ts';
import { PendingWrites } from './pending-writes.ts';
import { readOperations } from './read-operations.ts';
import { failureOf, sendTxn } from './txn.ts';

/** Exclusive end key of a page of a range; undefined if the range is unbounded. */
type Bound = string | undefined;

/**
 * The reads and writes of one attempt of `Client.transact`, with optimistic concurrency control. Writes are buffered
 * until the callback completes, and reads see the earlier buffered writes.
 */
export class Transaction {
  readonly #channel: ClusterChannel;
  readonly #kv: KvClient;
  /** Options of a read. */
  readonly #options: () => CallOptions;
  readonly #commitOptions: () => WriteOptions;
  /** The read set: each key as it was first read. */
  readonly #read = new Map<string, KeyValue | undefined>();
  /** Comparisons that hold as long as everything that was read is unchanged. */
  readonly #compare: TxnComparison[] = [];
  readonly #writes = new Map<string, BufferedWrite>();
  readonly #others: Pick<Operation<unknown>, 'request' | 'documentKey'>[] = [];
  readonly #keyOperations = new KeyOperations();
  readonly #documentOperations = new DocumentOperations();
  readonly #collections = new Map<string, { readonly defined: object; readonly view: unknown }>();
  readonly #pending = new PendingWrites();
  /** Callbacks for the results of some of `#others`, by position. */
  readonly #onResults = new Map<number, (result: unknown) => void>();
  #isFinished = false;
  #refusedAt: number | undefined;
  #revision: number | undefined;

  constructor(channel: ClusterChannel, options: () => WriteOptions) {
    this.#channel = channel;
    this.#kv = new KvClient(channel);
    this.#options = () => pickFields(options(), CALL_OPTIONS);
    this.#commitOptions = options;
  }

  /** Revision of the writes, once `transact` has returned; undefined if nothing was written. */
  get revision(): number | undefined {
    return this.#revision;
  }

  /**
   * The number of operations other than writes of keys, and the position among them of one that the cluster has refused.
   *
   * @internal
   */
  get operations(): { readonly count: number; readonly refusedAt: number | undefined } {
    return { count: this.#others.length, refusedAt: this.#refusedAt };
  }

  /** @internal */
  get reads(): readonly TxnComparison[] {
    return this.#compare;
  }

  /** @internal */
  get writes(): readonly Pick<Operation<unknown>, 'request' | 'documentKey'>[] {
    return [...this.#writes.values(), ...this.#others];
  }

  /** Reads a key; undefined if it does not exist. For a key put in this transaction, the entry's revision fields are 0. */
  async get(key: Bytes): Promise<KeyValue | undefined> {
    checkArguments(arguments, { call: 'get()', count: 1 });
    const name = toKey(key);
    const written = this.#writes.get(name);
    if (this.#keyOperations.has(name)) throw unseenWrite('this key');
    if (written !== undefined) return bufferedEntry(name, written.after);
    if (this.#read.has(name)) return this.#read.get(name);
    const entry = await this.#kv.get(key, this.#options());
    // A concurrent `get` of this key may have returned meanwhile. Its entry stays, so that reads are repeatable.
    if (!this.#read.has(name)) {
      this.#read.set(name, entry);
      this.#compare.push({ key: name, target: 'modRevision', is: '=', than: entry?.modRevision ?? 0 });
    }
    return this.#read.get(name);
  }

  /**
   * Reads the keys of a range in order: all of them, or the first `limit`. Only changes within the part that was read
   * make the transaction retry.
   */
  async range(
    range: KeyRange,
    options: Pick<RangeOptions, 'limit' | 'reverse'> = {},
  ): Promise<readonly KeyValue[]> {
    options = readOptions(arguments, {
      call: 'range()',
      at: 1,
      known: { limit: 'number', reverse: 'boolean' },
    });
    const { limit = Infinity, reverse = false } = options;
    if (!(limit >= 1 && Math.floor(limit) === limit))
      throw new StoreError('BAD_REQUEST', `limit must be a positive whole number, not ${limit}`);
    const bounds = readRange(range, 'range()');
    const [from, to]: readonly [string, Bound] =
      'prefix' in bounds ? [bounds.prefix, prefixEnd(bounds.prefix)] : [bounds.from, bounds.to];
    if (this.#keyOperations.overlaps({ from, to })) throw unseenWrite('a key in this range');
    const writes = [...this.#writes].filter(([key]) => rangeContains({ from, to }, key));
    // Each buffered deletion may remove a key that is read, so reading only `limit` keys could return too few.
    const keysMax = limit + writes.filter(([, { after }]) => after === undefined).length;
    const entriesByKey = await this.#readRange(from, to, keysMax, reverse);
    for (const [key, { after }] of writes) {
      const entry = bufferedEntry(key, after);
      if (entry === undefined) entriesByKey.delete(key);
      else entriesByKey.set(key, entry);
    }
    const sorted = [...entriesByKey].sort(([left], [right]) => (left < right !== reverse ? -1 : 1));
    return sorted.slice(0, limit).map(([, entry]) => entry);
  }

  /** Returns a collection whose reads and writes belong to this transaction. */
  collection<Types extends CollectionTypes>(defined: DefinedCollection<Types>): TransactionCollection<Types> {
    checkArguments(arguments, { call: 'collection()', count: 1 });
    const channel = new CollectionChannel(this.#channel, defined);
    const existing = this.#collections.get(defined.name);
    if (existing?.defined === defined) return existing.view as TransactionCollection<Types>;
    if (existing !== undefined)
      throw new StoreError(
        'BAD_REQUEST',
        `a transaction uses only one definition of ${JSON.stringify(defined.name)}`,
      );
    const view = new TransactionCollection<Types>(channel, {
      options: this.#options,
      compare: (comparison) => this.#compare.push(comparison),
      add: (request, key) => this.#add(request, key),
      requireUnwritten: (key) => {
        if (this.#documentOperations.has(defined.name, key))
          throw unseenWrite(
            `${key === undefined ? 'documents' : 'this document'} of ${JSON.stringify(defined.name)}`,
          );
      },
      hasOperations: () => this.#documentOperations.has(defined.name, undefined),
      include: (write) => this.#pending.add(write),
    });
    this.#collections.set(defined.name, { defined, view });
    return view;
  }

  /**
   * Sets a key when the transaction commits. If you write one key several times, the key ends up as if the writes had run in
   * order. The transaction fails if the `fence` of any of them is lost.
   */
  put(key: Bytes, value: Bytes, options: Omit<PutOptions, keyof CallOptions | 'previous'> = {}): void {
    options = readOptions(arguments, { call: 'put()', at: 2, known: PUT_FIELDS });
    this.#write(key, op.put(key, value, options).request, copyRequest(value));
  }

  /** Deletes a key when the transaction commits. With `fence`, the transaction fails with LOCK_GONE unless that lock is held. */
  delete(key: Bytes, options: Pick<WriteOptions, 'fence'> | undefined): void;
  /** Deletes a key when the transaction commits. */
  delete(key: Bytes): void;
  delete(key: Bytes, options: Pick<WriteOptions, 'fence'> = {}): void {
    options = readOptions(arguments, { call: 'delete()', at: 1, known: FENCE_OPTION });
    this.#write(key, deleteCommand(key, options), undefined);
  }

  /**
   * Adds operations to the writes, such as a command of another state machine or the acknowledgement of a message. If
   * one is rejected, nothing is written and `transact` fails. A later read of a key or document that they write is
   * refused. A rejected command causes BAD_REQUEST, and a rejected operation on keys the error of its direct call.
   */
  do(operations: readonly Operation<unknown>[]): void;
  do(...operations: readonly Operation<unknown>[]): void;
  do(...args: readonly unknown[]): void {
    // As the callback of `forEach`, it gets an operation, its position and the list.
    const given = args.slice(0, countOwnArguments(args, 1));
    for (const operation of readOperations('tx.do()', given)) {
      const { request, documentKey } = operation;
      this.#documentOperations.add(request, documentKey);
      this.#add(request, documentKey);
    }
  }

  #add(request: object, documentKey: DocumentKey | undefined): void {
    this.#checkOpen();
    this.#keyOperations.add(request);
    this.#others.push({ request, documentKey });
  }

  /**
   * Waits for the writes that the callback has not awaited, which would otherwise miss the commit, and
   * throws if one has failed.
   *
   * @internal
   */
  completeWrites(): Promise<void> {
    return this.#pending.complete();
  }

  /**
   * Commits the writes if everything that was read is unchanged. Returns false on a conflict.
   *
   * @internal
   */
  async commit(): Promise<boolean> {
    this.#isFinished = true;
    const success = this.writes.map(({ request }) => request);
    const options = this.#commitOptions();
    // A read-only transaction with at most one read needs no validation, since a single read is always consistent.
    if (success.length === 0 && this.#compare.length < 2 && options.fence === undefined) return true;
    if (this.#collections.size === 0) return this.#send(success, options);
    if (!(await this.#send(success, options))) return false;
    for (const { view } of this.#collections.values()) await (view as TransactionCollection).committed();
    return true;
  }

  /**
   * Refuses further writes. Returns whether anything was read or written.
   *
   * @internal
   */
  seal(): boolean {
    this.#isFinished = true;
    return this.#compare.length + this.#writes.size + this.#others.length > 0;
  }

  /**
   * Like `commit`, with one more operation. Returns its result; undefined on a conflict. If it fails, it can be called
   * again with another operation.
   *
   * @internal
   */
  async commitWith(request: object): Promise<{ readonly result: unknown } | undefined> {
    let reply: { readonly result: unknown } | undefined;
    this.#onResults.set(this.#others.push({ request }) - 1, (result) => (reply = { result }));
    try {
      await this.commit();
      return reply;
    } finally {
      // The operation belongs to this call alone. A further call must not send it again.
      this.#others.pop();
    }
  }

  /**
   * Returns whether the reads are consistent with each other. A single comparison always is. Several are sent to the
   * cluster, and must all still hold.
   *
   * @internal
   */
  async holds(): Promise<boolean> {
    this.#isFinished = true;
    return this.#compare.length < 2 || this.#send([], this.#options());
  }

  #send(success: readonly object[], options: WriteOptions): Promise<boolean> {
    const request = {
      kind: 'txn',
      compare: this.#compare,
      success: success as TxnRequest['success'] & object,
    } as const;
    return sendTxn(this.#channel, request, options, ({ result, revision }) => {
      const outcome = result as TxnResult;
      if (outcome.kind === 'refused') {
        // The cluster names a position in `success`, where the writes of keys precede `#others`.
        const at = Number(/^success\[(\d+)\]/.exec(outcome.part)?.[1]) - this.#writes.size;
        if (at >= 0) this.#refusedAt = at;
        const isKeyWrite = operationAt(request, outcome.part)?.kind !== 'command';
        throw refusalWithKey(failureOf(outcome, { isKeyWrite }), this.#others[at]?.documentKey);
      }
      if (success.length === 0 || !outcome.succeeded) return outcome.succeeded;
      this.#revision = revision;
      for (const [at, onResult] of this.#onResults) onResult(outcome.results[this.#writes.size + at]);
      return true;
    });
  }

  #write(key: Bytes, request: object, after: Bytes | undefined): void {
    this.#checkOpen();
    const name = toKey(key);
    this.#writes.set(name, bufferWrite(this.#writes.get(name), request as KeyWrite, after));
  }

  #checkOpen(): void {
    if (this.#isFinished)
      throw new StoreError('BAD_REQUEST', 'the transaction has finished: await all of its operations');
  }

  /** Reads up to `keysMax` keys of a range page by page, and adds the comparisons for the part that each page covers. */
  async #readRange(
    start: string,
    end: Bound,
    keysMax: number,
    reverse: boolean,
  ): Promise<Map<string, KeyValue>> {
    const entriesByKey = new Map<string, KeyValue>();
    for (let from = start, to = end; ;) {
      const rest: KeyRange = { from: fromBinary(from), ...(to !== undefined && { to: fromBinary(to) }) };
      const limit = Math.min(keysMax - entriesByKey.size, RANGE_LIMIT_MAX);
      const { entries, next, revision } = await this.#kv.range(rest, { ...this.#options(), limit, reverse });
      for (const entry of entries) entriesByKey.set(toBinary(entry.keyBytes), entry);
      // Each page is read at its own revision, and so gets its own comparisons. A page that has a successor covers the
      // range up to and including its last key, and the final page covers the rest.
      const last = next === undefined ? undefined : entries.at(-1);
      const edge = last === undefined ? undefined : toBinary(last.keyBytes) + (reverse ? '' : '\0');
      if (reverse) this.#compareRange(edge ?? from, to, entries.length, revision);
      else this.#compareRange(from, edge ?? to, entries.length, revision);
      if (edge === undefined || entriesByKey.size >= keysMax) return entriesByKey;
      [from, to] = reverse ? [from, edge] : [edge, to];
    }
  }

  /** Adds comparisons that detect a change to a range: its key count must be the same, and no key may be newer. */
  #compareRange(from: string, to: Bound, keys: number, revision: number): void {
    // A put raises a key's revision, but a deleted key leaves no revision to compare. Only the count reveals a deletion.
    const range = to === undefined ? { from } : { from, to };
    this.#compare.push({ ...range, target: 'count', is: '=', than: keys });
    if (keys > 0) this.#compare.push({ ...range, target: 'modRevision', is: '<', than: revision + 1 });
  }
}

/** Returns the operation at a path such as `success[2].failure[0]`. */
function operationAt(request: TxnRequest, part: string): TxnRequestOperation | undefined {
  const [, branch, at, rest = ''] = /^(success|failure)\[(\d+)\]\.?(.*)/.exec(part) ?? [];
  const operation = (branch === 'success' ? request.success : request.failure)?.[Number(at)];
  return operation?.kind === 'txn' ? operationAt(operation, rest) : operation;
}

function unseenWrite(what: string): StoreError {
  return new StoreError('BAD_REQUEST', `tx.do() has written ${what}, and a read would miss that write`, {
    outcome: 'not-applied',
    advice: 'Read before tx.do(), or write with tx.put(), tx.delete() or the methods of tx.collection().',
  });
}

/** Returns the entry for a buffered write; undefined if the write is a deletion. */
function bufferedEntry(key: string, value: Bytes | undefined): KeyValue | undefined {
  if (value === undefined) return undefined;
  return new KeyValue(key, { value: toValue(value), createRevision: 0, modRevision: 0, version: 0 });
}
