import { performance, setImmediate, setTimeout } from '../../lib/process/node-globals.ts';

/** Time in ms without a byte after which a node that owes a response is silent. Just below the election timeout. */
const SILENT_MS = 700;
/** Maximum random addition to `SILENT_MS`, so that a node's clients do not all connect to the others at once. */
const JITTER_MS = 100;
/** Time in ms after which the node gets a ping, so that a slow request alone does not make it look silent. */
const PING_MS = SILENT_MS / 2;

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
  readonly #silentMs = SILENT_MS + Math.random() * JITTER_MS;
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

  onSent(): void {
    if (this.#state !== 'heard') return;
    this.#state = 'asked';
    this.#sinceMs = performance.now();
    if (!this.#isCheckDue) this.#checkAfter(PING_MS);
  }

  onReceived(nowMs: number): void {
    if (this.#state === 'closed') return;
    if (this.isSilent) this.#checkAfter(PING_MS);
    this.#state = 'heard';
    this.#sinceMs = nowMs;
  }

  close(): void {
    this.#state = 'closed';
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
    if (quietMs < PING_MS) return this.#checkAfter(PING_MS - quietMs);
    if (this.#state !== 'pinged') {
      this.#state = 'pinged';
      this.#handler.ping();
      return this.#checkAfter(this.#silentMs - PING_MS);
    }
    if (quietMs < this.#silentMs) return this.#checkAfter(this.#silentMs - quietMs);
    this.#state = 'silent';
    this.#handler.onSilent();
  }
}
