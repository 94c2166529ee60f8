import type { Client } from '../../../client/client.ts';
import type { PutResult } from '../../../client/kv/key-types.ts';
import { op, type Operation } from '../../../client/txn/operations.ts';
import type { Txn, TxnOutcome } from '../../../client/txn/txn.ts';
import {
  type Comparator,
  TXN_DEPTH_MAX,
  TXN_PARTS_MAX,
} from '../../../core/machine/root/txn/txn-requests.ts';
import type { CallContext } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import type { Draft, Message } from '../messages/messages.ts';
import { checkPut, preservesCurrent, CurrentValues } from './current-values.ts';
import { keyValueMessage } from './key-value-message.ts';
import { rangeOf } from './keys-of.ts';
import { deleteStep, readStep } from './read-step.ts';
import type { EtcdTxnStep, StepOptions } from './step.ts';
import { TransactionView } from './transaction-view.ts';
import { translateDuplicateKeyError, refusalOf } from './txn-refusal.ts';

type Request = Message<'TxnRequest'>;
type Steps = readonly Operation<unknown>[];
/** An empty step. */
export const NO_STEP: Message<'RequestOp'> = {
  request_range: undefined,
  request_put: undefined,
  request_delete_range: undefined,
  request_txn: undefined,
};

type Outcome = TxnOutcome<Steps, Steps>;

/** An impossible key version, used as the condition that fails an `ignore_value` or `ignore_lease` put on a missing key. */
const NO_VERSION = Number.MAX_SAFE_INTEGER;

/** Runs an etcd transaction: compares keys, then executes one of two lists of steps, atomically in one revision. */
export async function transact(request: Request, context: CallContext): Promise<Draft<'TxnResponse'>> {
  const { client, timeoutMs } = context;
  const puts = checkTxn(request);
  const preserved = new CurrentValues();
  const endMs = performance.now() + timeoutMs;
  if (puts.length > 0) await preserved.read(client, puts, timeoutMs);
  let readsLater = false;
  for (;;) {
    const options = { current: preserved, readsLater };
    const { operations, respond } = branchOf([{ ...NO_STEP, request_txn: request }], client, options);
    const txn = operations[0] as Txn<Steps, Steps>;
    const outcome = await txn
      .commit({ timeoutMs: Math.max(1, endMs - performance.now()) })
      .catch((error: unknown) => Promise.reject(translateDuplicateKeyError(error)));
    if (outcome.kind !== 'refused') {
      const header = context.header(outcome.revision);
      const seen = new TransactionView(context, outcome.revision, outcome.results);
      const [step] = await respond([outcome], seen);
      return { ...step?.response_txn, header };
    }
    // The rejected transaction changed nothing. Retry without its reads and previous values, which may make it small enough.
    if (!readsLater && (outcome.reason === 'too-large' || outcome.reason === 'too-many-keys')) {
      readsLater = true;
      continue;
    }
    // Retry if the key of an `ignore_value` or `ignore_lease` put has changed since it was read; otherwise fail.
    if (puts.length === 0 || !(await preserved.read(client, puts, timeoutMs))) throw refusalOf(outcome);
  }
}

/** The operations of a branch, and the function that turns their results into etcd responses. */
interface Branch {
  readonly operations: Steps;
  respond(results: readonly unknown[], seen: TransactionView): Promise<readonly Draft<'ResponseOp'>[]>;
}

/** A nested transaction, reduced to one of its two branches by assuming the outcome of its comparisons. */
interface Decided {
  readonly succeeded: boolean;
  readonly items: readonly Item[];
}

type Item = Message<'RequestOp'> | Decided;

/**
 * Compiles the steps of a branch. As in etcd, the comparisons of nested transactions do not see the effects of earlier
 * steps, so they are all evaluated first.
 */
function branchOf(items: readonly Item[], client: Client, options: StepOptions): Branch {
  const nested = firstNested(items);
  if (nested === undefined) return stepsOf(items, options);
  const branches = [true, false].map((succeeded) => {
    const decided = { succeeded, items: succeeded ? nested.success : nested.failure };
    return branchOf(decide(items, nested, decided), client, options);
  });
  const [yes, no] = branches as [Branch, Branch];
  let txn = client.txn() as unknown as Txn<Steps, Steps>;
  for (const comparison of nested.compare) txn = compare(txn, comparison);
  return {
    operations: [txn.do(...yes.operations).else(...no.operations)],
    respond: ([outcome], seen) => {
      const { kind, results } = outcome as Outcome;
      return (kind === 'success' ? yes : no).respond(results, seen);
    },
  };
}

function firstNested(items: readonly Item[]): Request | undefined {
  for (const item of items) {
    const found = 'items' in item ? firstNested(item.items) : item.request_txn;
    if (found !== undefined) return found;
  }
  return undefined;
}

function decide(items: readonly Item[], nested: Request, decided: Decided): readonly Item[] {
  return items.map((item) => {
    if ('items' in item) return { ...item, items: decide(item.items, nested, decided) };
    return item.request_txn === nested ? decided : item;
  });
}

function stepsOf(items: readonly Item[], options: StepOptions): Branch {
  const steps = items.map((item) => stepOf(item, options));
  return {
    operations: steps.flatMap(({ operations }) => operations),
    respond: async (results, seen) => {
      const responses: Draft<'ResponseOp'>[] = [];
      let at = 0;
      for (const { operations, respond } of steps)
        responses.push(await respond(results.slice(at, (at += operations.length)), seen));
      return responses;
    },
  };
}

function stepOf(item: Item, options: StepOptions): EtcdTxnStep {
  if ('items' in item) {
    const { operations, respond } = stepsOf(item.items, options);
    const { succeeded } = item;
    return {
      operations,
      // etcd leaves this header empty.
      respond: async (results, seen) => ({
        response_txn: { succeeded, responses: await respond(results, seen), header: {} },
      }),
    };
  }
  const { request_range, request_put, request_delete_range } = item;
  if (request_put !== undefined) return putStep(request_put, options);
  if (request_range !== undefined) return readStep(request_range, options);
  if (request_delete_range !== undefined) return deleteStep(request_delete_range, options);
  // For an empty step, etcd does nothing and returns an empty response.
  return { operations: [], respond: () => ({}) };
}

const COMPARATORS: Readonly<Record<Message<'Compare'>['result'], Comparator>> = {
  EQUAL: '=',
  GREATER: '>',
  LESS: '<',
  NOT_EQUAL: '!=',
};

function compare(txn: Txn<Steps, Steps>, comparison: Message<'Compare'>): Txn<Steps, Steps> {
  const keys = rangeOf(comparison) ?? comparison.key;
  const is = COMPARATORS[comparison.result];
  switch (comparison.target) {
    case 'VALUE':
      return txn.if(keys, 'value', is, comparison.value);
    case 'LEASE':
      return txn.if(keys, 'lease', is, comparison.lease);
    case 'VERSION':
      return txn.if(keys, 'version', ...nonNegative(is, comparison.version));
    case 'CREATE':
      return txn.if(keys, 'createRevision', ...nonNegative(is, comparison.create_revision));
    default:
      return txn.if(keys, 'modRevision', ...nonNegative(is, comparison.mod_revision));
  }
}

/** Replaces a comparison with a negative number, which the cluster rejects, by one with the same result. */
function nonNegative(is: Comparator, than: number): readonly [Comparator, number] {
  if (than >= 0) return [is, than];
  return is === '>' || is === '!=' ? ['<', Number.MAX_SAFE_INTEGER] : ['<', 0];
}

/** Validates a transaction before it runs, and returns its puts that preserve a key's value or lease. */
function checkTxn(request: Request): readonly Message<'PutRequest'>[] {
  const preserved: Message<'PutRequest'>[] = [];
  let parts = 0;
  let nested = 0;
  const check = ({ compare: comparisons, success, failure }: Request): void => {
    parts += comparisons.length + success.length + failure.length;
    // Nesting is limited because each nested transaction doubles the compiled steps.
    if (parts > TXN_PARTS_MAX || ++nested > TXN_DEPTH_MAX)
      throw new EtcdError('invalid-argument', 'too many operations in txn request');
    for (const comparison of comparisons) rangeOf(comparison);
    for (const { request_range, request_put, request_delete_range, request_txn } of [
      ...success,
      ...failure,
    ]) {
      if (request_range !== undefined) rangeOf(request_range);
      if (request_delete_range !== undefined) rangeOf(request_delete_range);
      if (request_txn !== undefined) check(request_txn);
      if (request_put === undefined) continue;
      checkPut(request_put);
      if (preservesCurrent(request_put)) preserved.push(request_put);
    }
  };
  check(request);
  return preserved;
}

function putStep(put: Message<'PutRequest'>, { current, readsLater }: StepOptions): EtcdTxnStep {
  const before = current.of(put);
  const value = put.ignore_value ? (before?.value ?? '') : put.value;
  const previous = put.prev_kv && !readsLater && { previous: true };
  const leaseOption = put.lease === 0n ? {} : { lease: put.lease };
  const operation = op.put(put.key, value, {
    ...previous,
    ...(put.ignore_lease ? { keepTtl: true } : leaseOption),
  });
  const expect = before === undefined ? { version: NO_VERSION } : { modRevision: before.modRevision };
  return {
    operations: [
      preservesCurrent(put) ? { ...operation, request: { ...operation.request, expect } } : operation,
    ],
    respond: async ([result], seen) => {
      const { previous: found } = result as PutResult;
      const prev_kv =
        put.prev_kv && readsLater ? await seen.readPrevious(put.key) : found && keyValueMessage(found);
      seen.recordChange(put.key);
      return { response_put: { header: seen.header, prev_kv } };
    },
  };
}
