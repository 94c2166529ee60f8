import type { HistoryOperation } from '../../../../src/testing/simulation/checkers/history.ts';
import { checkLinearizable } from '../../../../src/testing/simulation/checkers/linearizability.ts';
import { checkLogOrder } from '../../../../src/testing/simulation/checkers/log-order.ts';
import type { IndexedOperation } from '../../../../src/testing/simulation/checkers/log-order.ts';
import { Violation } from '../../../../src/testing/simulation/violation.ts';
import { isAcknowledgedWrite, type Operation, READS } from '../history.ts';
import { allEvents } from './all-events.ts';
import { operationsOf, describeOperation } from './evidence.ts';
import type { Evidence } from './evidence.ts';

/**
 * Checks that the calls on each key are linearizable: one order of them must explain all responses and the key's final
 * value.
 */
export function checkRegisters(evidence: Evidence): readonly string[] {
  const operations = operationsOf(evidence, 'register').filter(({ op }) => op !== 'stale');
  const endNs = operations.reduce((latest, { returnNs }) => Math.max(latest, returnNs), 0);
  const keys = new Set(operations.map(({ key }) => key));
  const lastReads = [...keys].map((key): HistoryOperation => {
    const output = evidence.final.keys.get(key)?.text;
    return { client: 'final', op: 'get', key, output, callNs: endNs + 1, returnNs: endNs + 2, outcome: 'ok' };
  });
  const history = [
    ...(withoutLostWrites(operations, evidence) as unknown as readonly HistoryOperation[]),
    ...lastReads,
  ];
  const { violations, undecided } = checkLinearizable(history);
  return [
    ...violations.map(
      ({ key, operations, explained }) =>
        `${key} is not linearizable: no order of its ${operations.length} calls explains more than ${explained}`,
    ),
    ...undecided.map((key) => `${key}: the search for an order was given up`),
  ];
}

/**
 * Omits the writes of unknown outcome that no watch has seen, since each would double the search. That hides no
 * violation: an order without them is also one in which they never took effect.
 */
function withoutLostWrites(operations: readonly Operation[], evidence: Evidence): readonly Operation[] {
  const events = allEvents(evidence);
  if (events === undefined) return operations;
  // A deletion has no value, and its event has no text.
  const written = new Set(events.map(({ key, text }) => `${key} ${text}`));
  return operations.filter(
    ({ outcome, key, value }) => outcome !== 'unknown' || written.has(`${key} ${String(value)}`),
  );
}

/**
 * Checks all keys together: the order of the log entries that the responses name must not contradict real time. Only the
 * writes of a batch may share an entry, and their revisions must rise in the order of the calls.
 */
export function checkOrderOfLog({ operations }: Evidence): readonly string[] {
  const indexed: IndexedOperation[] = [];
  const lastWrites = new Map<number, Operation>();
  for (const operation of operations.toSorted((a, b) => a.callNs - b.callNs)) {
    const { client, op, outcome, index, revision = 0, output, callNs, returnNs } = operation;
    if (outcome !== 'ok' || index === undefined || op === 'stale') continue;
    const isWrite = !READS.has(op) && output !== false;
    const before = lastWrites.get(index);
    const continuesBatch = before?.client === client && (before.revision ?? Infinity) < revision;
    if (isWrite) lastWrites.set(index, operation);
    const kind = isWrite && !continuesBatch ? 'write' : 'read';
    indexed.push({ client, callUs: callNs / 1000, returnUs: returnNs / 1000, index, kind });
  }
  try {
    checkLogOrder(indexed);
    return [];
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    return [error.message];
  }
}

/**
 * Checks all responses against the order of all changes. An acknowledged write must appear once, at its revision. A
 * read must have seen the value at its revision. A failed write must not appear.
 */
export function checkAgainstEvents(evidence: Evidence): readonly string[] {
  const events = allEvents(evidence);
  if (events === undefined) return [];
  const byRevision = new Map(events.map((event) => [event.revision, event]));
  const keys = new Map<string, { readonly revision: number; readonly text: string | undefined }[]>();
  /** Number of times that each value was put to each key. No two calls put the same value. */
  const texts = new Map<string, number>();
  for (const { key, revision, text } of events) {
    texts.set(`${key} ${text}`, (texts.get(`${key} ${text}`) ?? 0) + 1);
    const known = keys.get(key) ?? [];
    known.push({ revision, text });
    keys.set(key, known);
  }
  const at = (key: string, revision: number): string | undefined =>
    keys.get(key)?.findLast((each) => each.revision <= revision)?.text;
  const wrong: string[] = [];
  for (const operation of evidence.operations) {
    const { workload, op, key, value, output, outcome, revision } = operation;
    if (READS.has(op)) {
      if (outcome !== 'ok' || revision === undefined) continue;
      const stood = at(key, revision) ?? (op === 'list' ? '' : undefined);
      if (stood !== output)
        wrong.push(`${describeOperation(operation)} saw ${String(output)}, where ${String(stood)} stood`);
      continue;
    }
    if (!['register', 'set', 'counter'].includes(workload) || typeof value !== 'string') continue;
    const times = workload === 'set' ? (keys.get(key)?.length ?? 0) : (texts.get(`${key} ${value}`) ?? 0);
    const effective = outcome === 'ok' && output !== false;
    if (times > 1) wrong.push(`${describeOperation(operation)} took effect ${times} times`);
    if (effective && byRevision.get(revision ?? 0)?.key !== key)
      wrong.push(`${describeOperation(operation)} was acknowledged at revision ${revision}, where it is not`);
    if (effective && times === 0)
      wrong.push(`${describeOperation(operation)} was acknowledged, and never took effect`);
    const refused = outcome === 'fail' || (outcome === 'ok' && output === false);
    if (refused && times > 0)
      wrong.push(`${describeOperation(operation)} took no effect, as it was told, and yet it did`);
  }
  return wrong;
}

/** Checks that a bounded-staleness read reflects every write that was acknowledged more than `maxStaleMs` before it. */
export function checkStaleness({ operations }: Evidence): readonly string[] {
  const bounded = operations
    .filter(({ op, outcome, maxStaleMs }) => op === 'stale' && outcome === 'ok' && maxStaleMs !== undefined)
    .map((operation) => ({ operation, sinceNs: operation.callNs - (operation.maxStaleMs ?? 0) * 1e6 }))
    .toSorted((a, b) => a.sinceNs - b.sinceNs);
  const writes = operations.filter(isAcknowledgedWrite).toSorted((a, b) => a.returnNs - b.returnNs);
  const wrong: string[] = [];
  let at = 0;
  let latest: Operation | undefined;
  for (const { operation, sinceNs } of bounded) {
    for (let next = writes[at]; next !== undefined && next.returnNs < sinceNs; next = writes[++at]) {
      if ((next.index ?? 0) > (latest?.index ?? 0)) latest = next;
    }
    if (latest !== undefined && (operation.index ?? 0) < (latest.index ?? 0))
      wrong.push(
        `${describeOperation(operation)} is of index ${operation.index}, before ${describeOperation(latest)} of index ${latest.index}`,
      );
  }
  return wrong;
}
