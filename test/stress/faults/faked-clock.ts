import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { shimEnvironment } from './shim-environment.ts';

/** Paths of libfaketime in the packages of common Linux distributions. */
const LIBRARIES: readonly string[] = [
  '/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1',
  '/usr/lib/aarch64-linux-gnu/faketime/libfaketimeMT.so.1',
  '/usr/lib64/faketime/libfaketimeMT.so.1',
  '/usr/lib/faketime/libfaketimeMT.so.1',
];

/**
 * Skews the clock of one running node. It uses libfaketime if that is installed, and otherwise `fault-shim.ts` inside
 * the node's process.
 */
export class FakedClock {
  readonly #path: string;
  readonly #library: string | undefined;
  /** Rate of the wall clock and the monotonic clock from the node's next start on; 1 is real time. */
  rate = 1;

  constructor(directory: string, name: string, options: { readonly fromInside: boolean }) {
    this.#path = join(directory, `${name}.clock`);
    this.#library = options.fromInside ? undefined : library();
    this.setOffset(0);
  }

  /** Returns what this host lacks for changing the rate of the monotonic clock; undefined if nothing is missing. */
  static missing(): string | undefined {
    return library() === undefined ? 'libfaketime (apt-get install libfaketime)' : undefined;
  }

  /** Environment variables with which the node must be started. */
  get environment(): Readonly<Record<string, string>> {
    const preload = this.#library;
    if (preload === undefined) return { ...shimEnvironment(), KVORUM_CLOCK_FILE: this.#path };
    if (this.rate !== 1) return { LD_PRELOAD: preload, FAKETIME: `+0 x${this.rate}` };
    return {
      LD_PRELOAD: preload,
      FAKETIME_TIMESTAMP_FILE: this.#path,
      FAKETIME_CACHE_DURATION: '1',
      DONT_FAKE_MONOTONIC: '1',
    };
  }

  /** How often the process recorded reading a skewed time, at most once a second; always 0 with libfaketime. */
  get hits(): number {
    return countsIn(`${this.#path}-counts`);
  }

  /** Sets the wall clock of the running process ahead of real time, or behind it if `seconds` is negative. */
  setOffset(seconds: number): void {
    writeFileSync(this.#path, `${seconds < 0 ? '-' : '+'}${Math.abs(seconds)}\n`);
  }
}

function countsIn(path: string): number {
  return existsSync(path) ? readFileSync(path, 'utf8').split('\n').length - 1 : 0;
}

function library(): string | undefined {
  return LIBRARIES.find((path) => existsSync(path));
}
