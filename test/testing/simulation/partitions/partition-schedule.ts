/** Schedules of faults and calls for a simulated cluster. They are plain data, so fast-check can shrink them. */

import fc from 'fast-check';
import type { SimulatedCall } from '../../../../src/testing/simulation/calls.ts';
import type { MemberAction } from '../../../../src/testing/simulation/faults/actions.ts';
import { reads, writes } from './partition-calls.ts';
import { SLOW_PARTS, type SlowPart } from './slow-node.ts';

export interface Schedule {
  /** Decides latencies, election timeouts, and the nodes of transfers and membership changes. */
  readonly seed: number;
  readonly links: 'local' | 'distant' | 'distant and slow';
  /** The longest time of a sync. */
  readonly syncMs: number;
  /** Time for which a leader renews its lease after a lease read. */
  readonly leaseIdleMs: number;
  readonly steps: readonly Step[];
}

export interface Step {
  /** Time in ms since the previous step, or a moment to wait for. */
  readonly after: number | Moment;
  readonly act: Fault | Calls;
}

export type Moment =
  | 'a candidate'
  | 'a new leader'
  | 'a transfer'
  | 'a request to take over'
  | 'an uncommitted configuration'
  | 'a joint configuration';

/** A node, as an offset among the nodes. 0 is the leader, or the node of the step's moment, such as a transfer's target. */
type Offset = number;

/** Affects the links between some nodes and the others. A partial fault spares one of the others. */
export interface LinkFault {
  readonly kind: 'cut' | 'refuse' | 'reset' | 'delay';
  readonly nodes: readonly Offset[];
  readonly shape: 'both ways' | 'outgoing' | 'incoming' | 'partial';
  readonly lastsMs: number;
}

/** Restarts or pauses some nodes, or slows down a part of them. */
export interface NodeFault {
  readonly kind: 'restart' | 'pause' | SlowPart;
  readonly nodes: readonly Offset[];
  readonly lastsMs: number;
}

export type Fault = LinkFault | NodeFault | MemberAction;

/** A call that is repeated while later steps run. A write has a client, which retries it. A read goes to one node. */
export interface Calls {
  readonly kind: 'calls';
  readonly call: SimulatedCall;
  /** The client of a write, or the `Offset` of a read. */
  readonly at: number;
  readonly times: number;
  readonly everyMs: number;
}

const TRANSFER: MemberAction = {
  kind: 'membership',
  change: 'transfer',
  count: 1,
  transition: 'auto',
  when: 'now',
};

const memberChanges: fc.Arbitrary<MemberAction> = fc.record({
  kind: fc.constant('membership'),
  change: fc.constantFrom('demote', 'add', 'promote', 'replace', 'replace', 'remove', 'remove-leader'),
  count: fc.integer({ min: 1, max: 2 }),
  transition: fc.constantFrom('auto', 'joint', 'explicit'),
  when: fc.constantFrom('now', 'now', 'twice'),
});

/** A schedule has rounds. Each starts some calls and a fault, and may add faults at the moments that this one leads to. */
export function schedules(size: number): fc.Arbitrary<Schedule> {
  const fault = faults(size);
  const next = fc.oneof({ arbitrary: fault, weight: 5 }, fc.constant(TRANSFER), memberChanges);
  const chain = (
    first: fc.Arbitrary<Fault>,
    ...moments: (Moment | number)[]
  ): fc.Arbitrary<readonly Step[]> =>
    fc
      .tuple(
        fc.record({ after: timeMs(0, 600), act: first }),
        fc.array(fc.record({ after: fc.constantFrom(...moments), act: next }), { maxLength: 3 }),
      )
      .map(([step, later]) => [step, ...later]);
  const round = fc.tuple(
    fc.record({ after: timeMs(0, 2500), act: calls(size) }),
    fc.array(fc.record({ after: fc.constant(0), act: calls(size) }), { maxLength: 4 }),
    fc.oneof(
      { arbitrary: chain(fault, 0, 300, 'a candidate', 'a new leader'), weight: 2 },
      chain(fc.constant(TRANSFER), 'a transfer', 'a request to take over', 'a new leader'),
      chain(memberChanges, 0, 'an uncommitted configuration', 'a joint configuration'),
    ),
  );
  return fc.record({
    seed: fc.nat(),
    steps: fc.array(round, { minLength: 1, maxLength: 6 }).map((rounds) => rounds.flat(2)),
    links: fc.constantFrom('local', 'local', 'distant', 'distant', 'distant and slow'),
    syncMs: fc.constantFrom(5, 40),
    leaseIdleMs: fc.constantFrom(60_000, 100),
  });
}

function faults(size: number): fc.Arbitrary<Fault> {
  const some = (maxLength: number): fc.Arbitrary<readonly Offset[]> =>
    fc.oneof(fc.constant([0]), fc.uniqueArray(fc.nat(size - 1), { minLength: 1, maxLength }));
  const ofLinks: fc.Arbitrary<LinkFault> = fc.record({
    kind: fc.constantFrom('cut', 'cut', 'refuse', 'refuse', 'reset', 'delay', 'delay'),
    nodes: some(Math.floor(size / 2)),
    shape: fc.constantFrom('both ways', 'both ways', 'outgoing', 'incoming', 'partial'),
    lastsMs: timeMs(50, 2500),
  });
  const ofNodes: fc.Arbitrary<NodeFault> = fc.record({
    kind: fc.constantFrom('restart', 'restart', 'pause'),
    nodes: some(size),
    lastsMs: fc.constantFrom(10, 50, 300, 1500),
  });
  const slow: fc.Arbitrary<NodeFault> = fc.record({
    kind: fc.constantFrom(...SLOW_PARTS),
    nodes: some(1),
    lastsMs: timeMs(1000, 4000),
  });
  return fc.oneof({ arbitrary: ofLinks, weight: 6 }, { arbitrary: ofNodes, weight: 3 }, slow);
}

function calls(size: number): fc.Arbitrary<Calls> {
  return fc.record({
    kind: fc.constant('calls'),
    call: fc.oneof(writes, reads),
    at: fc.nat(size - 1),
    times: fc.constantFrom(1, 3, 10, 20),
    everyMs: fc.constantFrom(100, 20, 300),
  });
}

/** Round times are easier to read. */
function timeMs(min: number, max: number): fc.Arbitrary<number> {
  return fc.integer({ min: min / 50, max: max / 50 }).map((steps) => steps * 50);
}
