/** Schedules of faults and calls for a simulated cluster. They are plain data, so fast-check can shrink them. */

import * as fc from 'fast-check';
import type { SimulatedCall } from '../../../../src/testing/simulation/calls.ts';
import type { MemberAction } from '../../../../src/testing/simulation/faults/actions.ts';
import { reads, readsAt, writes } from './partition-calls.ts';
import { SLOW_PARTS, type SlowPart } from './slow-node.ts';

export interface Schedule {
  /** Decides latencies, election timeouts, and the nodes of transfers and membership changes. */
  readonly seed: number;
  readonly links: 'local' | 'unreliable' | 'distant' | 'distant and slow';
  /** The longest time of a sync. */
  readonly syncMs: number;
  /** Time for which a leader renews its lease after a lease read. */
  readonly leaseIdleMs: number;
  /** The drift that leases must tolerate, and by which a slow clock drifts. */
  readonly clockDriftMax: number;
  /** With a short log, a node that was cut off receives a snapshot. With a long one, its entries are overwritten. */
  readonly logEntriesMax: number;
  readonly steps: readonly Step[];
}

export interface Step {
  /** Time in ms since the previous step, or a moment to wait for. */
  readonly after: number | Moment;
  readonly act: Fault | Calls;
  /** Whether offsets name the same nodes as in the previous step, even if the leader has changed since. */
  readonly keepsNodes?: boolean;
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
  /** The other ends of the links; by default all other nodes. */
  readonly peers?: readonly Offset[];
  readonly shape: 'both ways' | 'outgoing' | 'incoming' | 'partial' | 'to the leader';
  readonly lastsMs: number;
}

/** Restarts or pauses some nodes, or slows down their clocks or another part of them. */
export interface NodeFault {
  readonly kind: 'restart' | 'pause' | 'drift' | SlowPart;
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

/** Long enough to outlast the steps of a combined round, and a lease after them. */
const ROUND_MS = 1500;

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

export function schedules(size: number): fc.Arbitrary<Schedule> {
  const node = fc.oneof({ arbitrary: fc.constant(0), weight: 2 }, fc.nat(size - 1));
  const round = fc.oneof(
    { arbitrary: chainedRounds(size), weight: 5 },
    { arbitrary: node.chain((offset) => combinedRounds(size, offset)), weight: 4 },
    { arbitrary: transferRounds(), weight: 2 },
  );
  return fc.record({
    seed: fc.nat(),
    steps: fc.array(round, { minLength: 1, maxLength: 6 }).map((rounds) => rounds.flat()),
    links: fc.constantFrom(
      'local',
      'local',
      'unreliable',
      'unreliable',
      'distant',
      'distant',
      'distant and slow',
    ),
    syncMs: fc.constantFrom(5, 40),
    leaseIdleMs: fc.constantFrom(60_000, 100),
    clockDriftMax: fc.constantFrom(0.1, 0.3),
    logEntriesMax: fc.constantFrom(10, 1000),
  });
}

/** A round starts some calls and a fault, and may add faults at the moments that this one leads to. */
function chainedRounds(size: number): fc.Arbitrary<readonly Step[]> {
  const fault = fc.oneof(
    { arbitrary: linkFaults(someNodes(size, Math.floor(size / 2))), weight: 6 },
    { arbitrary: processFaults(someNodes(size, size), fc.constantFrom(10, 50, 300, 1500)), weight: 3 },
    slowParts(someNodes(size, 1)),
  );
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
  const anyCalls = calls(fc.oneof(writes, reads), fc.nat(size - 1));
  return fc
    .tuple(
      fc.record({ after: timeMs(0, 2500), act: anyCalls }),
      fc.array(fc.record({ after: fc.constant(0), act: anyCalls }), { maxLength: 4 }),
      fc.oneof(
        { arbitrary: chain(fault, 0, 300, 'a candidate', 'a new leader'), weight: 2 },
        chain(fc.constant(TRANSFER), 'a transfer', 'a request to take over', 'a new leader'),
        chain(memberChanges, 0, 'an uncommitted configuration', 'a joint configuration'),
      ),
    )
    .map((steps) => steps.flat());
}

/**
 * A round concerns one node. While it serves calls, its links fail together with its process or those of its peers.
 * Before that, its clock may drift, and it may lose all but a bare quorum. Independent choices would rarely combine these.
 */
function combinedRounds(size: number, node: Offset): fc.Arbitrary<readonly Step[]> {
  const itself = fc.constant([node]);
  const peers = Array.from({ length: size - 1 }, (_, at) => (node + 1 + at) % size);
  const [quorum, minority] = [peers.slice(0, size >> 1), peers.slice(size >> 1)];
  const drift = fc
    .constantFrom([node], [node], peers)
    .map((nodes): NodeFault => ({ kind: 'drift', nodes, lastsMs: ROUND_MS }));
  const loss = (of: readonly Offset[], lastsMs: fc.Arbitrary<number>): fc.Arbitrary<LinkFault> =>
    fc.record({
      kind: fc.constantFrom('cut', 'refuse', 'delay'),
      nodes: itself,
      peers: fc.constant(of),
      shape: fc.constantFrom('both ways', 'both ways', 'both ways', 'outgoing', 'incoming'),
      lastsMs,
    });
  const [now, soon] = [fc.constant(0), fc.constantFrom(0, 20, 60)];
  return fc
    .tuple(
      steadyReads(node),
      following(40, now, drift),
      following(70, now, loss(minority, fc.constant(ROUND_MS))),
      following(100, timeMs(250, 550), loss(peers, timeMs(600, 1500))),
      following(40, now, memberChanges),
      following(50, now, calls(writes, fc.constant(node))),
      following(75, soon, processFaults(fc.constant(quorum), fc.constantFrom(10, 50))),
      following(50, soon, processFaults(itself, fc.constantFrom(10, 300, 1000))),
    )
    .map((steps) => steps.flat());
}

/** The leader hands over while it serves calls. Meanwhile the links of its successor fail, and its process may too. */
function transferRounds(): fc.Arbitrary<readonly Step[]> {
  const successor = fc.constant([0]);
  const loss = fc.record<LinkFault>({
    kind: fc.constantFrom('cut', 'refuse', 'delay', 'delay'),
    nodes: successor,
    shape: fc.constantFrom('to the leader', 'to the leader', 'both ways', 'incoming'),
    lastsMs: timeMs(800, 1800),
  });
  return fc
    .tuple(
      steadyReads(0),
      following(100, timeMs(0, 300), fc.constant(TRANSFER)),
      fc.record<Step>({ after: fc.constant('a request to take over'), act: loss }),
      following(50, timeMs(0, 500), processFaults(successor, fc.constantFrom(10, 300))),
    )
    .map((steps) => steps.flat());
}

/** Lets earlier faults subside, and then starts reads at a node that go on during the round. */
function steadyReads(at: Offset): fc.Arbitrary<readonly Step[]> {
  const repeated = (consistency: 'linearizable' | 'lease'): fc.Arbitrary<Calls> =>
    readsAt({ consistency }).map((call) => ({ kind: 'calls', call, at, times: 16, everyMs: 70 }));
  return fc
    .tuple(
      fc.record({ after: timeMs(800, 2000), act: repeated('linearizable') }),
      following(85, fc.constant(0), repeated('lease')),
    )
    .map((steps) => steps.flat());
}

/** A step that `percent` of the rounds have, and that names the same nodes as the step before. */
function following(
  percent: number,
  after: fc.Arbitrary<number>,
  act: fc.Arbitrary<Step['act']>,
): fc.Arbitrary<readonly Step[]> {
  return fc.oneof(
    { arbitrary: fc.tuple(fc.record({ after, act, keepsNodes: fc.constant(true) })), weight: percent },
    { arbitrary: fc.constant([]), weight: 100 - percent },
  );
}

function someNodes(size: number, maxLength: number): fc.Arbitrary<readonly Offset[]> {
  return fc.oneof(fc.constant([0]), fc.uniqueArray(fc.nat(size - 1), { minLength: 1, maxLength }));
}

function linkFaults(nodes: fc.Arbitrary<readonly Offset[]>): fc.Arbitrary<LinkFault> {
  return fc.record({
    kind: fc.constantFrom('cut', 'cut', 'refuse', 'refuse', 'reset', 'delay', 'delay'),
    nodes,
    shape: fc.constantFrom('both ways', 'both ways', 'outgoing', 'incoming', 'partial'),
    lastsMs: timeMs(50, 2500),
  });
}

function processFaults(
  nodes: fc.Arbitrary<readonly Offset[]>,
  lastsMs: fc.Arbitrary<number>,
): fc.Arbitrary<NodeFault> {
  return fc.record({ kind: fc.constantFrom('restart', 'restart', 'pause'), nodes, lastsMs });
}

function slowParts(nodes: fc.Arbitrary<readonly Offset[]>): fc.Arbitrary<NodeFault> {
  return fc.record({ kind: fc.constantFrom(...SLOW_PARTS), nodes, lastsMs: timeMs(1000, 4000) });
}

function calls(call: fc.Arbitrary<SimulatedCall>, at: fc.Arbitrary<number>): fc.Arbitrary<Calls> {
  return fc.record({
    kind: fc.constant('calls'),
    call,
    at,
    times: fc.constantFrom(1, 3, 10, 20),
    everyMs: fc.constantFrom(100, 20, 300),
  });
}

/** Round times are easier to read. */
function timeMs(min: number, max: number): fc.Arbitrary<number> {
  return fc.integer({ min: min / 50, max: max / 50 }).map((steps) => steps * 50);
}
