import type { Socket } from 'node:net';

/**
 * Failure detector for the remote side of a socket. Every received byte counts as a heartbeat, since one message may
 * take minutes over a slow link. It counts intervals instead of measuring elapsed time, so that a stall of this process
 * is not mistaken for a failure of the remote side.
 */
export class Liveness {
  readonly #timer: NodeJS.Timeout;
  #missed = 0;

  /**
   * Calls `onInterval` at every interval, and `onSilence` after `missedMax` intervals without any received data.
   *
   * @param tcpSocket - the WebSocket's underlying socket
   */
  constructor(
    tcpSocket: Socket,
    intervalMs: number,
    missedMax: number,
    handlers: { readonly onInterval: () => void; readonly onSilence: () => void },
  ) {
    tcpSocket.on('data', () => (this.#missed = 0));
    this.#timer = setInterval(() => {
      this.#missed++;
      if (this.#missed > missedMax) {
        this.stop();
        handlers.onSilence();
      } else {
        handlers.onInterval();
      }
    }, intervalMs);
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
