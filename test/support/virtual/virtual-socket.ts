import { Duplex } from 'node:stream';
import type { Handle, KillOptions, VirtualProcess } from './virtual-process.ts';
import { VirtualTimer } from './virtual-timer.ts';

export type Segment = Buffer | 'FIN' | 'RST';

export function systemError(code: string): Error {
  return Object.assign(new Error(code), { code });
}

/** Stands in for `net.Socket`. Its send buffer is unlimited. */
export class VirtualSocket extends Duplex implements Handle {
  readonly owner: VirtualProcess;
  readonly remoteAddress: string;
  bytesRead = 0;
  bytesWritten = 0;
  /** Undefined until the connection is established. */
  transmit: ((segment: Segment) => void) | undefined;
  #idleTimer: VirtualTimer | undefined;

  constructor(owner: VirtualProcess, remoteAddress: string, options: { readonly allowHalfOpen: boolean }) {
    super(options);
    this.owner = owner;
    this.remoteAddress = remoteAddress;
    owner.handles.add(this);
  }

  get connecting(): boolean {
    return this.transmit === undefined;
  }

  get isOpen(): boolean {
    return !this.destroyed && !this.owner.isDead;
  }

  describe(): string {
    return `a socket to ${this.remoteAddress}`;
  }

  onExit({ isSilent = false }: KillOptions): void {
    if (!isSilent) this.transmit?.('RST');
  }

  /** Queues a segment for the owner, which reads it once it runs. */
  receive(segment: Segment): void {
    this.owner.run(() => {
      if (this.destroyed) return;
      if (segment === 'RST') {
        this.destroy(systemError('ECONNRESET'));
      } else if (segment === 'FIN') {
        this.push(null);
        this.read(0);
      } else {
        this.bytesRead += segment.length;
        this.#idleTimer?.refresh();
        this.push(segment);
      }
    });
  }

  setTimeout(timeoutMs: number, listener?: () => void): this {
    this.#idleTimer?.close();
    this.#idleTimer = timeoutMs > 0 ? new VirtualTimer(() => this.emit('timeout'), timeoutMs) : undefined;
    return listener === undefined ? this : this.once('timeout', listener);
  }

  // These options have no effect on a virtual connection.
  readonly setNoDelay = (): this => this;
  readonly setKeepAlive = (): this => this;
  readonly ref = (): this => this;
  readonly unref = (): this => this;

  override _read(): void {
    // Segments are pushed as they arrive.
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    if (this.transmit === undefined) {
      this.once('connect', () => this._writev(chunks, done));
      return;
    }
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk));
    this.bytesWritten += bytes.length;
    if (bytes.length > 0) this.transmit(bytes);
    done();
  }

  override _final(done: () => void): void {
    this.transmit?.('FIN');
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.writableFinished) this.transmit?.('FIN');
    this.owner.handles.delete(this);
    this.setTimeout(0);
    done(error);
  }
}
