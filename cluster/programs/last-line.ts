import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import { setTimeout as pause } from 'node:timers/promises';
import { LineSplitter } from '../../src/operations/logs/line-splitter.ts';

/** Maximum wait in ms for remaining output after a process exits. Its child processes may keep the stream open longer. */
const OUTPUT_DRAIN_MS = 500;
/** Matches the lines that follow an error message: stack frames, further fields and the Node.js version. */
const DETAIL = /^(?:\s|[}\])]|Node\.js v\d)/;

/** Captures the last line that a process writes, such as its error message. */
export class LastLine {
  readonly #decoder = new StringDecoder('utf8');
  readonly #splitter = new LineSplitter();
  #message = '';
  #detail = '';
  #closed: Promise<unknown> = Promise.resolve();

  follow(output: Readable): void {
    output.on('data', (part: Buffer) => this.#take(this.#splitter.add(this.#decoder.write(part))));
    this.#closed = once(output, 'close');
  }

  /** Returns the line after the process has exited; empty if it wrote none. */
  async read(): Promise<string> {
    await Promise.race([this.#closed, pause(OUTPUT_DRAIN_MS, undefined, { ref: false })]);
    this.#take(this.#splitter.end());
    return this.#message || this.#detail;
  }

  #take(lines: readonly string[]): void {
    for (const line of lines) {
      if (line.trim() === '') continue;
      if (DETAIL.test(line)) this.#detail = line.trim();
      else this.#message = line.trim();
    }
  }
}
