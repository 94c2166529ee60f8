import type { Socket } from 'node:net';
import { PROCESS_BOUNDARY } from '../../lib/process/connection-boundary.ts';
import type { HttpConnection } from '../message.ts';
import { deferWrite } from './defer-write.ts';

/**
 * Connects a socket to its protocol implementation. Any output schedules its own write, and the output of one event-loop
 * iteration is batched into one write.
 */
export class HttpLink {
  readonly socket: Socket;
  readonly connection: HttpConnection;
  readonly #onClosed: (link: HttpLink) => void;
  readonly #listeners = {
    data: (bytes: Buffer): void => void this.read(bytes),
    drain: (): void => {
      this.#needsDrain = false;
      this.connection.drained();
      this.#scheduleWrite();
    },
    end: (): void => {
      if (this.connection.halfClosed === undefined) this.connection.closed();
      else this.connection.halfClosed();
      this.#scheduleWrite();
    },
    error: (): void => undefined,
    close: (): void => {
      this.connection.closed();
      this.#report();
      this.#onClosed(this);
    },
  };
  readonly #writeDeferred = (): void => this.#write();
  /** Callbacks to run once everything written so far has left this process. */
  #onWritten: (() => void)[] = [];
  #isWriteScheduled = false;
  #isReading = false;
  #isDetached = false;
  /** Whether the socket's write buffer is full, so that writing waits for `drain`. */
  #needsDrain = false;

  constructor(socket: Socket, connection: HttpConnection, onClosed: (link: HttpLink) => void) {
    this.socket = socket;
    this.connection = connection;
    this.#onClosed = onClosed;
    connection.output.onChange = () => this.#scheduleWrite();
    socket.setNoDelay(true);
    for (const [event, listener] of Object.entries(this.#listeners)) socket.on(event, listener);
    this.#scheduleWrite();
  }

  /** Output bytes that are still buffered for the peer. */
  get waitingBytes(): number {
    return this.connection.output.length + this.socket.writableLength;
  }

  /** Processes received bytes. Returns false if the socket should pause. */
  read(bytes: Buffer): boolean {
    // After `detach`, push the bytes into the socket's stream, so that its new owner receives them as events.
    if (this.#isDetached) return this.socket.push(Buffer.from(bytes));
    const { connection, socket } = this;
    this.#isReading = true;
    PROCESS_BOUNDARY.run(socket, () => connection.read(bytes));
    this.#isReading = false;
    if (connection.isFinished || connection.isFull !== socket.isPaused()) this.#scheduleWrite();
    return true;
  }

  /** Lowers latency: writes now instead of at the end of the iteration, if no other exchange could add to the output. */
  flush(): void {
    const { connection, socket } = this;
    const isAlone = connection.isSerial === true && !this.#isReading;
    if (!isAlone || socket.destroyed || connection.output.length === 0) return;
    const isDue = this.#isWriteScheduled;
    this.#write();
    this.#isWriteScheduled = isDue;
  }

  /** Calls `onWritten` once all output so far has left this process, or can no longer be sent. */
  afterWrite(onWritten: () => void): void {
    this.#onWritten.push(onWritten);
    this.#scheduleWrite();
  }

  /** Writes the pending output and stops listening to the socket, so that a new owner can take it over. */
  detach(): void {
    this.#isDetached = true;
    this.#write();
    // Keep the error listener: an unhandled error event would crash the process.
    const { error: _, ...listeners } = this.#listeners;
    for (const [event, listener] of Object.entries(listeners)) this.socket.off(event, listener);
    this.#onClosed(this);
  }

  /** Must be called once per second. */
  secondPassed(): void {
    this.connection.secondPassed?.();
    this.#scheduleWrite();
  }

  #scheduleWrite(): void {
    if (this.#isWriteScheduled) return;
    this.#isWriteScheduled = true;
    // Deferring the write batches the requests of many clients into one write to their service.
    deferWrite(this.#writeDeferred);
  }

  #write(): void {
    this.#isWriteScheduled = false;
    const { socket, connection } = this;
    if (socket.destroyed) return this.#report();
    const { length, isFull } = connection.output;
    if (!this.#needsDrain && length > 0) this.#send(connection.output.take());
    else if (!this.#needsDrain) this.#report();
    // Report the drain here, because a socket emits no `drain` if the kernel accepted the whole write immediately.
    if (isFull && !this.#needsDrain) connection.drained();
    if (this.#isDetached) return;
    if (connection.isFull !== socket.isPaused()) {
      if (connection.isFull) socket.pause();
      else socket.resume();
    }
    if (!connection.isFinished || connection.output.length > 0) return;
    if (connection.isLingering === true) socket.end();
    else socket.destroySoon();
  }

  #send(chunks: readonly (string | Uint8Array)[]): void {
    const { socket } = this;
    const onWritten = this.#onWritten;
    if (onWritten.length > 0) this.#onWritten = [];
    const last = chunks.length - 1;
    if (last > 0) socket.cork();
    for (let at = 0; at <= last; at++) {
      const chunk = chunks[at] ?? '';
      const done = at === last && onWritten.length > 0 ? () => callAll(onWritten) : undefined;
      const isWritable =
        typeof chunk === 'string' ? socket.write(chunk, 'latin1', done) : socket.write(chunk, done);
      this.#needsDrain = !isWritable;
    }
    if (last > 0) socket.uncork();
  }

  #report(): void {
    const onWritten = this.#onWritten;
    if (onWritten.length === 0) return;
    this.#onWritten = [];
    callAll(onWritten);
  }
}

function callAll(actions: readonly (() => void)[]): void {
  for (const action of actions) action();
}
