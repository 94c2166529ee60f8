import { unpackTxn, unpackTxnResult } from '../../../core/machine/root/txn/txn-batch-requests.ts';
import {
  TXN,
  type Txn,
  type TxnComparison,
  type TxnOperation,
} from '../../../core/machine/root/txn/txn-requests.ts';
import type {
  KvCommand,
  KvExpectation,
  KvRead,
  KvRecord,
} from '../../../core/machine/store/keys/kv-types.ts';
import type { CallRecord } from '../calls.ts';
import { deepEqual } from '../deep-equal.ts';
import type { CommittedHistory, ReferenceEntry } from '../monitors/reference.ts';
import { claim, toText } from '../violation.ts';
import { claimResult } from './claim-result.ts';
import { isOfCollections } from './collection/collection-history.ts';
import { CompletedQueries, type CompletedQuery } from './completed-queries.ts';

const NAME = 'txn model';

/** The result that the model expects for a rejected transaction. */
interface Refusal {
  readonly kind: 'refused';
  readonly reason: 'written-twice' | 'part-refused';
  readonly part: string;
}

/** Thrown by the model when a transaction must abort without any effect. */
class Refused extends Error {
  readonly refusal: Refusal;

  constructor(reason: Refusal['reason'], part: string) {
    super(reason);
    this.refusal = { kind: 'refused', reason, part };
  }
}

/**
 * Checks transactions against an independent model that executes them serially in log order. Only transactions may
 * change keys that start with `t`. Each result must match the model's. Since the results are also consistent with real
 * time, transactions are strictly serializable.
 *
 * Returns the state of the keys after the last transaction.
 *
 * @throws Violation
 */
export function checkTxnHistory(
  calls: readonly CallRecord[],
  reference: Pick<CommittedHistory, 'entries'>,
): ReadonlyMap<string, KvRecord> {
  let model: ReadonlyMap<string, KvRecord> = new Map();
  const reads = new CompletedQueries<Txn, unknown>(calls, TXN);
  for (const entry of reference.entries.values()) {
    for (const read of reads.before(entry.index)) checkRead(model, read);
    if (entry.logged.machine !== TXN || !entry.effective) continue;
    const txn = entry.logged.body as Txn;
    if (!isOfQueue(txn) && !isOfCollections(txn)) model = replay(model, entry);
  }
  for (const read of reads.before(Infinity)) checkRead(model, read);
  return model;
}

function checkRead(
  model: ReadonlyMap<string, KvRecord>,
  { index, query, result }: CompletedQuery<Txn, unknown>,
): void {
  const expected = new Attempt(model, 0).txn(query, '', result);
  claim(
    deepEqual(result, expected),
    NAME,
    () =>
      `a query at index ${index}, ${toText(query)}, gave ${toText(result)} instead of ${toText(expected)}`,
  );
}

/** Whether a transaction acknowledges a queue message. The queue model checks such transactions. */
function isOfQueue({ success }: Txn): boolean {
  return success.some((operation) => operation.kind === 'command' && operation.machine === 'kvorum-queue');
}

function replay(before: ReadonlyMap<string, KvRecord>, entry: ReferenceEntry): ReadonlyMap<string, KvRecord> {
  const { logged, outcome } = entry;
  if (outcome.kind !== 'applied') return before;
  const result = unpackTxnResult(outcome.result);
  // A rejected transaction does not advance the revision, but its nested comparisons saw its writes at revision + 1.
  const isRefused = (outcome.result as Partial<Refusal>).kind === 'refused';
  const attempt = new Attempt(before, outcome.revision + (isRefused ? 1 : 0));
  let expected: unknown;
  let after = before;
  try {
    expected = attempt.txn(unpackTxn(logged.body as Txn), '', result);
    after = attempt.records;
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    expected = error.refusal;
  }
  claimResult(NAME, entry, withoutMessage(result), expected);
  return after;
}

/** One transaction, executed on a copy of the model. */
class Attempt {
  readonly records: Map<string, KvRecord>;
  readonly #revision: number;
  readonly #changed = new Set<string>();

  constructor(before: ReadonlyMap<string, KvRecord>, revision: number) {
    this.records = new Map(before);
    this.#revision = revision;
  }

  /** @param actual - the actual result. The model copies from it the results of commands to other state machines. */
  txn({ compare, success, failure }: Txn, path: string, actual: unknown): unknown {
    const succeeded = compare.every((comparison) => this.#holds(comparison));
    const results = (succeeded ? success : failure).map((operation, at) => {
      const real = (actual as { readonly results?: readonly unknown[] } | undefined)?.results?.[at];
      return this.#operation(operation, `${path}${succeeded ? 'success' : 'failure'}[${at}]`, real);
    });
    return { kind: 'txn', succeeded, results };
  }

  #operation(operation: TxnOperation, part: string, actual: unknown): unknown {
    switch (operation.kind) {
      case 'txn':
        return this.txn(operation, `${part}.`, actual);
      case 'command':
        return actual;
      case 'get':
      case 'range':
        return this.#read(operation);
      default:
        return this.#write(operation, part);
    }
  }

  #read(query: KvRead): unknown {
    if (query.kind === 'get') {
      const record = this.records.get(query.key);
      return record === undefined ? { kind: 'get' } : { kind: 'get', entry: { key: query.key, ...record } };
    }
    claim('from' in query, NAME, () => `the workload does not send ${query.kind}`);
    const entries = this.#within(query.from, query.to).map((key) => ({ key, ...this.records.get(key) }));
    return { kind: 'range', entries, count: entries.length, more: false };
  }

  #write(command: KvCommand, part: string): unknown {
    if (command.kind === 'delete-range') {
      const keys = this.#within(command.from, command.to);
      for (const key of keys) this.#delete(key, part);
      return { kind: 'delete-range', deleted: keys.length, more: false };
    }
    claim(command.kind === 'put' || command.kind === 'delete', NAME, () => `${command.kind} is never sent`);
    const { key, expect } = command as { readonly key: string; readonly expect?: KvExpectation };
    const before = this.records.get(key);
    if (command.kind === 'delete') {
      if (before !== undefined) this.#delete(key, part);
      return { kind: 'delete', deleted: before === undefined ? 0 : 1 };
    }
    if (this.#changed.has(key)) throw new Refused('written-twice', part);
    if (expect?.version !== undefined && expect.version !== (before?.version ?? 0))
      throw new Refused('part-refused', part);
    this.#changed.add(key);
    const revision = this.#revision;
    const { createRevision = revision, version: last = 0 } = before ?? {};
    const version = last + 1;
    const { value } = command as { readonly value: Uint8Array };
    this.records.set(key, { value, createRevision, modRevision: revision, version });
    return { kind: 'put', revision, createRevision, version };
  }

  #delete(key: string, part: string): void {
    if (this.#changed.has(key)) throw new Refused('written-twice', part);
    this.#changed.add(key);
    this.records.delete(key);
  }

  #within(from: string, to: string | undefined): readonly string[] {
    return [...this.records.keys()].filter((key) => key >= from && (to === undefined || key < to)).sort();
  }

  /** Evaluates a comparison. Only those that the workload sends are supported. */
  #holds(comparison: TxnComparison): boolean {
    claim(
      comparison.target !== 'fence' && comparison.target !== 'documents',
      NAME,
      () => 'the workload compares only keys',
    );
    const keys = 'key' in comparison ? [comparison.key] : this.#within(comparison.from, comparison.to);
    if (comparison.target === 'count') return compare(keys.length, comparison.is, comparison.than);
    const compared = keys.length === 0 ? [undefined] : keys;
    return compared.every((key) => {
      const record = key === undefined ? undefined : this.records.get(key);
      if (comparison.target === 'value')
        return record !== undefined && compare(text(record.value), comparison.is, text(comparison.than));
      const field = comparison.target as 'version' | 'createRevision' | 'modRevision';
      return compare(record?.[field] ?? 0, comparison.is, comparison.than as number);
    });
  }
}

function compare<T extends string | number>(left: T, is: '=' | '!=' | '<' | '>', right: T): boolean {
  return { '=': left === right, '!=': left !== right, '<': left < right, '>': left > right }[is];
}

function withoutMessage(result: unknown): unknown {
  const { kind, reason, part } = result as Partial<Refusal>;
  return kind === 'refused' ? { kind, reason, part } : result;
}

function text(bytes: Uint8Array): string {
  return new TextDecoder('latin1').decode(bytes);
}
