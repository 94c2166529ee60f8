/** Generated programs of writes, reads, aborts, deadlines and faults must satisfy one model, whatever batches the node offers. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { toBinary } from '../../../src/client/bytes.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import type { DeleteResult, PutResult } from '../../../src/client/kv/key-types.ts';
import type { KeyValue } from '../../../src/client/kv/key-value.ts';
import type { ReadOptions } from '../../../src/client/options.ts';
import type { BatchWrite, WriteRefusal } from '../../../src/core/machine/root/batch/batch-requests.ts';
import { isGetBatch } from '../../../src/core/machine/root/batch/get-batch-requests.ts';
import type { KvPut } from '../../../src/core/machine/store/keys/kv-types.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import type { ClientFrame } from '../../../src/wire/frames.ts';
import { cases } from '../../support/cases.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { take } from '../fixture.ts';
import { type Fault, ScriptedCluster } from '../scripted-cluster.ts';

const DENIED_KEY = 'denied';
const SHORT_TIMEOUT_MS = 5;
const SIGNALS = 3;

const key = fc.constantFrom('a', 'b', 'ü/€', DENIED_KEY);
const signal = fc.nat(SIGNALS - 1);
/** A call's signal, a short timeout, or neither. */
const limit = fc.oneof(
  { arbitrary: fc.constant(undefined), weight: 2 },
  signal,
  fc.constant('timeout' as const),
);
const putStep = fc.record({
  kind: fc.constant('put' as const),
  key,
  limit,
  form: fc.constantFrom('text', 'bytes'),
  // The last two are just within and beyond the size for a batch, in bytes but not in characters.
  filler: fc.constantFrom('', '', '', '€😀', '€'.repeat(1_360), '€'.repeat(1_370)),
  options: fc.constantFrom({}, {}, {}, { ttlMs: 60_000 }, { previous: true }),
  /** How often a quota refuses the put. */
  refusals: fc.constantFrom(0, 0, 0, 0, 1, 2),
});
const getStep = fc.record({
  kind: fc.constant('get' as const),
  key,
  limit,
  options: fc.constantFrom<ReadOptions>({}, {}, { consistency: 'lease' }, { consistency: 'stale' }),
});
const callStep = fc.oneof(
  { arbitrary: putStep, weight: 5 },
  getStep,
  fc.record({ kind: fc.constant('delete' as const), key, limit }),
);
/** Consecutive calls that can share a batch of gets, or a group of puts. */
const callSteps = fc.oneof(
  fc.array(getStep, { minLength: 2, maxLength: 8 }),
  fc.array(
    putStep.map((step) => ({ ...step, limit: undefined, options: {} })),
    { minLength: 2, maxLength: 8 },
  ),
);
const otherStep = fc.oneof(
  fc.record({ kind: fc.constant('abort' as const), signal }),
  fc.record({
    kind: fc.constant('fault' as const),
    fault: fc.constantFrom<Fault>('cut-before', 'cut-after'),
  }),
  fc.record({ kind: fc.constantFrom('failover' as const, 'time' as const, 'settle' as const) }),
  {
    arbitrary: fc.record({ kind: fc.constant('turns' as const), count: fc.integer({ min: 1, max: 6 }) }),
    weight: 2,
  },
);
const program = fc
  .array(fc.oneof({ arbitrary: callStep, weight: 4 }, callSteps, { arbitrary: otherStep, weight: 3 }), {
    maxLength: 50,
    size: 'max',
  })
  .map((steps) => steps.flat());

type Step = typeof program extends fc.Arbitrary<(infer Item)[]> ? Item : never;
type CallStep = Extract<Step, { readonly key: string }>;
/** The node's `inFlightMax`, `batchMax`, `largeBatchMax` and `getsMax`. */
type Load = readonly [inFlightMax: number, batchMax?: number, largeBatchMax?: number, getsMax?: number];

interface Made {
  readonly step: CallStep;
  /** The latest revision of a write that had resolved when the call was made. */
  readonly afterRevision: number;
  result?: PutResult | DeleteResult | KeyValue | undefined;
  error?: StoreError;
}

/** A put's value begins with the number of its call. */
const valueOf = (call: number, filler: string): string => `${call} ${filler}`;
const callOf = (value: Uint8Array): number => Number.parseInt(Buffer.from(value).toString());

/** Runs a program on a cluster whose nodes report the same load, and records each call's outcome. */
class Run {
  readonly calls: Made[] = [];
  readonly #cluster: ScriptedCluster;
  readonly #client: Client;
  readonly #aborts = Array.from({ length: SIGNALS }, () => new AbortController());
  readonly #faults: Fault[] = [];
  /** Nodes that have dropped the connection, and so must not handle its further frames. */
  readonly #cut = new Set<number>();
  readonly #refused = new Map<number, number>();
  #revision = 0;

  constructor(cluster: ScriptedCluster, client: Client, load: Load) {
    this.#cluster = cluster;
    this.#client = client;
    cluster.refuseWrite = (write) => this.#refusalOf(write);
    cluster.deniesGet = (key) => key === DENIED_KEY;
    cluster.getsPerReply = 3;
    cluster.fault = (frame, node) => {
      if (frame.kind === 'command' || frame.kind === 'query') cluster.node(node).reportLoad(...load);
      return this.#faultOf(frame, node);
    };
  }

  async play(steps: readonly Step[]): Promise<void> {
    using clock = StoppedClock.ofClients();
    const pending: Promise<void>[] = [];
    const settle = (): Promise<unknown> => {
      // A client reconnects only as its clock advances.
      const ticks = setInterval(() => clock.advance(1), 1);
      return Promise.all(pending).finally(() => clearInterval(ticks));
    };
    for (const step of steps) {
      if ('key' in step) pending.push(this.#call(step));
      else if (step.kind === 'fault') this.#faults.push(step.fault);
      else if (step.kind === 'turns') for (let left = step.count; left > 0; left--) await nextTurn();
      else if (step.kind === 'abort') this.#aborts.splice(step.signal, 1, new AbortController())[0]!.abort();
      else if (step.kind === 'time') clock.advance(SHORT_TIMEOUT_MS);
      else if (step.kind === 'settle') await settle();
      // A node that leads again could refuse one write and accept the next, before its client notices a change.
      else this.#cluster.leader = Math.min(this.#cluster.leader! + 1, this.#cluster.nodes.length);
    }
    await settle();
    this.#faults.length = 0;
  }

  async #call(step: CallStep): Promise<void> {
    const { kv } = this.#client;
    const made: Made = { step, afterRevision: this.#revision };
    const number = this.calls.push(made) - 1;
    const options = {
      ...(step.limit === 'timeout' && { timeoutMs: SHORT_TIMEOUT_MS }),
      ...(typeof step.limit === 'number' && { signal: this.#aborts[step.limit]!.signal }),
    };
    const put = ({ form, filler, options: own }: Extract<Step, { kind: 'put' }>): Promise<PutResult> => {
      const bytes = Buffer.from(valueOf(number, filler));
      const all = { ...options, ...own };
      const value = form === 'text' ? String(bytes) : bytes;
      const result = kv.put(step.key, value, Object.keys(all).length > 0 ? all : undefined);
      bytes.fill(0);
      return result;
    };
    try {
      if (step.kind === 'put') made.result = await put(step);
      else if (step.kind === 'get') made.result = await kv.get(step.key, { ...options, ...step.options });
      else made.result = await kv.delete(step.key, options);
      if (step.kind !== 'get') this.#revision = Math.max(this.#revision, (made.result as PutResult).revision);
    } catch (error) {
      made.error = error as StoreError;
    }
  }

  #faultOf(frame: ClientFrame, node: number): Fault | undefined {
    if (frame.kind === 'hello') this.#cut.delete(node);
    if (this.#cut.has(node)) return 'ignore';
    const isRequest = frame.kind === 'command' || frame.kind === 'query';
    if (!isRequest || node !== this.#cluster.leader || this.#faults.length === 0) return undefined;
    this.#cut.add(node);
    return this.#faults.shift();
  }

  #refusalOf(write: BatchWrite): WriteRefusal | undefined {
    if ((write as KvPut).key === DENIED_KEY) return { kind: 'refused', code: 'DENIED', message: 'denied' };
    const number = write.kind === 'put' ? callOf(write.value) : NaN;
    const step = this.calls[number]?.step;
    const refused = this.#refused.get(number) ?? 0;
    if (step?.kind !== 'put' || refused >= step.refusals) return undefined;
    this.#refused.set(number, refused + 1);
    return { kind: 'refused', code: 'TOO_BUSY', message: 'above the quota' };
  }
}

/** A call fails only for a reason of its own, and its error names its key. */
function checkError({ step, error }: Made): void {
  const isDenied = step.key === DENIED_KEY;
  if (error === undefined) return expect(isDenied).toBe(false);
  if (error.code !== 'TOO_BUSY') expect(error.message).toContain(`${step.kind} "${step.key}"`);
  if (error.code === 'DENIED') expect(isDenied).toBe(true);
  else if (error.code === 'ABORTED') expect(step.limit).toBeTypeOf('number');
  else expect({ limit: step.limit, error }).toMatchObject({ limit: 'timeout' });
}

/** Replays the cluster's events on a map, and compares the results, and the order of the writes, with the program. */
async function checkEvents(calls: readonly Made[], client: Client, fromRevision: number): Promise<void> {
  const { revision: last } = await client.kv.put('last', '');
  const events = await take(
    client.watch({ prefix: '', fromRevision })[Symbol.asyncIterator](),
    last - fromRevision,
  );
  const entries = new Map<string, { readonly createRevision: number; readonly version: number }>();
  const applied: number[] = [];
  const unsureDeletes = calls.filter(
    ({ step, error }) => step.kind === 'delete' && error?.outcome === 'unknown',
  );
  for (const event of events) {
    const { revision, key } = event;
    const before = entries.get(key);
    if (event.kind !== 'put') {
      entries.delete(key);
      const isOwner = ({ result }: Made): boolean =>
        (result as DeleteResult | undefined)?.existed === true &&
        (result as DeleteResult).revision === revision;
      if (calls.some(isOwner)) applied.push(calls.findIndex(isOwner));
      else expect(unsureDeletes.pop(), 'an event has a cause').toBeDefined();
      continue;
    }
    const entry = { createRevision: before?.createRevision ?? revision, version: (before?.version ?? 0) + 1 };
    entries.set(key, entry);
    const number = callOf(event.entry!.value);
    const { step, result, error } = calls[number]!;
    expect([key, event.entry!.text()]).toEqual([
      step.key,
      step.kind === 'put' && valueOf(number, step.filler),
    ]);
    if (error === undefined) expect(result).toMatchObject({ revision, ...entry });
    else expect(error.outcome).toBe('unknown');
    applied.push(number);
  }
  expect(new Set(applied).size, 'each write is applied once').toBe(applied.length);
  calls.forEach(({ step, result, error, afterRevision }, number) => {
    if (error !== undefined) return;
    if (step.kind === 'put' || (result as DeleteResult | undefined)?.existed === true)
      expect(applied).toContain(number);
    if (step.kind !== 'get') return;
    // A read sees the key's state at `afterRevision`, or a later one.
    const own = events.filter(({ key }) => key === step.key);
    const since = own.findLastIndex(({ revision }) => revision <= afterRevision);
    const states = [undefined, ...own.map(({ entry }) => fieldsOf(entry))];
    expect(states.slice(since + 1)).toContainEqual(fieldsOf(result as KeyValue | undefined));
  });
  checkOrder(calls, applied);
}

function fieldsOf(entry: KeyValue | undefined): object | undefined {
  if (entry === undefined) return undefined;
  const { key, createRevision, modRevision, version, expires } = entry;
  return { key, text: entry.text(), createRevision, modRevision, version, expires };
}

/** A batch stays within the node's offer, and no get is sent with another consistency than its caller chose. */
function checkGets(calls: readonly Made[], cluster: ScriptedCluster, [, , , getsMax = 0]: Load): void {
  const chosen = calls.flatMap(({ step }) =>
    step.kind === 'get' ? `${step.options.consistency ?? 'linearizable'} ${toBinary(step.key)}` : [],
  );
  for (const { frame } of cluster.seen) {
    if (frame.kind !== 'query' || !isGetBatch(frame.machine, frame.body)) continue;
    expect(frame.body.keys.length).toBeLessThanOrEqual(getsMax);
    for (const key of frame.body.keys) expect(chosen).toContain(`${frame.consistency} ${key}`);
  }
}

/** Only a put that a quota has refused may be overtaken. */
function checkOrder(calls: readonly Made[], applied: readonly number[]): void {
  const inOrder = applied.filter((number) => {
    const { step } = calls[number]!;
    return step.kind !== 'put' || step.refusals === 0;
  });
  expect(inOrder).toEqual(inOrder.toSorted((left, right) => left - right));
}

test.for<readonly [string, Load]>([
  ['no batches', [1_024]],
  ['small batches and a small window', [5, 2, 4, 3]],
  ['large batches', [1_024, 128, 1_024, 128]],
])('with %s, a program has the results, events and order of the model', async ([, load]) => {
  const property = fc.asyncProperty(program, async (steps) => {
    const cluster = await ScriptedCluster.start();
    try {
      await using client = connect(cluster.endpoints, {
        timeoutMs: 60_000,
        backoffMinMs: 1,
        backoffMaxMs: 2,
      });
      const run = new Run(cluster, client, load);
      const { revision } = await client.kv.put('first', '');
      await run.play(steps);
      run.calls.forEach(checkError);
      checkGets(run.calls, cluster, load);
      await checkEvents(run.calls, client, revision + 1);
    } finally {
      await cluster.close();
    }
  });
  await fc.assert(property, { numRuns: cases(45) });
});
