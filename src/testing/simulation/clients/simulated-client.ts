import type { Command, SessionStamp } from '../../../core/machine/framework/command.ts';
import { SESSION_WINDOW } from '../../../core/machine/framework/limits.ts';
import type { Principal } from '../../../core/machine/framework/requests.ts';
import type { Input } from '../../../core/replica/shared/input.ts';
import { ERROR_FACTS, type ErrorCode } from '../../../lib/base/errors.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { SeededRandom } from '../../../lib/base/seeded-random.ts';
import type { SimulatedResponse, SimulatedCall, CallRecord, TimedReply } from '../calls.ts';
import type { WatcherDependencies } from './watcher.ts';

export interface SimulatedClientDependencies extends Pick<
  WatcherDependencies,
  'events' | 'coverage' | 'endpoints'
> {
  readonly timeoutMs: number;
  readonly sessionTtlMs: number;
  /** Probability that a request is sent twice to the same node. */
  readonly doubleChance: number;
  /** Sends the input to a node. Calls `onReply` with the reply, if one comes back. */
  ask(
    node: NodeId,
    call: SimulatedCall,
    makeInput: (caller: number) => Input,
    onReply: (reply: TimedReply) => void,
  ): void;
  settled(record: CallRecord): void;
}

interface Pending {
  readonly call: SimulatedCall;
  readonly done: ((response: SimulatedResponse) => void) | undefined;
  readonly callUs: number;
  stamp: SessionStamp | undefined;
  attempts: number;
  readonly attemptsMax: number;
  /** Number of requests sent for this call. */
  sent: number;
  /** Number of requests for this call that failed with an error which rules out any effect. */
  ruledOut: number;
  /** Whether the call has finished. Until it has, the client accepts a reply to any of the call's attempts. */
  over: boolean;
}

const ATTEMPTS_MAX = 12;
const IN_FLIGHT_MAX = 3;

/**
 * A client of a simulated cluster that retries like a real client. It finds the leader, and resends a command with
 * the same session id and sequence number until it gets a reply, sometimes to two nodes at once. It gives up after
 * `ATTEMPTS_MAX` attempts, and can have several calls in flight.
 */
export class SimulatedClient {
  readonly id: number;
  readonly #by: Principal;
  readonly #dependencies: SimulatedClientDependencies;
  readonly #random: SeededRandom;
  #session: number | undefined;
  #opening = false;
  #nextSequence = 1;
  #target: NodeId;
  readonly #queue: Pick<Pending, 'call' | 'done'>[] = [];
  readonly #inFlight = new Set<Pending>();

  constructor(id: number, dependencies: SimulatedClientDependencies, random: SeededRandom) {
    this.id = id;
    this.#by = { user: userOf(id), address: 'simulated' };
    this.#dependencies = dependencies;
    this.#random = random;
    this.#target = random.pick(dependencies.endpoints);
  }

  get idle(): boolean {
    return this.#queue.length === 0 && this.#inFlight.size === 0;
  }

  /** Whether more calls are waiting than the client can have in flight. */
  get overloaded(): boolean {
    return this.#queue.length > IN_FLIGHT_MAX;
  }

  submit(call: SimulatedCall, done?: (response: SimulatedResponse) => void): void {
    this.#queue.push({ call, done });
    this.#next();
  }

  /**
   * Starts a call immediately, ignoring the in-flight limit, in order to overload the cluster. The call is not
   * retried, so every rejection is recorded. If the client has no session yet, the call is queued normally.
   */
  demand(call: SimulatedCall, done?: (response: SimulatedResponse) => void): void {
    if (this.#session === undefined) {
      this.submit(call, done);
      return;
    }
    // Occasionally skips `SESSION_WINDOW` sequence numbers, which is allowed. While replies are outstanding, this
    // makes the session reach its limit of unacknowledged replies.
    if (this.#random.chance(0.02)) this.#nextSequence += SESSION_WINDOW;
    this.#start(call, done, this.#stampFor(call, this.#session), 1);
  }

  /** Abandons all calls. Commands in flight may still take effect. */
  stop(): void {
    this.#queue.length = 0;
    for (const pending of this.#inFlight) this.#fail(pending, 'CLOSED');
  }

  /** Simulates a crash of the client's process, which restarts without a session. Pending commands may still take effect. */
  crash(): void {
    const queue = this.#queue.splice(0);
    this.#session = undefined;
    if (this.#inFlight.size > 0) this.#dependencies.coverage.count('client crashed with calls in flight');
    // Copies the set, because a failed call's callback may start new calls, which belong to the restarted client.
    const lost = Array.from(this.#inFlight);
    for (const pending of lost) {
      this.#settle(
        pending,
        pending.call.kind === 'query' ? { kind: 'refused', code: 'CLOSED' } : { kind: 'unknown' },
      );
    }
    for (const { done } of queue) done?.({ kind: 'refused', code: 'CLOSED' });
  }

  #next(): void {
    if (this.#session === undefined) {
      if (this.#queue.length > 0) this.#openSession();
      return;
    }
    while (this.#inFlight.size < IN_FLIGHT_MAX) {
      const next = this.#queue.shift();
      if (next === undefined) return;
      this.#start(next.call, next.done, this.#stampFor(next.call, this.#session));
    }
  }

  #openSession(): void {
    if (this.#opening) return;
    this.#opening = true;
    const call: SimulatedCall = {
      kind: 'command',
      machine: 'sessions',
      body: { kind: 'open', ttlMs: this.#dependencies.sessionTtlMs },
    };
    this.#start(
      call,
      (response) => {
        this.#opening = false;
        if (response.kind === 'ok') {
          this.#session = (response.result as { readonly id: number }).id;
          this.#nextSequence = 1;
        }
        this.#next();
      },
      undefined,
    );
  }

  /** Returns the session id and next sequence number for a command. Undefined for queries and `sessions` commands. */
  #stampFor(call: SimulatedCall, session: number): SessionStamp | undefined {
    if (call.kind === 'query' || call.machine === 'sessions') return undefined;
    const sequence = this.#nextSequence++;
    return { id: session, sequence, ackedBelow: this.#ackedBelow(sequence) };
  }

  #ackedBelow(sequence: number): number {
    let lowest = sequence;
    for (const { stamp } of this.#inFlight) {
      if (stamp !== undefined && stamp.sequence < lowest) lowest = stamp.sequence;
    }
    return lowest;
  }

  #start(
    call: SimulatedCall,
    done: Pending['done'],
    stamp: SessionStamp | undefined,
    attemptsMax = ATTEMPTS_MAX,
  ): void {
    const { nowUs } = this.#dependencies.events;
    const pending: Pending = {
      call,
      done,
      callUs: nowUs,
      stamp,
      attempts: 0,
      attemptsMax,
      sent: 0,
      ruledOut: 0,
      over: false,
    };
    this.#inFlight.add(pending);
    // Sometimes use another node, so that clients send requests to both sides of a partition.
    if (this.#random.chance(0.1)) this.#target = this.#random.pick(this.#dependencies.endpoints);
    this.#attempt(pending);
  }

  #attempt(pending: Pending): void {
    if (pending.over) return;
    if (pending.attempts >= pending.attemptsMax) {
      this.#fail(pending, 'TIMEOUT');
      return;
    }
    pending.attempts++;
    if (pending.attempts > 1) this.#dependencies.coverage.count('call retried');
    const target = this.#targetOf(pending);
    this.#send(pending, target);
    if (this.#random.chance(this.#dependencies.doubleChance)) {
      this.#dependencies.coverage.count('request doubled');
      this.#send(pending, target);
    }
    // Sometimes sends the command to a second node as well. The session deduplicates it.
    if (pending.stamp !== undefined && this.#random.chance(0.05)) {
      this.#send(pending, this.#random.pick(this.#dependencies.endpoints));
    }
    const attempt = pending.attempts;
    this.#dependencies.events.after(this.#dependencies.timeoutMs * 1000, () => {
      if (pending.over || pending.attempts !== attempt) return;
      this.#target = this.#random.pick(this.#dependencies.endpoints);
      this.#attempt(pending);
    });
  }

  /** Chooses a node for the call. Queries can go to any node. */
  #targetOf({ call }: Pending): NodeId {
    const anywhere = call.kind === 'query' && this.#random.chance(0.5);
    return anywhere ? this.#random.pick(this.#dependencies.endpoints) : this.#target;
  }

  #send(pending: Pending, target: NodeId): void {
    const { call, stamp } = pending;
    const attempt = pending.attempts;
    pending.sent++;
    const makeInput = (caller: number): Input => {
      if (call.kind === 'query') return { caller, by: this.#by, ...call };
      const command: Command = { machine: call.machine, body: call.body, session: stamp };
      return { kind: 'command', caller, command, by: this.#by };
    };
    this.#dependencies.ask(target, call, makeInput, (reply) => {
      if (!pending.over) this.#onReply(pending, attempt, reply);
    });
  }

  #onReply(pending: Pending, attempt: number, reply: TimedReply): void {
    if (reply.kind === 'result') {
      const { result, revision, index, staleMs, wallMs } = reply;
      this.#settle(pending, { kind: 'ok', result, revision, index, staleMs, wallMs });
      return;
    }
    const { code, leader } = reply;
    if (ERROR_FACTS[code].outcome === 'not-applied') pending.ruledOut++;
    if (code === 'SESSION_EXPIRED' && pending.stamp?.id === this.#session) {
      this.#session = undefined;
      this.#dependencies.coverage.count('session expired under its client');
    }
    if (!ERROR_FACTS[code].retryable) this.#fail(pending, code);
    // A late error from an earlier attempt does not fail the current attempt.
    else if (attempt === pending.attempts) this.#retryAfter(pending, code, leader);
  }

  #retryAfter(pending: Pending, code: ErrorCode, leader: NodeId | undefined): void {
    this.#target = leader ?? this.#random.pick(this.#dependencies.endpoints);
    // Replies to earlier attempts may still arrive. They become outdated only when the new attempt starts.
    const attempt = pending.attempts;
    const delayMs = code === 'NOT_LEADER' ? this.#random.integer(0, 10) : this.#random.integer(10, 200);
    this.#dependencies.events.after(delayMs * 1000, () => {
      if (!pending.over && pending.attempts === attempt) this.#attempt(pending);
    });
  }

  #fail(pending: Pending, code: ErrorCode): void {
    const certain = pending.call.kind === 'query' || pending.ruledOut === pending.sent;
    if (!certain) this.#dependencies.coverage.count('call of unknown outcome');
    this.#settle(pending, certain ? { kind: 'refused', code } : { kind: 'unknown' });
  }

  #settle(pending: Pending, response: SimulatedResponse): void {
    pending.over = true;
    this.#inFlight.delete(pending);
    const { call, stamp, callUs } = pending;
    this.#dependencies.settled({
      client: this.id,
      call,
      stamp,
      callUs,
      returnUs: this.#dependencies.events.nowUs,
      answer: response,
    });
    pending.done?.(response);
    this.#next();
  }
}

/** Returns the user name under which a client makes its calls. */
export function userOf(client: number): string {
  return `client-${client}`;
}
