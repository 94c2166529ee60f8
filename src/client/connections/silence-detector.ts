import { performance, setImmediate, setTimeout } from '../../lib/process/node-globals.ts';

/**
 * Bounds in ms of the time without a byte after which a node that owes a response is silent. Within them, that time is
 * the node's election timeout. The minimum keeps the pauses of a busy node from making all its clients dial the others.
 */
const SILENT_MS = { min: 200, max: 800 } as const;
/** The part by which that time is randomly shorter, so that a node's clients do not all connect to the others at once. */
const JITTER_SHARE = 1 / 8;

export interface SilenceHandler {
  /** Returns whether a call waits for its reply. The last bytes received may have belonged to another frame. */
  hasCalls(): boolean;
  ping(): void;
  /** Called once for each period of silence. */
  onSilent(): void;
}

/** Detects that a node sends nothing although a response is outstanding. No timer runs while none is outstanding. */
export class SilenceDetector {
  readonly #handler: SilenceHandler;
  #silentMs = withJitter(SILENT_MS.max);
  #state: 'heard' | 'asked' | 'pinged' | 'silent' | 'closed' = 'heard';
  /** Time of the last bytes from the node, or of the first request after them. */
  #sinceMs = 0;
  #isCheckDue = false;

  constructor(handler: SilenceHandler) {
    this.#handler = handler;
  }

  get isSilent(): boolean {
    return this.#state === 'silent';
  }

  /**
   * Adapts to the node's election timeout, so that the client already listens to the other nodes when they elect a leader.
   *
   * @param handshakeMs - at least one round trip. A distant node must not look silent during each call
   */
  useElectionTimeout(electionMs: number, handshakeMs: number): void {
    const silentMs = Math.max(electionMs, 2 * handshakeMs, SILENT_MS.min);
    this.#silentMs = withJitter(Math.min(silentMs, SILENT_MS.max));
  }

  onSent(): void {
    if (this.#state !== 'heard') return;
    this.#state = 'asked';
    this.#sinceMs = performance.now();
    if (!this.#isCheckDue) this.#checkAfter(this.#pingMs);
  }

  onReceived(nowMs: number): void {
    if (this.#state === 'closed') return;
    if (this.isSilent) this.#checkAfter(this.#pingMs);
    this.#state = 'heard';
    this.#sinceMs = nowMs;
  }

  close(): void {
    this.#state = 'closed';
  }

  /** Time in ms after which the node gets a ping, so that a slow request alone does not make it look silent. */
  get #pingMs(): number {
    return this.#silentMs / 2;
  }

  /**
   * Schedules a check. `setImmediate` lets Node read the socket first, because this process may have stalled instead of
   * the node.
   */
  #checkAfter(delayMs: number): void {
    this.#isCheckDue = true;
    setTimeout(() => setImmediate(() => this.#check()), delayMs).unref();
  }

  #check(): void {
    this.#isCheckDue = false;
    if (this.#state === 'closed' || (this.#state === 'heard' && !this.#handler.hasCalls())) return;
    const quietMs = performance.now() - this.#sinceMs;
    if (quietMs < this.#pingMs) return this.#checkAfter(this.#pingMs - quietMs);
    if (this.#state !== 'pinged') {
      this.#state = 'pinged';
      this.#handler.ping();
      return this.#checkAfter(this.#silentMs - this.#pingMs);
    }
    if (quietMs < this.#silentMs) return this.#checkAfter(this.#silentMs - quietMs);
    this.#state = 'silent';
    this.#handler.onSilent();
  }
}

function withJitter(timeMs: number): number {
  return timeMs * (1 - Math.random() * JITTER_SHARE);
}
