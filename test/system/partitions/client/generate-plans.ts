/** A plan consists of rounds, each of which combines a fault with related actions. Independent steps would rarely meet. */

import * as fc from 'fast-check';
import {
  actions,
  clientFaults,
  lostResponses,
  minorityFaults,
  nodeFaults,
  operations,
  resets,
  restarts,
  timed,
} from './generate-acts.ts';
import type { Action, ActionKind, AppSettings, Plan, Step } from './plan.ts';
import { TTL_MS_MAX } from './time-bounds.ts';
import { TOPOLOGIES } from './topology.ts';

type Steps = fc.Arbitrary<readonly Step[]>;

/** The applications of a round, and what they do. */
interface Cast {
  /** The application that the round's fault is aimed at. */
  readonly app: number;
  readonly other: number;
  readonly own: fc.Arbitrary<Action>;
  readonly others: fc.Arbitrary<Action>;
}

const oneOf = fc.constantFrom;

const APPS = 3;
/** Longer than the TTL of a client's session. */
const SESSION_OUTAGE_MS = 65_000;

/** What one application does, and what others do that affects it. */
const THEMES: readonly Readonly<Record<'own' | 'others', readonly ActionKind[]>>[] = [
  {
    own: ['put', 'burst', 'burst', 'abort', 'increment', 'txn', 'transact', 'read'],
    others: ['put', 'transact', 'read'],
  },
  {
    own: ['watch', 'watch', 'watch-then-read', 'mirror', 'mirror'],
    others: ['put', 'delete', 'txn', 'burst'],
  },
  { own: ['lock', 'lock', 'lease'], others: ['lock', 'lock', 'lock', 'observe'] },
  { own: ['register', 'register', 'view', 'lease'], others: ['register', 'view'] },
  { own: ['order', 'order', 'job'], others: ['order', 'job'] },
];

const APP_SETTINGS: readonly AppSettings[] = [
  {},
  {},
  { hasOneEndpoint: true },
  { inFlightMax: 2, watchBufferMax: 2 },
  { failFastAfterMs: 1_000 },
];

/** The short delays open the standby connections before most faults. */
const STANDBY_SETTINGS: readonly AppSettings[] = [
  { standby: false },
  { standby: true, standbyDelayMs: 20 },
  { standbyDelayMs: 200 },
];

const appSettings: fc.Arbitrary<AppSettings> = fc
  .tuple(
    fc.oneof({ weight: 2, arbitrary: oneOf(...APP_SETTINGS) }, fc.record({ topology: oneOf(...TOPOLOGIES) })),
    oneOf(...STANDBY_SETTINGS),
  )
  .map(([settings, standby]) => ({ ...settings, ...standby }));

const casts: fc.Arbitrary<Cast> = fc
  .tuple(fc.nat(APPS - 1), oneOf(...THEMES), oneOf(...THEMES))
  .map(([app, ...themes]) => ({
    app,
    other: (app + 1) % APPS,
    own: actions(themes.flatMap(({ own }) => own)),
    others: actions(themes.flatMap(({ others }) => others)),
  }));

/** A lock that changes hands during a fault, and whose lease outlasts that fault. */
const briefLock = oneOf<Action>({ kind: 'lock', method: 'lock', ttlMs: TTL_MS_MAX, holdMs: 500 });
const handovers: fc.Arbitrary<Cast> = casts.map((cast) => ({ ...cast, own: briefLock, others: briefLock }));

const rounds: Steps = casts.chain((cast) =>
  fc.oneof(
    { weight: 30, arbitrary: faultInFlight(cast) },
    { weight: 25, arbitrary: callsIntoFault(cast) },
    { weight: 20, arbitrary: startDuringOutage(cast) },
    { weight: 30, arbitrary: absence(cast) },
    { weight: 12, arbitrary: administration(cast) },
  ),
);

export function plans(nodes: number): fc.Arbitrary<Plan> {
  return fc.record({
    seed: fc.nat(),
    nodes: fc.constant(nodes),
    latencyMs: oneOf(0.2, 1, 1, 15),
    hasShortLog: fc.boolean(),
    apps: fc.array(appSettings, { minLength: APPS, maxLength: APPS }),
    // A later fault could end the long one early.
    steps: sequence(
      repeat(0, 1, handovers.chain(lostResponse)),
      repeat(1, 3, casts.chain(lostResponse)),
      repeat(2, 5, rounds),
      fc.oneof({ weight: 19, arbitrary: sequence() }, casts.chain(sessionExpiry)),
    ),
    lasting: fc.option(minorityFaults, { freq: 2, nil: undefined }),
  });
}

/** A fault hits while requests or their responses are in flight, and further calls follow at once. */
function faultInFlight({ app, other, own, others }: Cast): Steps {
  return sequence(
    step(other, others, [0, 500, 2_000]),
    repeat(2, 4, step(app, own, [0])),
    repeat(0, 1, step(app, oneOf({ kind: 'reload-proxies' }), [0, 2])),
    step(app, timed(fc.oneof(nodeFaults, clientFaults), 20, 500, 3_000), [0, 1, 2, 4, 7, 30]),
    repeat(1, 3, step(app, own, [0, 1, 300])),
  );
}

/** The response to one request of an action is lost or late, and more happens before its retry has completed. */
function lostResponse({ app, other, own, others }: Cast): Steps {
  const fault = fc.record({
    afterMs: fc.constant(300),
    atRequest: oneOf(1, 1, 2, 3, 4),
    app: fc.constant(app),
    act: timed(lostResponses, 700, 3_500, 3_500),
  });
  const secondEvent = fc.oneof(
    sequence(
      step(other, others, [50, 500]),
      repeat(0, 1, step(other, oneOf({ kind: 'compact' }), [100, 1_000])),
    ),
    step(app, fc.record({ kind: oneOf('refuse-retry'), retryAfterMs: oneOf(20, 3_000) }), [0]),
    step(app, timed(fc.oneof(nodeFaults, resets, resets), 20, 500), [50, 500]),
  );
  return sequence(
    step(other, others, [2_000]),
    step(app, own, [100]),
    repeat(0, 2, step(app, own, [0])),
    fc.tuple(fault),
    repeat(2, 4, secondEvent),
  );
}

/** Calls begin before their client has noticed a fault. */
function callsIntoFault({ app, other, own, others }: Cast): Steps {
  return sequence(
    step(app, timed(fc.oneof(nodeFaults, clientFaults, lostResponses), 1_500, 4_000, 4_000), [300, 2_000]),
    repeat(3, 6, step(app, own, [0, 0, 10])),
    repeat(1, 3, step(other, others, [0, 50, 1_000])),
  );
}

/** An application starts during an outage, and its first calls race with those that others have queued. */
function startDuringOutage({ app, other, own, others }: Cast): Steps {
  return sequence(
    step(
      app,
      timed(fc.oneof({ weight: 3, arbitrary: restarts }, clientFaults), 500, 1_500, 3_000),
      [10, 2_000],
    ),
    step(app, oneOf({ kind: 'restart-app' }), [0, 300]),
    repeat(2, 5, step(app, own, [0, 0, 100])),
    repeat(1, 4, step(other, others, [0, 0, 500])),
  );
}

/** An application is cut off while it holds or follows something. Others go on, and the history may be compacted. */
function absence({ app, other, own, others }: Cast): Steps {
  return sequence(
    step(other, others, [0, 2_000]),
    repeat(3, 6, step(app, own, [0, 10])),
    step(app, timed(clientFaults, 1_500, 4_000, 6_000), [200, 1_200]),
    repeat(2, 5, step(other, others, [0, 100, 500])),
    repeat(0, 1, step(other, oneOf({ kind: 'compact' }), [100, 1_000])),
  );
}

/** The leader or the members change between calls, perhaps during a fault. */
function administration({ app, own }: Cast): Steps {
  return sequence(
    step(app, own, [0, 2_000]),
    step(app, operations, [0, 2]),
    repeat(0, 1, step(app, timed(nodeFaults, 500, 3_000), [2, 10, 300])),
    repeat(2, 5, step(app, own, [0, 2, 10, 300])),
  );
}

/** Calls stay without a response until their session has expired. */
function sessionExpiry({ app, own }: Cast): Steps {
  return sequence(
    step(app, timed(lostResponses, SESSION_OUTAGE_MS), [2_000]),
    repeat(6, 10, step(app, own, [0])),
  );
}

function step(app: number, act: fc.Arbitrary<Step['act']>, delaysMs: readonly number[]): Steps {
  return fc.tuple(fc.record({ afterMs: oneOf(...delaysMs), app: fc.constant(app), act }));
}

function repeat(minLength: number, maxLength: number, steps: Steps): Steps {
  return fc.array(steps, { minLength, maxLength }).map((parts) => parts.flat());
}

function sequence(...steps: readonly Steps[]): Steps {
  return fc.tuple(...steps).map((parts) => parts.flat());
}
