import { BATCH_FIELD_BYTES_MAX } from '../../../core/machine/framework/limits.ts';
import { type BatchWrite, packBatch } from '../../../core/machine/root/batch/batch-requests.ts';
import type { KvQuery, KvRange } from '../../../core/machine/store/keys/kv-types.ts';
import type { Random } from '../../../lib/base/random.ts';
import type { SimulatedResponse } from '../calls.ts';
import { checkEventsMatchChanges } from '../checkers/events-match-changes.ts';
import { checkKvHistory } from '../checkers/kv-history.ts';
import type { ClientSwarm } from '../swarm.ts';
import { claim } from '../violation.ts';
import { awkwardText, drawKey } from './awkward-text.ts';
import { drawReadKind, type FinishedRun, type Submit, type Workload } from './workload.ts';

export type KvWorkloadOptions = Pick<ClientSwarm, 'keys' | 'readShare' | 'valueBytesMax'>;

const COUNTER = 'counter';
const BATCH_WRITES_MAX = 6;

/**
 * Clients that put, get, delete, compare-and-swap, send batches and increment a counter. An independent model checks
 * the results.
 */
export class KvWorkload implements Workload {
  readonly name = 'kv';
  readonly #options: KvWorkloadOptions;
  #values = 0;
  #counted = 0;
  #maybeCounted = 0;
  #lastValue: Uint8Array = new Uint8Array();
  #counter = 0;

  constructor(options: KvWorkloadOptions) {
    this.#options = options;
  }

  next(random: Random, submit: Submit): void {
    const key = drawKey(random, this.#options.keys);
    if (random.chance(this.#options.readShare)) this.#read(random, submit, key);
    else this.#write(random, submit, key);
  }

  check(run: FinishedRun): void {
    this.#counter = checkKvHistory(run.calls, run.reference).get(COUNTER) ?? 0;
    checkEventsMatchChanges(run.reference, 'kv');
    const sound = this.#counted <= this.#counter && this.#counter <= this.#counted + this.#maybeCounted;
    claim(
      sound,
      'exactly once',
      () =>
        `the counter is ${this.#counter} after ${this.#counted} increments and ${this.#maybeCounted} of unknown outcome`,
    );
  }

  #read(random: Random, submit: Submit, key: string): void {
    const range = drawRange(random, 0.2);
    const body: KvQuery = random.chance(0.2) ? range : { kind: 'get', key };
    submit({ kind: 'query', machine: 'kv', body, ...drawReadKind(random) });
  }

  #write(random: Random, submit: Submit, key: string): void {
    const choice = random.integer(1, 10);
    if (choice === 4 || choice === 5) this.#batch(random, submit);
    else if (choice <= 3)
      this.#put(submit, { kind: 'put', key, value: this.#value(random), previous: choice <= 2 });
    else if (choice === 6) this.#put(submit, { kind: 'delete', key, previous: true });
    else if (choice === 7) {
      const expect = random.chance(0.5)
        ? { modRevision: random.integer(0, 20) }
        : { value: this.#expected(random) };
      this.#put(submit, { kind: 'compare-and-set', key, value: this.#value(random), expect });
    } else this.#increment(submit);
  }

  #put(submit: Submit, body: unknown): void {
    submit({ kind: 'command', machine: 'kv', body });
  }

  #batch(random: Random, submit: Submit): void {
    const writes = Array.from({ length: random.integer(2, BATCH_WRITES_MAX) }, (): BatchWrite => {
      const key = drawKey(random, this.#options.keys);
      if (random.chance(0.2)) return { kind: 'delete', key };
      return { kind: 'put', key, value: this.#value(random).subarray(0, BATCH_FIELD_BYTES_MAX) };
    });
    this.#put(submit, packBatch(writes));
  }

  /** Reads the counter and increments it by compare-and-swap. */
  #increment(submit: Submit): void {
    const get = { kind: 'get', key: COUNTER };
    submit({ kind: 'query', machine: 'kv', body: get, consistency: 'linearizable' }, (response) => {
      if (response.kind !== 'ok') return;
      const { entry } = response.result as {
        readonly entry?: { readonly value: Uint8Array; readonly version: number };
      };
      const count = entry === undefined ? 0 : Number(new TextDecoder().decode(entry.value));
      const value = new TextEncoder().encode(String(count + 1));
      const body = { kind: 'compare-and-set', key: COUNTER, value, expect: { version: entry?.version ?? 0 } };
      submit({ kind: 'command', machine: 'kv', body }, (outcome) => this.#noteIncrement(outcome));
    });
  }

  #noteIncrement(response: SimulatedResponse): void {
    if (response.kind === 'unknown') this.#maybeCounted++;
    if (response.kind !== 'ok') return;
    if ((response.result as { readonly kind: string }).kind === 'put') this.#counted++;
  }

  /** Returns a unique value, so that a read reveals which write it observed. */
  #value(random: Random): Uint8Array {
    const name = awkwardText(random, `v${++this.#values}`, this.#options.valueBytesMax);
    const bytesMax = random.integer(0, this.#options.valueBytesMax);
    const length = Math.max(name.length, random.integer(0, bytesMax));
    this.#lastValue = new TextEncoder().encode(name.padEnd(length, '.'));
    return this.#lastValue;
  }

  /**
   * Returns the expected value for a compare-and-swap: either the last value written, which may match the key's
   * current value, or a different value of the same length.
   */
  #expected(random: Random): Uint8Array {
    const expected = this.#lastValue.slice();
    if (random.chance(0.5)) expected.fill(0, 0, 1);
    return expected;
  }
}

/** Draws a query of all keys that `drawKey` returns. */
export function drawRange(random: Random, countOnlyChance: number): KvRange {
  return {
    kind: 'range',
    from: 'k',
    to: 'l',
    limit: 100,
    reverse: random.chance(0.2),
    keysOnly: random.chance(0.2),
    countOnly: random.chance(countOnlyChance),
  };
}
