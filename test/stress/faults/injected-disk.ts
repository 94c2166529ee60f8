import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ShimmedDisk } from './fault-shim.ts';
import { shimEnvironment } from './shim-environment.ts';

/** Disk faults of one node, simulated inside its own process, for hosts without root and `strace`. */
export class InjectedDisk {
  readonly #path: string;
  readonly #countsPath: string;

  constructor(directory: string, name: string) {
    this.#path = join(directory, `${name}.disk`);
    this.#countsPath = join(directory, `${name}.disk-counts`);
    this.set({});
  }

  /** Environment variables with which the node must be started. */
  get environment(): Readonly<Record<string, string>> {
    return { ...shimEnvironment(), KVORUM_DISK_FILE: this.#path };
  }

  /** Sets the faults of the disk from now on. `{}` removes them all. */
  set(faults: Omit<ShimmedDisk, 'countsPath'>): void {
    const draft = `${this.#path}.draft`;
    writeFileSync(draft, JSON.stringify({ ...faults, countsPath: this.#countsPath }));
    renameSync(draft, this.#path);
  }

  /** Number of times that a fault has taken effect. */
  get hits(): number {
    return existsSync(this.#countsPath) ? readFileSync(this.#countsPath, 'utf8').split('\n').length - 1 : 0;
  }
}
