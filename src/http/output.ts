/** Chunks up to this many bytes are appended to the preceding buffered string, so that they need no separate write call. */
const SHORT_BYTES = 4_096;

/** High-water mark: senders pause once this many bytes are buffered. */
const HIGH_WATER_MARK_BYTES = 65_536;

/** Write buffer of a connection. Short chunks are joined into one Latin-1 string, which Node writes in one system call. */
export class Output {
  #text = '';
  #chunks: (string | Uint8Array)[] = [];
  #bytes = 0;
  /** Called after every change, so that no sender has to flush. The socket's owner sets it, and defers its write. */
  onChange: () => void = () => undefined;

  /** Number of buffered bytes. */
  get length(): number {
    return this.#bytes;
  }

  /** Whether senders should pause until the buffered bytes are written to the socket. */
  get isFull(): boolean {
    return this.#bytes >= HIGH_WATER_MARK_BYTES;
  }

  /** @param text - each character is one byte */
  add(text: string): void {
    this.#text += text;
    this.#bytes += text.length;
    this.onChange();
  }

  /** Appends a copy of the bytes, because the next read reuses their buffer. */
  addBytes(bytes: Uint8Array): void {
    this.#bytes += bytes.length;
    this.onChange();
    if (bytes.length <= SHORT_BYTES) {
      this.#text += latin1(bytes);
      return;
    }
    if (this.#text !== '') this.#chunks.push(this.#text);
    this.#chunks.push(new Uint8Array(bytes));
    this.#text = '';
  }

  /** Returns all buffered chunks and clears the buffer. */
  take(): readonly (string | Uint8Array)[] {
    const chunks = this.#chunks;
    if (this.#text !== '') chunks.push(this.#text);
    this.#text = '';
    this.#chunks = [];
    this.#bytes = 0;
    return chunks;
  }
}

function latin1(bytes: Uint8Array): string {
  const buffer = bytes instanceof Buffer ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return buffer.toString('latin1');
}
