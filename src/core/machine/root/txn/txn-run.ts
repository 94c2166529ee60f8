import { present } from '../../../../lib/base/assert.ts';
import { sizeOf } from '../../../records/size-of.ts';
import type { ReadSpaces } from '../../../records/spaces.ts';
import { AppliedAt } from '../../framework/applied-at.ts';
import type { AnyBuiltInMachine } from '../../framework/built-in-machine.ts';
import { EVENTS_BYTES_MAX } from '../../framework/limits.ts';
import type { AnyMachine, Applied, At, MachineEvent } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { complete, isSteps, type Steps } from '../../framework/steps.ts';
import { type CrossMachineEvent, newRevision } from '../../store/history/revision-record.ts';
import type { KvQueryResult, KvCommand, KvRead, KvResult } from '../../store/keys/kv-types.ts';
import type { WholeRange } from '../../store/kv/kv-query.ts';
import { boundsOf } from '../../store/kv/kv.ts';
import { isHeld } from '../../store/lock/lock-records.ts';
import { LOCKS } from '../../store/lock/lock-requests.ts';
import { COMPARING, isBuiltIn } from '../built-in-requests.ts';
import { checkEvents, checkResult, recordLimits } from '../custom-value-limits.ts';
import { failureMessage } from '../run-machine.ts';
import { activeMachine } from '../versions/active-machine.ts';
import { evaluateComparison } from './compare.ts';
import { capCount } from './earlier/cap-count.ts';
import type { Machines } from './txn-parse.ts';
import {
  type Txn,
  TXN_COMPARED_KEYS_MAX,
  TXN_DELETED_KEYS_MAX,
  TXN_RANGE_KEYS_MAX,
  TXN_RESULT_BYTES_MAX,
  type TxnCommand,
  type TxnComparison,
  type TxnDone,
  type TxnOperation,
  type TxnRefusal,
  type TxnResult,
} from './txn-requests.ts';

type Refused = Extract<TxnResult, { readonly kind: 'refused' }>;

type KeyUse = 'read' | 'compared' | 'deleted';

const KEYS_MAX: Readonly<Record<KeyUse, number>> = {
  read: TXN_RANGE_KEYS_MAX,
  compared: TXN_COMPARED_KEYS_MAX,
  deleted: TXN_DELETED_KEYS_MAX,
};

/**
 * Result kinds that mean that a built-in state machine rejected a command. Such a command has changed nothing that
 * matters, so it lacks the `refused` flag of `Applied`. Custom state machines signal rejection with that flag instead.
 */
const REFUSAL_KINDS: ReadonlySet<unknown> = new Set([
  'refused',
  'condition-failed',
  'unknown-instance',
  'replaced',
]);

/** Thrown to abort a transaction. The root state machine then rolls back the transaction's changes. */
class TxnAbort extends Error {
  readonly result: Refused;

  constructor(result: Refused) {
    super(result.message);
    this.result = result;
  }
}

/** Runs a read-only transaction. Only comparisons of large ranges take several steps. */
export function* readTxn(txn: Txn, machines: Machines, spaces: ReadSpaces): Steps<TxnResult> {
  const run = new TxnRun(machines, spaces, undefined);
  try {
    return yield* run.txn(txn);
  } catch (error) {
    if (!(error instanceof TxnAbort)) throw error;
    return error.result;
  }
}

/** Applies a transaction. */
export function runTxn(txn: Txn, machines: Machines, at: At): Applied<TxnResult> {
  const run = new TxnRun(machines, { space: (name) => AppliedAt.space(at, name) }, at);
  try {
    return { result: complete(run.txn(txn)), events: run.events };
  } catch (error) {
    if (!(error instanceof TxnAbort)) throw error;
    return { result: error.result, events: [], refused: true };
  }
}

/** A transaction being applied. Each operation sees the changes of the preceding operations. */
class TxnRun {
  readonly events: CrossMachineEvent[] = [];
  readonly #machines: Machines;
  readonly #spaces: ReadSpaces;
  readonly #at: At | undefined;
  readonly #kv: AnyMachine;
  /** Keys of `kv` that the transaction has changed, through a command of any state machine. */
  readonly #written = new Set<string>();
  /** Path of the list being processed, such as `success[2].failure`. */
  #list = '';
  /** Index of the current comparison or operation in the list that `#list` identifies. */
  #item = 0;
  readonly #rangeKeys: Record<KeyUse, number> = { read: 0, compared: 0, deleted: 0 };
  /** Whether the cluster version is below 13, where all uses of keys count towards the limit for reads. */
  readonly #hasOneLimit: boolean;
  #resultBytes = 0;
  #eventBytes = 0;

  /** @param at - undefined for a read-only transaction */
  constructor(machines: Machines, spaces: ReadSpaces, at: At | undefined) {
    this.#machines = machines;
    this.#spaces = spaces;
    this.#at = at;
    this.#hasOneLimit = at !== undefined && at.clusterVersion < SINCE.largeTransactions;
    this.#kv = this.#machine('kv');
  }

  /** @param path - path of the transaction, with a trailing dot; empty for the outermost transaction */
  *txn({ compare, success, failure }: Txn, path = ''): Steps<TxnDone> {
    this.#list = `${path}compare`;
    let succeeded = true;
    for (let at = 0; succeeded && at < compare.length; at++) {
      this.#item = at;
      const holds = this.#compare(present(compare[at], 'the index is within the list'));
      succeeded = typeof holds === 'boolean' ? holds : yield* holds;
      if (typeof holds !== 'boolean' && this.#rangeKeys.compared > TXN_RANGE_KEYS_MAX) yield;
    }
    const list = `${path}${succeeded ? 'success' : 'failure'}`;
    const results: unknown[] = [];
    for (const operation of succeeded ? success : failure) {
      this.#list = list;
      this.#item = results.length;
      results.push(
        operation.kind === 'txn' ? yield* this.txn(operation, `${this.#part}.`) : this.#operation(operation),
      );
    }
    return { kind: 'txn', succeeded, results };
  }

  #compare(comparison: TxnComparison): boolean | Steps<boolean> {
    const visit = (keys = 1): void => this.#countRangeKeys('compared', keys);
    if ('is' in comparison)
      return evaluateComparison(comparison, this.#spaces.space('kv'), visit, {
        includesSecrets: this.#includesSecrets,
      });
    if (comparison.target === 'fence') return isHeld(this.#spaces.space(LOCKS), comparison);
    const { name } = present(COMPARING.get(comparison.target), 'a parsed comparison is declared');
    return this.#machine(name).compare?.(this.#spaces.space(name), comparison, visit) ?? false;
  }

  /** Whether ranges include the gateways' secrets, as they did when an earlier log entry was written. */
  get #includesSecrets(): boolean {
    return this.#at !== undefined && this.#at.clusterVersion < SINCE.gatewaySecrets;
  }

  /** Path of the current operation or comparison, such as `success[2]`. Built only when needed, for example on a refusal. */
  get #part(): string {
    return `${this.#list}[${this.#item}]`;
  }

  #operation(operation: Exclude<TxnOperation, Txn>): unknown {
    const reads = operation.kind === 'get' || operation.kind === 'range';
    const result = reads
      ? this.#read(operation)
      : this.#change(operation, present(this.#at, 'a query has no changes'));
    this.#resultBytes += sizeOf(result);
    if (this.#resultBytes > TXN_RESULT_BYTES_MAX)
      this.#abort('too-large', `the results have more than ${TXN_RESULT_BYTES_MAX} bytes`);
    return result;
  }

  /**
   * Runs a `get` or `range` operation. Every key that a range visits counts towards TXN_RANGE_KEYS_MAX, even if that
   * key is not in the result.
   */
  #read(read: KvRead): unknown {
    const query: KvRead | WholeRange =
      read.kind === 'range' && this.#includesSecrets ? { ...read, includesSecrets: true } : read;
    const result = this.#kv.query(this.#spaces.space('kv'), query, this.#spaces);
    if (!isSteps(result))
      return this.#at !== undefined && this.#at.clusterVersion < SINCE.wholeCounts
        ? capCount(result as KvQueryResult)
        : result;
    let step = result.next();
    for (; step.done !== true; step = result.next()) this.#countRangeKeys('read', 1);
    if (isRefusalResult(step.value))
      this.#abort('part-refused', `${this.#part} reads what is not kept`, step.value);
    return step.value;
  }

  #change(operation: KvCommand | TxnCommand, at: At): unknown {
    if (operation.kind === 'command') return this.#command(operation, at);
    if (!this.#hasOneLimit && (operation.kind === 'delete-range' || operation.kind === 'delete-prefix'))
      return this.#deleteRange(operation, at);
    const puts = operation.kind === 'put' || operation.kind === 'compare-and-set' || operation.kind === 'add';
    if (puts && this.#written.has(operation.key)) return this.#abortWrittenTwice(operation.key);
    const applied = this.#kv.apply(AppliedAt.space(at, 'kv'), operation, at);
    const result = this.#accept('kv', applied) as KvResult;
    if (result.kind !== 'delete-range') return result;
    this.#countRangeKeys('deleted', result.deleted);
    if (result.more) this.#abort('too-many-keys', `the range has more than ${result.deleted} keys`);
    return result;
  }

  /** Counts the keys first, so that refusing a range costs nothing. */
  #deleteRange(operation: Extract<KvCommand, { kind: 'delete-range' | 'delete-prefix' }>, at: At): KvResult {
    this.#countRangeKeys('deleted', this.#spaces.space('kv').count(...boundsOf(operation)));
    for (let deleted = 0; ;) {
      const applied = this.#kv.apply(AppliedAt.space(at, 'kv'), operation, at);
      const part = this.#accept('kv', applied) as Extract<KvResult, { kind: 'delete-range' }>;
      deleted += part.deleted;
      if (!part.more) return { ...part, deleted };
    }
  }

  #command({ machine: name, body }: TxnCommand, at: At): unknown {
    const machine = activeMachine(this.#machine(name), this.#spaces);
    const records = AppliedAt.space(at, name);
    if (isBuiltIn(name)) return this.#accept(name, machine.apply(records, body, at));
    const firstEvent = this.events.length;
    try {
      const limits = recordLimits(machine, at);
      const applied = AppliedAt.within(at, limits, () => machine.apply(records, body, at));
      checkResult(applied.result);
      const result = this.#accept(name, applied);
      const added = this.events.slice(firstEvent);
      if (added.length > 0) checkEvents(added, newRevision(name, added));
      return result;
    } catch (error) {
      if (error instanceof TxnAbort) throw error;
      const message = failureMessage(error);
      machine.onFailure?.(error, 'command', body, at);
      throw new MachineError(name, message);
    }
  }

  /** Collects the events of an operation, or aborts the transaction if the operation was rejected. */
  #accept(name: string, { result, events, refused }: Applied<unknown>): unknown {
    if (refused === true || (isBuiltIn(name) && isRefusalResult(result)))
      return this.#abort('part-refused', `${this.#part} was refused by ${name}`, result);
    for (const event of events) this.#addEvent(toEventOf(name, event));
    return result;
  }

  #addEvent(event: CrossMachineEvent): void {
    const { machine, key, value } = event;
    if (machine === 'kv') {
      if (this.#written.has(key)) this.#abortWrittenTwice(key);
      this.#written.add(key);
    }
    this.#eventBytes += key.length + sizeOf(value);
    if (this.#eventBytes > EVENTS_BYTES_MAX)
      this.#abort('too-large', `the events have more than ${EVENTS_BYTES_MAX} bytes`);
    this.events.push(event);
  }

  #countRangeKeys(use: KeyUse, keys: number): void {
    const counted = this.#hasOneLimit ? 'read' : use;
    this.#rangeKeys[counted] += keys;
    if (this.#rangeKeys[counted] > KEYS_MAX[counted])
      this.#abort('too-many-keys', `the ranges have more than ${KEYS_MAX[counted]} keys`);
  }

  #abortWrittenTwice(key: string): never {
    return this.#abort('written-twice', `${this.#part} changes the key ${JSON.stringify(key)} a second time`);
  }

  #abort(reason: TxnRefusal, message: string, result?: unknown): never {
    const refused = { kind: 'refused', reason, message, part: this.#part } as const;
    throw new TxnAbort(result === undefined ? refused : { ...refused, result });
  }

  #machine(name: string): AnyBuiltInMachine {
    return present(this.#machines.get(name), 'a machine that the log names runs on this node');
  }
}

/** Wraps an error thrown by a custom state machine, so that the message names that state machine. */
class MachineError extends Error {
  constructor(machine: string, message: string) {
    super(message);
    this.name = machine;
  }
}

/** Tags an event with its state machine. Only a built-in state machine may emit events on behalf of another one. */
function toEventOf(name: string, event: MachineEvent | CrossMachineEvent): CrossMachineEvent {
  if ('machine' in event && isBuiltIn(name)) return event;
  const { kind, key, value } = event;
  return { machine: name, kind, key, value };
}

/** Whether this result means that a built-in state machine rejected the command. */
function isRefusalResult(result: unknown): boolean {
  return REFUSAL_KINDS.has((result as { readonly kind?: unknown } | null)?.kind);
}
