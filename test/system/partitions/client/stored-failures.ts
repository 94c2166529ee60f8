import type { Cut } from '../../../support/virtual/inject-fault.ts';
import type { Plan, Step } from './plan.ts';

const CUT_OFF: Cut = { kind: 'cut', sides: 'client | cluster', node: 0, how: 'drop', direction: 'both' };
const WATCH = { kind: 'watch', start: 'next change', thenPuts: true, readerDelayMs: 0 } as const;

/** Shrunk plans that once failed. They are stored as data, since any change of a generator changes every seed's plan. */
export const STORED_FAILURES: Readonly<Record<string, Plan>> = {
  'a watch whose start was lost misses its own put': planOf(
    { afterMs: 0, app: 0, act: { ...CUT_OFF, direction: 'in', forMs: 4_000 } },
    { afterMs: 0, app: 0, act: WATCH },
  ),
  'a watch at a new leader delivers an earlier put': planOf(
    { afterMs: 500, app: 0, act: { kind: 'put', key: 0 } },
    { afterMs: 7, app: 0, act: { kind: 'restart-node', node: 0, how: 'kill', forMs: 2_000 } },
    { afterMs: 1, app: 0, act: WATCH },
  ),
  'a view that starts during an outage misses an instance': {
    ...planOf(
      { afterMs: 3_000, app: 0, act: { kind: 'put', key: 0 } },
      { afterMs: 50, app: 0, act: { kind: 'restart-cluster', how: 'kill', forMs: 1_000 } },
      { afterMs: 900, app: 0, act: { kind: 'view', scope: 'one service' } },
      { afterMs: 0, app: 1, act: { kind: 'register', ttlMs: 10_000, holdMs: 0, next: 'stay' } },
    ),
    seed: 2,
  },
  'a lease that has waited through an outage arrives lost': planOf(
    { afterMs: 0, app: 0, act: { ...CUT_OFF, how: 'reset', forMs: 2_000 } },
    { afterMs: 0, app: 0, act: { kind: 'lock', method: 'tryLock', ttlMs: 2_000, holdMs: 10 } },
    { afterMs: 0, app: 0, act: { kind: 'lease', ttlMs: 2_000 } },
  ),
  'the renewal timer outlives its client': planOf({
    afterMs: 0,
    app: 0,
    act: { kind: 'lease', ttlMs: 10_000 },
  }),
  'a report that registers again exceeds its deadline': {
    ...planOf(
      {
        afterMs: 5_000,
        app: 2,
        act: { kind: 'register', ttlMs: 2_000, holdMs: 500, next: 'drain', timeoutMs: 5_000 },
      },
      { afterMs: 4, app: 2, act: { ...CUT_OFF, direction: 'in', forMs: 3_000 } },
      { afterMs: 1, app: 2, act: { kind: 'transact', key: 2, timeoutMs: 5_000 } },
      {
        afterMs: 2_000,
        app: 0,
        act: { ...CUT_OFF, sides: 'node | peers', how: 'delay', direction: 'out', forMs: 4_000 },
      },
      { afterMs: 2_230, app: 2, act: { ...CUT_OFF, how: 'reset', direction: 'in', forMs: 4_000 } },
    ),
    seed: 1_324_621_734,
    nodes: 5,
    latencyMs: 0.2,
    apps: [{}, {}, {}],
  },
};

function planOf(...steps: readonly Step[]): Plan {
  return { seed: 0, nodes: 3, latencyMs: 1, hasShortLog: false, apps: [{}, {}], steps };
}
