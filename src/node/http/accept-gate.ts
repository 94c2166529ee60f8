import { performance } from 'node:perf_hooks';

/** New connections get this many times the duration of the last event-loop iteration that did other work. */
const PRIORITY_FACTOR = 4;
/** Maximum time in ms for which new connections have priority at a stretch. */
const PRIORITY_MS_MAX = 1_000;
/** While connections wait in the accept backlog, only one in this many iterations starts a client's handshake. */
const ITERATIONS_PER_HANDSHAKE = 4;
/** Maximum number of consecutive handshakes of peers while a client waits. */
const PEER_HANDSHAKES_IN_A_ROW_MAX = 2;

/** Starts a handshake. Returns false if there was nothing to do, because the caller has disconnected. */
export type Handshake = () => boolean;

/**
 * Admission of new connections on a node that is short of CPU.
 *
 * Node.js accepts one connection per event-loop iteration. If each iteration also runs a long turn, callers time out in
 * the accept backlog and redial, until it holds only dead connections. So while connections arrive, the gate asks other
 * work to wait (`hasPriority`), which keeps the iterations short. The order of priority is:
 *
 * 1. Handshakes of peers, because no client can be served without a quorum.
 * 2. Emptying the backlog, because a peer may be waiting in it behind the clients.
 * 3. Handshakes of clients, newest first, because the newest caller is the least likely to have timed out.
 *
 * Peers cannot take every slot, though. Those with expired certificates redial until they are renewed, and the request for
 * a new certificate arrives like a client's.
 *
 * At most one handshake starts per iteration. Each takes up to a millisecond, so a thousand clients connecting at once
 * would otherwise delay a leader's heartbeats by a second.
 */
export class AcceptGate {
  readonly #peers: Handshake[] = [];
  readonly #clients: Handshake[] = [];
  #isRunning = false;
  #hasAccepted = false;
  #iterations = 0;
  #peerHandshakesInARow = 0;
  /** When the iteration began in which other work may run; undefined while new connections have priority. */
  #workSinceMs: number | undefined = 0;
  #prioritySinceMs = 0;
  #priorityUntilMs = 0;

  /** Whether other work should wait for a later event-loop iteration. */
  get hasPriority(): boolean {
    return this.#workSinceMs === undefined;
  }

  /** Whether connections may be waiting. Other work should then proceed in small steps, even when it may run. */
  get isAdmitting(): boolean {
    return this.#isRunning;
  }

  /** Reports that a connection was taken from the accept backlog, which may hold more. */
  accepted(): void {
    this.#hasAccepted = true;
    this.#start();
  }

  /** Reports work that could not wait although connections have priority. Their priority is extended in return. */
  interrupted(durationMs: number): void {
    this.#priorityUntilMs += (PRIORITY_FACTOR + 1) * durationMs;
  }

  /** Queues a handshake. */
  wait(handshake: Handshake, { isPeer }: { readonly isPeer: boolean }): void {
    (isPeer ? this.#peers : this.#clients).push(handshake);
    this.#start();
  }

  #start(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#workSinceMs = performance.now();
    setImmediate(this.#endIteration);
  }

  readonly #endIteration = (): void => {
    const hasBacklog = this.#hasAccepted;
    this.#hasAccepted = false;
    const nowMs = performance.now();
    if (this.#workSinceMs !== undefined) {
      this.#prioritySinceMs = nowMs;
      this.#priorityUntilMs = nowMs + PRIORITY_FACTOR * (nowMs - this.#workSinceMs);
    }
    const mayGreetClient = !hasBacklog || ++this.#iterations % ITERATIONS_PER_HANDSHAKE === 0;
    const hasGreeted = this.#startHandshake({ mayGreetClient });
    this.#isRunning = hasBacklog || hasGreeted;
    const untilMs = Math.min(this.#priorityUntilMs, this.#prioritySinceMs + PRIORITY_MS_MAX);
    this.#workSinceMs = this.#isRunning && nowMs < untilMs ? undefined : performance.now();
    if (this.#isRunning) setImmediate(this.#endIteration);
  };

  /** Returns false if no handshake starts. */
  #startHandshake({ mayGreetClient }: { readonly mayGreetClient: boolean }): boolean {
    if (this.#peerHandshakesInARow >= PEER_HANDSHAKES_IN_A_ROW_MAX) {
      this.#peerHandshakesInARow = 0;
      if (startNewest(this.#clients)) return true;
    }
    if (startNewest(this.#peers)) {
      this.#peerHandshakesInARow += 1;
      return true;
    }
    if (!mayGreetClient) return false;
    this.#peerHandshakesInARow = 0;
    return startNewest(this.#clients);
  }
}

/** Starts the newest handshake whose caller is still connected. Returns false if there is none. */
function startNewest(waiting: Handshake[]): boolean {
  for (let handshake = waiting.pop(); handshake !== undefined; handshake = waiting.pop())
    if (handshake()) return true;
  return false;
}
