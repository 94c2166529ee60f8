import type { Root } from '../../../core/machine/root/root.ts';
import type { CallerId, Input, WatchId } from '../../../core/replica/shared/input.ts';
import type { ReplicaReply, WatchOutput } from '../../../core/replica/shared/output.ts';
import { assert } from '../../../lib/base/assert.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { SeededRandom } from '../../../lib/base/seeded-random.ts';
import type { CallRecord, SimulatedCall } from '../calls.ts';
import type { EventQueue } from '../event-queue.ts';
import type { ReadGuarantees } from '../monitors/read-guarantees.ts';
import type { Safety } from '../monitors/safety.ts';
import type { SimulatedNode } from '../nodes/simulated-node.ts';
import type { Coverage } from '../reports/coverage.ts';
import type { Swarm } from '../swarm.ts';
import type { WatchReader } from './watcher.ts';

interface PendingRequest {
  readonly call: CallRecord['call'];
  readonly node: SimulatedNode;
  /** The node's incarnation when the request reached it. */
  readonly incarnation: number;
  /** Virtual time at which the request reached the node. */
  readonly receivedUs: number;
  readonly onReply: (reply: ReplicaReply) => void;
}

interface RequestsDependencies {
  readonly events: EventQueue;
  readonly coverage: Coverage;
  readonly swarm: Swarm;
  readonly safety: Pick<Safety, 'checkReply'>;
  /** Whether the faults have stopped. From then on, nothing is dropped or delayed. */
  readonly calmed: boolean;
  /** Hook for mutation testing: a mutant (a deliberately injected bug) may alter the requests that nodes receive. */
  readonly plant: { onInput?(input: Input): Input };
  /** Set if the nodes may run different modules of the custom state machines. */
  readonly upgrade:
    | {
        rootOf(node: SimulatedNode): Root;
        rejection(node: SimulatedNode, call: SimulatedCall): string | undefined;
      }
    | undefined;
  node(id: NodeId): SimulatedNode;
}

/** Placeholder call for administrative requests, which are neither commands nor queries of a client. */
export const ADMINISTRATION: SimulatedCall = { kind: 'command', machine: 'members', body: null };

/** Delivers client requests to nodes, and their replies back. Some are delayed or dropped. */
export class Requests {
  /** Number of administrative requests in transit to a node. */
  administering = 0;
  readonly #dependencies: RequestsDependencies;
  readonly #random: SeededRandom;
  readonly #readGuarantees: ReadGuarantees;
  readonly #pending = new Map<CallerId, PendingRequest>();
  readonly #watches = new Map<WatchId, WatchReader>();
  #nextCaller: CallerId = 1;
  #nextWatch: WatchId = 1;

  constructor(dependencies: RequestsDependencies, random: SeededRandom, readGuarantees: ReadGuarantees) {
    this.#dependencies = dependencies;
    this.#random = random;
    this.#readGuarantees = readGuarantees;
  }

  /** Sends a request to a node, and delivers the reply. A node that is down rejects the request immediately. */
  ask(
    id: NodeId,
    call: CallRecord['call'],
    makeInput: (caller: CallerId) => Input,
    onReply: (reply: ReplicaReply) => void,
  ): void {
    const { events, swarm, calmed } = this.#dependencies;
    const { latencyMinUs, latencyMaxUs, dropChance, tailChance, tailMaxUs } = swarm.network;
    if (!calmed && this.#random.chance(dropChance / 2)) return;
    const caller = this.#nextCaller++;
    const lateUs = !calmed && this.#random.chance(tailChance / 2) ? this.#random.integer(0, tailMaxUs) : 0;
    if (call === ADMINISTRATION) this.administering++;
    events.after(this.#random.integer(latencyMinUs, latencyMaxUs) + lateUs, () => {
      if (call === ADMINISTRATION) this.administering--;
      const node = this.#dependencies.node(id);
      const refuse = (code: 'UNREACHABLE' | 'BAD_REQUEST', message: string): void =>
        onReply({ kind: 'error', caller, code, message, leader: undefined });
      if (!node.up) {
        refuse('UNREACHABLE', `node ${id} is down`);
        return;
      }
      const rejection = this.#dependencies.upgrade?.rejection(node, call);
      if (rejection !== undefined) {
        refuse('BAD_REQUEST', rejection);
        return;
      }
      this.#pending.set(caller, {
        call,
        node,
        incarnation: node.incarnation,
        receivedUs: events.nowUs,
        onReply,
      });
      const input = this.#confineLeaseRead(makeInput(caller));
      if (!node.give(this.#dependencies.plant.onInput?.(input) ?? input)) this.#pending.delete(caller);
    });
  }

  /** Turns a lease read outside the run's bursts into a linearizable read. */
  #confineLeaseRead(input: Input): Input {
    if (input.kind !== 'query' || input.consistency !== 'lease') return input;
    const { events, swarm } = this.#dependencies;
    const { leaseBurstMs = Infinity } = swarm.clients;
    const isInBurst = leaseBurstMs > 0 && (events.nowUs / 1000) % (3 * leaseBurstMs) < leaseBurstMs;
    return isInBurst ? input : { ...input, consistency: 'linearizable' };
  }

  /** Checks a node's reply and delivers it to the client. */
  deliverReply(node: SimulatedNode, nodeReply: ReplicaReply): void {
    const { events, coverage, swarm, safety, calmed } = this.#dependencies;
    const pending = this.#pending.get(nodeReply.caller);
    assert(pending !== undefined, 'a caller is answered once');
    this.#pending.delete(nodeReply.caller);
    const judged = this.#readGuarantees.judge(node, pending.call, pending.receivedUs, nodeReply);
    const reply = { ...judged, wallMs: node.replica?.clusterWallMs(node.clock.now(events.nowUs)) };
    const aborted =
      reply.kind === 'error' && pending.call.kind === 'query' && events.nowUs > pending.receivedUs;
    if (aborted && reply.code !== 'TOO_BUSY') coverage.count('read given up by a node that no longer leads');
    safety.checkReply(pending.call, reply, this.#dependencies.upgrade?.rootOf(node));
    if (reply.kind === 'error' && reply.code === 'TOO_BUSY') coverage.count(busyMark(reply.message));
    const { latencyMinUs, latencyMaxUs, dropChance } = swarm.network;
    if (!calmed && this.#random.chance(dropChance / 2)) return;
    events.after(this.#random.integer(latencyMinUs, latencyMaxUs), () => pending.onReply(reply));
  }

  /** Whether any node still owes a reply. Discards requests whose node has crashed meanwhile, as they get no reply. */
  hasPending(): boolean {
    for (const [caller, { node, incarnation }] of this.#pending) {
      if (node.incarnation === incarnation) return true;
      this.#pending.delete(caller);
    }
    return false;
  }

  newWatchId(reader: WatchReader): WatchId {
    const id = this.#nextWatch++;
    this.#watches.set(id, reader);
    return id;
  }

  /** Delivers a node's watch output to the readers of those watches. */
  onWatchOutput(output: WatchOutput): void {
    const watches = output.kind === 'events' ? output.watches : [output.watch];
    if (watches.length > 1) this.#dependencies.coverage.count('watches notified together');
    for (const watch of watches) this.#watches.get(watch)?.take(watch, output);
  }
}

/** Returns the coverage counter name for a `TOO_BUSY` message. Numbers are stripped, so each limit has one counter. */
function busyMark(message: string): string {
  return `refused: ${message.replaceAll(/\d+ /g, '')}`;
}
