/**
 * Runs unchanged nodes and clients deterministically in one real process, by replacing the platform underneath them:
 * time, randomness and TCP. The replacement is permanent, so tests start such a program with `runVirtually`.
 *
 * TLS, DNS, socket backpressure, CPU time and clock drift are not modelled.
 */

import { createHash } from 'node:crypto';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { VirtualClock } from './virtual-clock.ts';
import { VirtualNetwork } from './virtual-network.ts';
import { VirtualProcess } from './virtual-process.ts';

export interface WorldOptions {
  readonly seed: number;
  /** Mean one-way latency of every link. */
  readonly latencyMs: number;
}

/** One run, with its own clock, network and random numbers. A new world replaces the previous one. */
export class World {
  static current: World;

  readonly clock: VirtualClock = new VirtualClock();
  readonly network: VirtualNetwork;
  readonly #seed: number;
  readonly #generators = new Map<string, () => number>();
  readonly #trace = createHash('sha1');
  readonly #printsLog = process.env['TRACE'] === '1';

  constructor({ seed, latencyMs }: WorldOptions) {
    this.#seed = seed;
    this.network = new VirtualNetwork({
      clock: this.clock,
      latencyMs: (from, to) => latencyMs * (0.5 + this.#generator(`${from} ${to}`)()),
      onDelivery: (to, segment) => this.#trace.update(`${this.clock.nowMs} ${to}`).update(segment),
    });
    World.current = this;
    VirtualProcess.current = this.spawn('test');
  }

  /** A hash of every delivered byte and every log line so far, with their times. */
  get trace(): string {
    return this.#trace.copy().digest('hex');
  }

  spawn(host: string): VirtualProcess {
    return new VirtualProcess(host, this.clock, this.#generator(host));
  }

  /** Adds a line to the trace. `TRACE=1` prints it. */
  log(text: string): void {
    const line = `${this.clock.nowMs.toFixed(1)} ${VirtualProcess.current.host} ${text}\n`;
    this.#trace.update(line);
    if (this.#printsLog) process.stderr.write(line);
  }

  /** Runs the world until `main` settles. Rejects with the first error that any process leaves uncaught. */
  async run(main: () => Promise<void>): Promise<void> {
    const errors: unknown[] = [];
    const onError = (error: unknown): void => void errors.push(error);
    let isDone = false;
    process.on('uncaughtException', onError);
    VirtualProcess.current.run(() => main().then(() => (isDone = true), onError));
    try {
      await this.clock.runUntil(() => isDone || errors.length > 0);
    } finally {
      process.off('uncaughtException', onError);
    }
    if (errors.length > 0) throw errors[0];
  }

  /** Each host and link has its own generator, so that shrinking away one step disturbs the others little. */
  #generator(name: string): () => number {
    let generator = this.#generators.get(name);
    if (generator === undefined) {
      const random = new SeededRandom(
        createHash('sha1').update(`${this.#seed} ${name}`).digest().readUInt32LE(),
      );
      generator = () => random.integer(0, 2 ** 32 - 1) / 2 ** 32;
      this.#generators.set(name, generator);
    }
    return generator;
  }
}
