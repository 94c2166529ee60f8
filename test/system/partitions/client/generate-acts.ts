/** Generators of single actions, operations and faults. A repeated value is that much more likely. */

import * as fc from 'fast-check';
import type { ReadOptions } from '../../../../src/client/options.ts';
import type { Cut, Fault, Sides } from '../../../support/virtual/inject-fault.ts';
import type { Action, ActionKind, Deadline, Operation, TimedFault } from './plan.ts';
import { TTL_MS_MAX } from './time-bounds.ts';
import { KEYS } from './workloads/keys.ts';

type Generators<Fields> = { readonly [Name in keyof Fields]: fc.Arbitrary<Fields[Name]> };

const oneOf = fc.constantFrom;

const FRESH_READS: readonly ReadOptions[] = [
  {},
  { consistency: 'lease' },
  { from: 'any' },
  { from: 'nearest' },
];
const STALE_READ: ReadOptions = { consistency: 'stale', maxStaleMs: 500, from: 'any' };

const key = fc.nat(KEYS - 1);
const ttlMs = oneOf(2_000, 2_000, 2_000, 4_000, TTL_MS_MAX);
const holdMs = oneOf(10, 500, 1_500, 15_000);
const node = oneOf(0, 0, 0, 1, 2);
const shutdown = oneOf('kill', 'kill', 'stop', 'power cut');
const deadlines = oneOf<Deadline>(
  {},
  {},
  { timeoutMs: 100 },
  { timeoutMs: 1_000 },
  { timeoutMs: 3_000 },
  { timeoutMs: 5_000 },
  { timeoutMs: 20_000 },
  { timeoutMs: 1_000, bySignal: true },
);

const PARAMETERS: { [Kind in ActionKind]: Generators<Omit<Action<Kind>, 'kind'>> } = {
  put: { key },
  delete: { key },
  txn: { key },
  transact: { key },
  increment: {},
  read: { key, options: oneOf(...FRESH_READS, STALE_READ) },
  burst: { calls: oneOf(3, 3, 8, 8, 20, 100), gapMs: oneOf(0, 0, 1, 200) },
  abort: {
    calls: oneOf(5, 20),
    afterMs: oneOf(0, 0, 3, 300),
    signals: oneOf('one', 'one each', 'one, shared with a watch'),
  },
  watch: {
    start: oneOf('next change', 'next change', 'revision', 'state'),
    thenPuts: oneOf(true, true, false),
    readerDelayMs: oneOf(0, 0, 100),
  },
  'watch-then-read': { options: oneOf(...FRESH_READS) },
  mirror: {},
  lease: { ttlMs },
  lock: { method: oneOf('lock', 'run', 'lead', 'tryLock'), ttlMs, holdMs },
  observe: {},
  register: { ttlMs, holdMs, next: oneOf('stay', 'drain', 'drain', 'drain and pass', 'close') },
  view: { scope: oneOf('one service', 'all services') },
  order: {},
  job: { holdMs },
};

export function actions(kinds: readonly ActionKind[]): fc.Arbitrary<Action> {
  return oneOf(...kinds).chain((kind) =>
    fc
      .tuple(fc.record<object>(PARAMETERS[kind]), deadlines)
      .map(([parameters, deadline]) => ({ kind, ...parameters, ...deadline }) as Action),
  );
}

export const operations: fc.Arbitrary<Operation> = fc.record({
  kind: oneOf('transfer', 'demote', 'replace'),
  node,
});

function cuts(...sides: readonly Sides[]): fc.Arbitrary<Cut> {
  return fc.record({
    kind: oneOf('cut'),
    sides: oneOf(...sides),
    node,
    how: oneOf('drop', 'drop', 'drop', 'reset', 'forget', 'delay'),
    direction: oneOf('both', 'in', 'in', 'out'),
  });
}

/** Faults that separate one application from a working cluster. */
export const clientFaults: fc.Arbitrary<Fault> = fc.oneof(
  { weight: 5, arbitrary: cuts('client | cluster') },
  fc.record({ kind: oneOf('pause-client') }),
);

/** An application's requests still arrive, but no response does. */
export const lostResponses: fc.Arbitrary<Fault> = cuts('client | cluster').map((cut) => ({
  ...cut,
  how: 'drop',
  direction: 'in',
}));

export const resets: fc.Arbitrary<Fault> = cuts('client | cluster').map((cut) => ({ ...cut, how: 'reset' }));

export const restarts: fc.Arbitrary<Fault> = fc.oneof(
  fc.record({ kind: oneOf('restart-node'), node, how: shutdown }),
  fc.record({ kind: oneOf('restart-cluster'), how: shutdown }),
);

export const nodeFaults: fc.Arbitrary<Fault> = fc.oneof(
  cuts('node | peers'),
  cuts('client | node', 'node | peer', 'node | all'),
  cuts('two nodes | peers', 'client and node | peers'),
  fc.record({ kind: oneOf('pause-node', 'slow-disk'), node }),
  restarts,
);

/** Faults that a cluster and its clients must tolerate for good. */
export const minorityFaults: fc.Arbitrary<Fault> = fc.oneof(
  {
    weight: 4,
    arbitrary: cuts('client | node', 'node | peer', 'node | peers', 'node | all').filter(
      ({ how }) => how !== 'delay',
    ),
  },
  fc.record({ kind: oneOf('pause-node'), node }),
);

export function timed(
  faults: fc.Arbitrary<Fault>,
  ...durationsMs: readonly number[]
): fc.Arbitrary<TimedFault> {
  return fc.tuple(faults, oneOf(...durationsMs)).map(([fault, forMs]) => ({ ...fault, forMs }));
}
