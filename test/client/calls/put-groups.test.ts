/** The fast path for concurrent puts is compared with the general path, under each condition that decides between them. */

import { expect, test } from 'vitest';
import { BATCH_BYTES_MAX } from '../../../src/client/calls/batches.ts';
import type { GroupConditions } from '../../../src/client/calls/put-groups.ts';
import { servedCallers } from '../../../src/client/calls/served-caller.ts';
import type { Subscriber } from '../../../src/client/watch.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { ManualCalls } from './manual-calls.ts';

/** Each member of the client that `PutGroups` can read. A further one is a type error until `CONDITIONS` has it. */
type Member = {
  [Part in keyof GroupConditions]: `${Part}.${keyof GroupConditions[Part] & string}`;
}[keyof GroupConditions];
/** Establishes a condition. May return the function that ends it. */
type Condition = (manual: ManualCalls, clock: StoppedClock) => unknown;

const BATCH_MAX = 4;
const SETTINGS = { timeoutMs: 10_000, inFlightMax: 8, queueMax: 6 };
const WATCH = {} as Subscriber;

const load = ({ calls }: ManualCalls, inFlightMax: number, batchMax: number): void =>
  calls.onLoad({ kind: 'load', inFlightMax, batchMax });

/** `Calls` checks the entry `calls` itself. */
const CONDITIONS: Record<Member | 'calls', Record<string, Condition>> = {
  'connection.leader': {
    'a lost leader': (manual) => {
      manual.switchTo('follower');
      return () => manual.switchTo('leader');
    },
    'a full socket': ({ link }) => {
      link.writable = false;
      return () => (link.writable = true);
    },
  },
  'states.waiting': {
    'a write that waits for its batch': (manual) =>
      manual.submit('other', 'session-command', 'kv', { kind: 'delete', key: 'other' }),
    'a get that waits for its batch': (manual) => manual.get('other'),
  },
  'states.inFlight': {
    'few free slots': (manual) => {
      for (const name of 'uvwxyz') manual.submit(name, 'admin-query', '', { kind: 'member-list' });
    },
  },
  'admission.inFlightMax': { 'a small window': (manual) => load(manual, 3, BATCH_MAX) },
  'batches.fitsPuts': { 'no batches': (manual) => load(manual, 8, 1) },
  'sessions.current': {
    'an expired session': (manual) => {
      manual.submit('other', 'session-command', 'custom', { kind: 'other' });
      manual.pending.reverse();
      manual.refuse('SESSION_EXPIRED');
    },
    'a session without capacity': (manual) => {
      manual.submit('stuck', 'session-command', 'custom', { kind: 'stuck' });
      const stuck = manual.pending.splice(0);
      for (let count = 1; count < SETTINGS.inFlightMax; count++) {
        manual.submit('other', 'session-command', 'custom', { kind: 'other' });
        if (manual.pending.length > 0) manual.respond();
      }
      return () => manual.pending.unshift(...stuck);
    },
  },
  calls: {
    nothing: () => undefined,
    'a watch that has not started': ({ barrier }) => {
      barrier.addWatch(WATCH);
      return () => barrier.delete(WATCH);
    },
    'half of the timeout': (_, clock) => clock.advance(SETTINGS.timeoutMs / 2),
    'the whole timeout': (_, clock) => clock.advance(SETTINGS.timeoutMs),
    'a restored store': (manual) => (manual.revision = 0),
    'a close': ({ calls }) => void calls.close(),
  },
};

/** Makes puts before and after a condition arises. Returns all that a node or a caller can observe, except for the batches' sizes. */
async function observe(path: 'put' | 'groupPut', condition: Condition, before: number, after: number) {
  using clock = StoppedClock.ofClients();
  const manual = await ManualCalls.withSession(SETTINGS, BATCH_MAX);
  const state = async () => ({
    outcomes: await manual.turn(),
    sent: manual.sent.join(', '),
    size: manual.calls.size,
    seen: manual.seen.latest,
  });
  for (let at = 0; at < before; at++) manual[path](`before${at}`);
  const end = condition(manual, clock);
  for (let at = 0; at < after; at++) manual[path](`after${at}`);
  const during = await state();
  if (typeof end === 'function') end();
  manual.calls.pump();
  await manual.respondToAll();
  const results = Array.from(manual.outcomes, ([name, each]) => [
    name,
    'code' in each ? each.message : each.result,
  ]);
  return { during, later: await state(), results: Object.fromEntries(results) };
}

test.for(Object.values(CONDITIONS).flatMap((conditions) => Object.entries(conditions)))(
  'with %s, grouped puts have the requests and outcomes of single calls',
  async ([, condition]) => {
    for (const before of [0, 1, 2])
      for (const after of [0, 2, 16]) {
        const general = await observe('put', condition, before, after);
        const grouped = await observe('groupPut', condition, before, after);
        expect({ before, after, ...grouped }).toEqual({ before, after, ...general });
      }
  },
);

test('a group counts as pending, and is sent as soon as it fills a batch or the window', async () => {
  const manual = await ManualCalls.withSession({ inFlightMax: 5 }, 3);
  const steps = Array.from('abcdef', (key) => [manual.groupPut(key), manual.calls.size, manual.sent.length]);
  expect(steps).toEqual([
    [true, 1, 0],
    [true, 2, 0],
    [true, 3, 1],
    [true, 4, 1],
    [true, 5, 2],
    [false, 6, 2],
  ]);
  expect(manual.sent).toEqual(['put a, put b, put c', 'put d, put e']);
});

test.for(['put', 'groupPut'] as const)(
  'the put that reaches the limit in bytes ends the batch of %s',
  async (path) => {
    const manual = await ManualCalls.withSession({ inFlightMax: 200, queueMax: 200 }, 200);
    const value = 'x'.repeat(4_000);
    for (let at = 100; at < 200; at++)
      if (path === 'put') manual.put(String(at), {}, value);
      else manual.groupPut(String(at), value);
    await manual.turn();
    const count = Math.ceil(BATCH_BYTES_MAX / (value.length + 8));
    expect(manual.sent.map((batch) => batch.split(', ').length)).toEqual([count, 100 - count]);
  },
);

test('a lone put is no batch, and the puts that a server makes for a caller keep its name', async () => {
  const manual = await ManualCalls.withSession({}, BATCH_MAX);
  manual.groupPut('a');
  await manual.respondToAll();
  servedCallers.run('shop', () => Array.from('bc', (key) => manual.groupPut(key)));
  await manual.turn();
  expect(manual.sent).toEqual(['put a', 'put b, put c for shop']);
});

test.for<readonly [string, unknown]>([
  ['a refusal', [11, 1, 1, { kind: 'refused', code: 'DENIED', message: 'no' }]],
  [
    'as many outcomes as two puts have numbers',
    [11, 1, 1, ...Array.from({ length: 3 }, () => ({ kind: 'refused', code: 'DENIED', message: 'no' }))],
  ],
  ['no list', 'result'],
  ['the revision that the client has seen', [11, 1, 1, 12, 1, 1]],
  ['an earlier revision', [10, 1, 1, 11, 1, 1]],
])('a reply with %s gives grouped puts the outcomes of single calls', async ([, result]) => {
  const outcomes = [];
  for (const path of ['put', 'groupPut'] as const) {
    const manual = await ManualCalls.withSession({}, 2);
    for (const key of 'ab') manual[path](key);
    manual.respond(result);
    outcomes.push([await manual.turn(), manual.calls.size]);
  }
  expect(outcomes[1]).toEqual(outcomes[0]);
});
