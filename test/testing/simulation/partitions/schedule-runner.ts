import { isJoint } from '../../../../src/core/raft/configuration.ts';
import type { RaftInspection } from '../../../../src/core/raft/inspection.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import type { SimulatedCall } from '../../../../src/testing/simulation/calls.ts';
import { linksAcross, type NodeLink } from '../../../../src/testing/simulation/faults/links.ts';
import { sendProbe } from '../../../../src/testing/simulation/monitors/progress.ts';
import { toText } from '../../../../src/testing/simulation/violation.ts';
import type { World } from '../../../../src/testing/simulation/world.ts';
import { type CompleteCall, openShop } from './partition-calls.ts';
import type { Calls, LinkFault, Moment, NodeFault, Step } from './partition-schedule.ts';
import { slowDown } from './slow-node.ts';

export interface ScheduleObserver {
  /** Receives a line for each step, before it takes effect. */
  log(line: string): void;
  /** Counts a fault or a moment. */
  count(what: string): void;
}

/** For each moment, the node that it concerns, if this node's state shows that it has come. */
const MOMENTS: Readonly<Record<Moment, (raft: RaftInspection) => NodeId | false>> = {
  'a candidate': ({ id, role }) => role === 'candidate' && id,
  'a new leader': (raft) => raft.role === 'leader' && raft.termAt(raft.commitIndex) !== raft.term && raft.id,
  'a transfer': ({ transfer }) => transfer?.to ?? false,
  'a request to take over': ({ transfer }) => transfer?.isTimeoutNowSent === true && transfer.to,
  'an uncommitted configuration': ({ id, role, configurationIndex, commitIndex }) =>
    role === 'leader' && configurationIndex > commitIndex && id,
  'a joint configuration': ({ id, role, configuration }) => role === 'leader' && isJoint(configuration) && id,
};

const LINK_FAULT_NAMES = {
  cut: 'cuts',
  refuse: 'refused connections',
  reset: 'resets',
  delay: 'late messages',
};
/** A step whose moment has not come within this time runs anyway. */
const MOMENT_WAIT_MS = 1000;
/** Time from the last step until all faults end. */
const HEAL_AFTER_MS = 1200;
const SLOW_BY_MS = 250;
const PROBE_EVERY_MS = 100;
const PROBES_MAX = 300;
const READER = { user: 'reader', address: 'simulated' };

/** Runs the steps of a schedule on a simulated cluster. */
export class ScheduleRunner {
  readonly #world: World;
  readonly #observer: ScheduleObserver;
  readonly #complete: CompleteCall;
  readonly #delays = new Set<{ readonly links: readonly NodeLink[]; readonly byMs: number }>();
  /** The node with offset 0 in the previous step. */
  #origin: NodeId | undefined;

  constructor(world: World, observer: ScheduleObserver) {
    this.#world = world;
    this.#observer = observer;
    this.#complete = openShop(world);
    // The delay is decided on arrival, so that it also affects the messages that have led to a step's moment.
    world.network.onFlight = (message) => (deliver) => {
      const delay = [...this.#delays].find(({ links }) =>
        links.some(([from, to]) => from === message.from && to === message.to),
      );
      if (delay === undefined) deliver();
      else world.events.after(delay.byMs * 1000, deliver);
    };
  }

  run({ after, act, keepsNodes = false }: Step): void {
    const origin = this.#wait(after) ?? (keepsNodes ? this.#origin : undefined) ?? this.#world.leader?.id;
    this.#origin = origin;
    const ids = this.#world.endpoints;
    const nodeAt = (offset: number): NodeId =>
      ids[(Math.max(0, ids.indexOf(origin ?? 0)) + offset) % ids.length]!;
    if (act.kind === 'calls') return this.#call(act, nodeAt(act.at));
    if (act.kind === 'membership') {
      const { change, count, transition, when } = act;
      this.#note(
        change === 'transfer' ? change : `members: ${change} ${count} ${when}, ${transition} transition`,
      );
      return this.#world.perform(act);
    }
    const nodes = new Set(act.nodes.map(nodeAt));
    if ('shape' in act) this.#disturbLinks(act, nodes, act.peers?.map(nodeAt) ?? ids);
    else for (const id of nodes) this.#disturbNode(act, id);
  }

  /** Ends all faults. Returns the time in ms until a write has committed, from when the links' queues are empty. */
  heal(): number {
    const world = this.#world;
    world.run(HEAL_AFTER_MS);
    this.#note('heal');
    this.#delays.clear();
    world.calm();
    world.run(world.lateMs);
    const sinceUs = world.events.nowUs;
    const replies: string[] = [];
    for (let probes = 0; probes < PROBES_MAX; probes++) {
      for (const id of world.endpoints) sendProbe(world, id, ({ kind }) => replies.push(kind));
      if (world.runUntil(() => replies.includes('result'), PROBE_EVERY_MS)) break;
    }
    return (world.events.nowUs - sinceUs) / 1000;
  }

  /** Waits, and returns the node that the moment concerns. */
  #wait(after: Step['after']): NodeId | undefined {
    if (typeof after === 'number') {
      this.#world.run(after);
      return undefined;
    }
    const find = (): NodeId | undefined =>
      this.#world.nodes
        .map(({ replica }) => replica !== undefined && MOMENTS[after](replica.inspect()))
        .find((id) => id !== false);
    if (!this.#world.runUntil(() => find() !== undefined, MOMENT_WAIT_MS)) return undefined;
    this.#observer.count(`steps at ${after}`);
    this.#note(`at ${after}: node ${find()}`);
    return find();
  }

  #disturbLinks(
    { kind, shape, lastsMs }: LinkFault,
    side: ReadonlySet<NodeId>,
    peers: readonly NodeId[],
  ): void {
    const { network, events, leader } = this.#world;
    const others = peers
      .filter((id) => !side.has(id) && (shape !== 'to the leader' || id === leader?.id))
      .slice(shape === 'partial' ? 1 : 0);
    const isOneWay = shape === 'outgoing' || shape === 'incoming';
    const links = linksAcross([...side, ...others], side).filter(
      ([from]) => !isOneWay || side.has(from) === (shape === 'outgoing'),
    );
    const arrow = isOneWay ? { outgoing: '->', incoming: '<-' }[shape] : '<->';
    const delay = { links, byMs: lastsMs / 2 };
    const time = `${kind === 'delay' ? ` by ${delay.byMs} ms` : ''} for ${lastsMs} ms`;
    this.#note(`${kind} ${[...side].join()} ${arrow} ${others.join()}${kind === 'reset' ? '' : time}`);
    const prefix = kind !== 'cut' || shape === 'both ways' ? '' : isOneWay ? 'one-way ' : 'partial ';
    if (links.length > 0) this.#observer.count(prefix + LINK_FAULT_NAMES[kind]);
    if (kind === 'delay') {
      this.#delays.add(delay);
      return events.after(lastsMs * 1000, () => this.#delays.delete(delay));
    }
    if (kind !== 'reset') this.#world.perform({ kind: 'partition', links, lastsMs });
    if (kind !== 'cut')
      for (const [from, to] of links) network.reset(from, to, () => !network.isCut(from, to));
  }

  #disturbNode({ kind, lastsMs }: NodeFault, target: NodeId): void {
    if (!this.#world.node(target).up) return;
    if (kind !== 'restart' && kind !== 'pause' && kind !== 'drift') {
      this.#note(`slow ${kind} of ${target} for ${lastsMs} ms`);
      this.#observer.count('slow nodes');
      return this.#world.events.after(lastsMs * 1000, slowDown(this.#world, target, kind, SLOW_BY_MS));
    }
    this.#note(`${kind} ${target} for ${lastsMs} ms`);
    this.#observer.count(`${kind}s`);
    if (kind === 'restart') this.#world.perform({ kind: 'crash', target, downMs: lastsMs });
    else if (kind === 'pause') this.#world.perform({ kind, target, lastsMs });
    else this.#world.perform({ kind, target, lastsMs, rate: 1 - this.#world.swarm.clockDriftMax });
  }

  #call({ call, at, times, everyMs }: Calls, node: NodeId): void {
    const { clients, events } = this.#world;
    const client = clients[at % clients.length]!;
    const caller = call.kind === 'query' ? `${call.consistency} read at ${node}` : `client ${client.id}`;
    const bound = 'maxStaleMs' in call ? `, at most ${call.maxStaleMs} ms old` : '';
    const repeats = times === 1 ? '' : `, ${times} times, every ${everyMs} ms`;
    this.#note(`${caller}: ${call.machine} ${toText(call.body)}${bound}${repeats}`);
    for (let nth = 0; nth < times; nth++) {
      events.after(nth * everyMs * 1000, () => {
        if (this.#world.calmed) return;
        if (call.kind === 'query') this.#read(call, node);
        else if (!client.overloaded) client.submit(this.#complete(call));
      });
    }
  }

  #read(call: SimulatedCall & { readonly kind: 'query' }, node: NodeId): void {
    const { requests, calls, events } = this.#world;
    const invocation = { client: 0, call, stamp: undefined, callUs: events.nowUs };
    requests.ask(
      node,
      call,
      (caller) => ({ ...call, caller, by: READER }),
      (reply) => {
        if (reply.kind === 'result')
          calls.push({ ...invocation, returnUs: events.nowUs, answer: { ...reply, kind: 'ok' } });
      },
    );
  }

  #note(text: string): void {
    const { events, leader } = this.#world;
    this.#observer.log(
      `${(events.nowUs / 1000).toFixed(0).padStart(6)} ms  leader ${leader?.id ?? '-'}  ${text}`,
    );
  }
}
