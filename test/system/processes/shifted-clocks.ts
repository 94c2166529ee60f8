import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LocalCluster } from '../../../cluster/local-cluster.ts';
import { shimEnvironment } from '../../stress/faults/shim-environment.ts';
import type { ProcessCluster } from './process-cluster.ts';

/** Moves the clocks of all nodes of a cluster together. The test's own clocks, and all timers, are unaffected. */
export class ShiftedClocks {
  /** Variables that give any process these clocks. */
  readonly environment: Readonly<Record<string, string>>;
  readonly #path: string;
  #wallMs = 0;
  #monotonicMs = 0;

  /** @param cluster - must not have been started */
  constructor(cluster: ProcessCluster) {
    const { path } = cluster.local.directory;
    this.#path = join(path, 'clocks');
    this.environment = { ...shimEnvironment(), KVORUM_CLOCK_FILE: this.#path };
    cluster.local = LocalCluster.open({ path, environment: () => this.environment });
  }

  /** The time on the nodes' wall clocks. */
  get nowMs(): number {
    return Date.now() + this.#wallMs;
  }

  /** While Linux sleeps, only the wall clock moves. */
  advance({ wallMs, monotonicMs = 0 }: { readonly wallMs: number; readonly monotonicMs?: number }): void {
    this.#wallMs += wallMs;
    this.#monotonicMs += monotonicMs;
    writeFileSync(`${this.#path}.next`, `${this.#wallMs / 1000} ${this.#monotonicMs / 1000}`);
    renameSync(`${this.#path}.next`, this.#path);
  }
}
