/** Generated trees of runs with pivots and failures, under a schedule, a rolling deployment, a cancellation and retries. */

import { randomUUID } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { Client } from '../../../src/client/client.ts';
import { type DefinedWorkflow, defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import type { WorkflowRunRecord } from '../../../src/client/workflows/workflow-client.ts';
import type { StepContext } from '../../../src/client/workflows/workflow-run.ts';
import { MemoryChannel } from '../../../src/testing/memory/memory-channel.ts';
import { cases } from '../../support/cases.ts';
import { until } from '../../support/until.ts';
import { type AnyTypes, Process, type Run } from './fixture.ts';

/** A step, or with `calls` a child. Its path has one digit for each level, and is also its name. */
interface Call {
  readonly pivot: boolean;
  readonly fails?: boolean;
  readonly mode?: 'serial' | 'all' | 'allSettled';
  readonly calls?: readonly Call[];
}

interface Program {
  readonly root: Call;
  readonly overlap: boolean;
  /** The boundary at which a worker of version 2 joins that of version 1. */
  readonly deployAt: number;
  /** The queue's budget, which the first results use up; 0 for none. */
  readonly bytesMax: number;
}

const DAY_MS = 86_400_000;
const token = z.string().default(() => randomUUID());
const INPUT = z.object({ path: z.string().default(''), token });

function children(depth: number): fc.Arbitrary<Call> {
  const step = fc.record({ pivot: fc.boolean(), fails: fc.constantFrom(false, false, false, true) });
  const call = depth === 0 ? step : fc.oneof(step, { arbitrary: children(depth - 1), weight: 3 });
  return fc.record({
    pivot: fc.boolean(),
    mode: fc.constantFrom('serial', 'all', 'allSettled'),
    calls: fc.array(call, { minLength: 1, maxLength: 2 }),
  });
}

class Family {
  readonly problems: string[] = [];
  boundaries = 0;
  readonly #channel = new MemoryChannel({ time: 'virtual' });
  readonly #client = new Client({}, this.#channel);
  readonly #flow = this.#client.workflow(defineWorkflow('family'));
  readonly #processes: Process[] = [];
  readonly #program: Program;
  readonly #cancelAt: number;
  /** The first value of each idempotency key and generated default. */
  readonly #values = new Map<string, unknown>();
  #rootId = 0;
  #isHealed = false;
  #cancelling: Promise<void> | undefined;
  /** The steps that had begun when the root was cancelled, until an operator overrides that. */
  #begun: ReadonlySet<string> | undefined;

  constructor(program: Program, cancelAt: number) {
    this.#program = program;
    this.#cancelAt = cancelAt;
  }

  /** Returns the runs that have not ended after all repairs. */
  async play(): Promise<readonly WorkflowRunRecord[]> {
    this.#startWorker(1);
    await until('the schedule exists', async () => (await this.#client.queues()).length > 0);
    await this.#client.queue('family').configure({ bytesMax: this.#program.bytesMax });
    this.#channel.cluster.advance(DAY_MS);
    await until('the root has begun', () => this.#rootId > 0);
    await this.#settle();
    this.#isHealed = true;
    for (const force of [false, true, true]) {
      if (force) this.#begun = undefined;
      for (const { id } of (await collect(this.#flow.list())).toReversed()) {
        await this.#flow.retry(id, { force }).catch((error) => expect(error.message).toContain('`force`'));
        await this.#settle();
      }
    }
    return collect(this.#flow.list());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { client } of this.#processes) await client.close();
    await this.#channel.close();
  }

  #startWorker(version: number): void {
    const input = version === 1 ? INPUT : INPUT.extend({ added: token });
    const options = {
      input,
      version,
      addFields: version > 1,
      everyMs: DAY_MS,
      overlap: this.#program.overlap,
    };
    const workflow = defineWorkflow('family', options) as DefinedWorkflow<AnyTypes>;
    const process = new Process(this.#channel, (command) => this.#onBoundary(command));
    this.#processes.push(process);
    process.client
      .workflow(workflow)
      .work((given, run) => this.#handle(workflow, given, run), { signals: false });
  }

  async #handle(workflow: DefinedWorkflow<AnyTypes>, input: any, run: Run): Promise<void> {
    const { calls = [], mode = 'serial' } = this.#callAt(input.path);
    this.#rootId ||= run.id;
    const effect = (what: string, { idempotencyKey }: StepContext) => {
      this.#expectStable(`the key of ${what}`, idempotencyKey);
      this.#expectStable(`the token of run ${run.id}`, input.token);
      if (workflow.version > 1) this.#expectStable(`the added field of run ${run.id}`, input.added);
    };
    const start = ({ pivot, fails, calls: inner }: Call, at: number) => {
      const path = `${input.path}${at}`;
      const options = { pivot, undo: (_: unknown, step: StepContext) => effect(`undo ${path}`, step) };
      if (inner !== undefined) return run.child(path, workflow, { path }, options);
      const action = (step: StepContext) => {
        effect(path, step);
        if (pivot) this.#expectAllowed(path);
        if (fails && !this.#isHealed) throw new Error('the reply was lost');
      };
      return run.step(path, action, { ...options, attempts: 1 });
    };
    if (mode === 'serial') for (const [at, call] of calls.entries()) await start(call, at);
    else await (mode === 'all' ? Promise.all(calls.map(start)) : Promise.allSettled(calls.map(start)));
  }

  async #onBoundary(command: { readonly id?: number }): Promise<void> {
    const at = this.boundaries++;
    if (at === this.#program.deployAt) this.#startWorker(2);
    if (at === this.#cancelAt) this.#cancelling = this.#cancel();
    await this.#cancelling;
    // The root's worker is slow to pass the cancellation on.
    if (this.#begun !== undefined && command.id === this.#rootId) await this.#settle(1);
  }

  async #cancel(): Promise<void> {
    const isAccepted = await this.#flow.cancel(this.#rootId);
    const runs = [...(await collect(this.#flow.list())), ...(await collect(this.#flow.history()))];
    const begun = new Set(runs.flatMap(({ steps }) => steps.map(({ name }) => name)));
    const hasCompleted = runs.some(({ id, state }) => id === this.#rootId && state === 'completed');
    if (isAccepted === (hasCompleted || this.#isPastPivot('', begun)))
      this.problems.push(`cancel returned ${isAccepted}`);
    if (isAccepted) this.#begun = begun;
  }

  #callAt(path: string): Call {
    return path.split('').reduce((call, at) => call.calls?.[Number(at)] as Call, this.#program.root);
  }

  #isPastPivot(path: string, begun: ReadonlySet<string>): boolean {
    return (
      this.#callAt(path).calls?.some(({ pivot }, at) => pivot && this.#isPastPivot(path + at, begun)) ??
      begun.has(path)
    );
  }

  #expectAllowed(path: string): void {
    const begun = this.#begun;
    if (
      begun !== undefined &&
      !path.split('').some((_, at) => this.#isPastPivot(path.slice(0, at + 1), begun))
    )
      this.problems.push(`the pivot ${path} began below a cancelled run`);
  }

  #expectStable(what: string, value: unknown): void {
    if (value === undefined || (this.#values.get(what) ?? value) !== value)
      this.problems.push(`${what} is missing or has changed`);
    this.#values.set(what, value);
  }

  /** Waits until at most this many runs can go on. A run that version 1 leaves to version 2 looks suspended for a moment. */
  async #settle(activeMax: number = 0): Promise<void> {
    const { cluster } = this.#channel;
    await until('the runs are idle', async () => {
      cluster.advance(1);
      const { appliedIndex } = cluster.status;
      for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate);
      const { ready, received } = (await this.#client.queue('family').summary()).counts;
      return ready + received <= activeMax && cluster.status.appliedIndex === appliedIndex;
    });
  }
}

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

test('with a cancellation at any boundary, each effect has one key, no forbidden pivot begins, and every run ends', async () => {
  const programs = fc.record({
    root: children(2),
    overlap: fc.boolean(),
    deployAt: fc.nat(12),
    bytesMax: fc.constantFrom(0, 1, 400),
  });
  const property = fc.property(programs, async (program) => {
    for (let cancelAt = 0, isReached = true; isReached; cancelAt++) {
      await using family = new Family(program, cancelAt);
      expect([await family.play(), family.problems], `cancelled at ${cancelAt}`).toEqual([[], []]);
      isReached = cancelAt < family.boundaries;
    }
  });
  await fc.assert(property, { numRuns: cases(12), endOnFailure: true });
});
