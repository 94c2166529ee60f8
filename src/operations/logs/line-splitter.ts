import { Transform } from 'node:stream';

/** Maximum length of a buffered line. A longer line is emitted in several parts. */
const LINE_LENGTH_MAX = 64 * 1_024;

/** Reassembles lines from the chunks that a process prints. */
export class LineSplitter {
  #rest = '';

  /** Returns the lines that this chunk completes. */
  add(text: string): readonly string[] {
    const lines = `${this.#rest}${text}`.split(/\r?\n/);
    this.#rest = lines.pop() ?? '';
    if (this.#rest.length > LINE_LENGTH_MAX) lines.push(...this.end());
    return lines;
  }

  /** Returns the last line if it has no trailing newline. */
  end(): readonly string[] {
    const rest = this.#rest;
    this.#rest = '';
    return rest === '' ? [] : [rest];
  }
}

/** Returns a stream that applies `change` to each line. */
export function mapLines(change: (line: string) => string): Transform {
  const splitter = new LineSplitter();
  const changed = (lines: readonly string[]): string => lines.map((line) => `${change(line)}\n`).join('');
  return new Transform({
    decodeStrings: false,
    transform(text: string, _, done) {
      done(undefined, changed(splitter.add(text)));
    },
    flush(done) {
      done(undefined, changed(splitter.end()));
    },
  });
}
