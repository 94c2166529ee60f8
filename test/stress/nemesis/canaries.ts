import { allEvents } from './checks/all-events.ts';
import type { Evidence, FinalState } from './checks/evidence.ts';
import { isAcknowledgedWrite, READS } from './history.ts';
import type { Operation } from './history.ts';

/** A deliberate falsification of a run's evidence, which one of the checks must detect. */
export interface Canary {
  readonly tells: string;
  /** Name of the check in `CHECKS`. */
  readonly check: string;
  /** Returns the evidence with one thing changed; undefined if the run contains nothing suitable to change. */
  readonly lie: (evidence: Evidence) => Evidence | undefined;
}

type Wanted = (operation: Operation) => boolean;

function changed(
  evidence: Evidence,
  wanted: Wanted,
  change: (operation: Operation) => Partial<Operation>,
): Evidence | undefined {
  const { operations } = evidence;
  const middle = Math.floor(operations.length / 2);
  const behind = operations.findIndex((each, at) => at >= middle && wanted(each));
  const at = behind < 0 ? operations.findIndex(wanted) : behind;
  const operation = operations[at];
  if (operation === undefined) return undefined;
  return { ...evidence, operations: operations.with(at, { ...operation, ...change(operation) }) };
}

/** Gives a call a log index just below that of a write which was acknowledged before the call began. */
function movedBeforeEarlierWrite(evidence: Evidence, wanted: Wanted): Evidence | undefined {
  const writes = evidence.operations.filter(isAcknowledgedWrite);
  const earlierIndex = ({ callNs }: Operation): number | undefined =>
    writes.findLast(({ returnNs }) => returnNs < callNs)?.index;
  return changed(
    evidence,
    (operation) => wanted(operation) && earlierIndex(operation) !== undefined,
    (operation) => ({ index: earlierIndex(operation)! - 0.5 }),
  );
}

function finalWith(evidence: Evidence, change: Partial<FinalState>): Evidence {
  return { ...evidence, final: { ...evidence.final, ...change } };
}

function withoutKey(evidence: Evidence, prefix: string): Evidence | undefined {
  const acknowledged = evidence.operations.find(
    ({ op, key, outcome }) =>
      key.startsWith(prefix) && !READS.has(op) && outcome === 'ok' && evidence.final.keys.has(key),
  );
  if (acknowledged === undefined) return undefined;
  const keys = new Map(evidence.final.keys);
  keys.delete(acknowledged.key);
  return finalWith(evidence, { keys });
}

const ok =
  (workload: string, ...ops: readonly string[]): Wanted =>
  (operation) =>
    operation.workload === workload &&
    operation.outcome === 'ok' &&
    (ops.length === 0 || ops.includes(operation.op));

/**
 * One falsification for each check: the real evidence with one thing changed. A check that does not detect its canary
 * proves nothing, and fails the run.
 */
export const CANARIES: readonly Canary[] = [
  {
    tells: 'a read of a value that nobody wrote',
    check: 'registers are linearizable, key by key',
    lie: (evidence) => changed(evidence, ok('register', 'get'), () => ({ output: 'never written' })),
  },
  {
    tells: 'a write that stands before one that had returned',
    check: 'all answers agree with one order of the log and with real time',
    lie: (evidence) => movedBeforeEarlierWrite(evidence, ok('counter')),
  },
  {
    tells: 'a write that was acknowledged and never happened',
    check: 'every answer is what the order of all changes says',
    lie: (evidence) =>
      allEvents(evidence) === undefined
        ? undefined
        : changed(evidence, ok('counter'), () => ({ value: 'never written' })),
  },
  {
    tells: 'a stale read of long ago',
    check: 'stale reads are no staler than they may be',
    lie: (evidence) =>
      movedBeforeEarlierWrite(evidence, (each) => ok('register', 'stale')(each) && each.maxStaleMs === 0),
  },
  {
    tells: 'a list without an acknowledged element',
    check: 'lists hold every acknowledged element once, in order',
    lie: (evidence) => withoutKey(evidence, 'append/'),
  },
  {
    tells: 'a set without an acknowledged element',
    check: 'sets hold everything that was acknowledged',
    lie: (evidence) => withoutKey(evidence, 'set/'),
  },
  {
    tells: 'a counter that one call moved twice',
    check: 'counters moved once for each call',
    lie: (evidence) => {
      const counters = [...evidence.final.keys].filter(([key]) => key.startsWith('counter/'));
      if (counters.length === 0) return undefined;
      const calls = evidence.operations.filter(({ workload }) => workload === 'counter').length;
      const keys = new Map(evidence.final.keys);
      for (const [key, state] of counters) keys.set(key, { ...state, version: state.version + calls });
      return finalWith(evidence, { keys });
    },
  },
  {
    tells: 'a refused put that took effect',
    check: 'each put under overload did what its client was told',
    lie: (evidence) => {
      const keys = new Map(evidence.final.keys);
      const sure = evidence.ownKeys.find(
        ({ name, unsureText }) => unsureText === undefined && keys.has(name),
      );
      if (sure === undefined) return undefined;
      keys.set(sure.name, { ...keys.get(sure.name)!, version: sure.puts + 1 });
      return finalWith(evidence, { keys });
    },
  },
  {
    tells: 'a watch that missed an event',
    check: 'watches saw every event once, in order',
    lie: (evidence) => {
      const [[run, ...runs] = [], ...others] = evidence.watches;
      if (run === undefined) return undefined;
      // The check cannot detect a missing first event of a key that no other watch saw, nor a missing last event of a run.
      const elsewhere = new Set(
        others.flat().flatMap(({ events }) => events.map(({ revision }) => revision)),
      );
      const seen = run.events.slice(0, -1).filter(({ revision }) => elsewhere.has(revision));
      const missed = seen[Math.floor(seen.length / 2)];
      if (missed === undefined) return undefined;
      const events = run.events.filter((event) => event !== missed);
      return { ...evidence, watches: [[{ ...run, events }, ...runs], ...others] };
    },
  },
  {
    tells: 'an instance that was gone at once',
    check: 'instances lived as long as they were told',
    lie: (evidence) => {
      const registry = evidence.operations.filter(({ workload }) => workload === 'registry');
      const isAfterHeartbeat = (operation: Operation): boolean => followsHeartbeat(registry, operation);
      return changed(
        evidence,
        (each) => ok('registry', 'lookup')(each) && isAfterHeartbeat(each),
        () => ({ output: [] }),
      );
    },
  },
  {
    tells: 'a key that was gone before its lease',
    check: 'keys lived as long as their leases',
    lie: (evidence) => changed(evidence, ok('lease', 'look'), () => ({ output: 'gone' })),
  },
  {
    tells: 'a holder that wrote over what another one had written',
    check: 'no write under a lock was lost',
    lie: (evidence) => withoutKey(evidence, 'lock/'),
  },
  {
    tells: 'a message that is lost',
    check: 'the work of each message was done once',
    lie: (evidence) => withoutKey(evidence, 'done/'),
  },
  {
    tells: 'a job that is lost',
    check: 'each job was done once, and each time of a schedule',
    lie: (evidence) => withoutKey(evidence, 'job/'),
  },
  {
    tells: 'a user who did something without a right',
    check: 'users did what their rights allowed, and no more',
    lie: (evidence) => changed(evidence, ok('rights', 'try-forbidden'), () => ({ output: 'done' })),
  },
  {
    tells: 'an order that is gone',
    check: 'the shop lost no piece and no order',
    lie: (evidence) => {
      const acknowledged = evidence.operations.find(ok('shop', 'create-order'));
      if (acknowledged === undefined) return undefined;
      const orders = evidence.final.orders.filter(({ orderId }) => orderId !== acknowledged.output);
      return finalWith(evidence, { orders });
    },
  },
  {
    tells: 'a read that saw half of a transfer',
    check: 'transfers took effect as a whole, once or not at all',
    lie: (evidence) =>
      changed(evidence, ok('transfer', 'balances'), () => ({ output: { sum: 5, moves: Infinity } })),
  },
  {
    tells: 'a page with a document that nobody inserted',
    check: 'transactions on documents are serializable, without phantoms',
    lie: (evidence) => changed(evidence, ok('documents', 'teams'), () => ({ output: [['phantom'], []] })),
  },
];

/**
 * Whether the client's call before this lookup was an acknowledged heartbeat, at most a second ago, of an
 * instance that stays registered.
 */
function followsHeartbeat(registry: readonly Operation[], lookup: Operation): boolean {
  const before = registry.findLast(
    ({ client, returnNs }) => client === lookup.client && returnNs < lookup.callNs,
  );
  if (before?.op !== 'heartbeat' || before.output !== true) return false;
  if (lookup.returnNs - before.callNs > 1e9) return false;
  return !registry.some(({ op, key }) => op === 'deregister' && key === before.key);
}
