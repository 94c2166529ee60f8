/** Runs workflows through the public API, with workers that a test can crash at any commit. */

import { expect, onTestFinished } from 'vitest';
import { z } from 'zod';
import type { Reply } from '../../../src/client/calls/call.ts';
import { Client } from '../../../src/client/client.ts';
import type { ClusterChannel } from '../../../src/client/cluster-channel.ts';
import { type DefinedWorkflow, defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import type { WorkflowClient, WorkflowRunRecord } from '../../../src/client/workflows/workflow-client.ts';
import type { WorkflowRun } from '../../../src/client/workflows/workflow-run.ts';
import { QUEUES } from '../../../src/core/machine/features/queue/queue-requests.ts';
import type { QueueCommand, QueueResult } from '../../../src/core/machine/features/queue/queue-types.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { MemoryChannel } from '../../../src/testing/memory/memory-channel.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { until } from '../../support/until.ts';

export interface AnyTypes {
  readonly input: any;
  readonly sent: any;
  readonly result: any;
  readonly returned: any;
  readonly signals: Record<string, any>;
  readonly sentSignals: Record<string, any>;
}
export type Run = WorkflowRun<AnyTypes>;
export type Handler = (run: Run, t: Trial, input: any) => unknown;

/** Where a test runs: it returns a channel, and closes it when the test has finished if it is the test's own. */
export type Site = () => ClusterChannel;

export const inMemory: Site = () => {
  const channel = new MemoryChannel({ time: 'real' });
  onTestFinished(() => channel.close());
  return channel;
};

export interface TrialOptions {
  readonly input?: unknown;
  readonly deadlineMs?: number;
  readonly signals?: readonly string[];
  /** The handler of the workflow `t.child`. */
  readonly child?: Handler;
  readonly onBoundary?: () => Promise<void> | void;
}

const SIGNALS = ['packed', 'go', 'approved', 'item', 'add', 'stop'];
const CRASHED = new StoreError('CLOSED', 'the worker has crashed');
const counter = { trials: 0 };

/** A worker's process. Once it has crashed, its actions go on, but nothing that it sends arrives. */
export class Process {
  readonly client: Client;
  readonly #base: ClusterChannel;
  readonly #receipts = new Map<string, object>();
  #hasCrashed = false;

  constructor(base: ClusterChannel, onBoundary: (command: object) => Promise<void> | void) {
    this.#base = base;
    const command: ClusterChannel['command'] = async (machine, make, options, shape) => {
      const body = make() as QueueCommand | { kind: 'txn' };
      const isCommit = body.kind === 'turn' || body.kind === 'txn';
      if (isCommit && !this.#hasCrashed) await onBoundary(body);
      if (this.#hasCrashed && body.kind !== 'leave') throw CRASHED;
      const reply = await base.command(
        machine,
        () => body,
        options,
        (each: Reply) => each,
      );
      const result = reply.result as QueueResult;
      if (result.kind === 'received' && 'queue' in body)
        for (const { id, receipt } of result.messages)
          this.#receipts.set(`${body.queue}/${id}`, { queue: body.queue, id, receipt });
      if (isCommit && !this.#hasCrashed) await onBoundary(body);
      if (!this.#hasCrashed) return shape(reply);
      await this.#expireReceipts();
      throw CRASHED;
    };
    const overrides: Record<PropertyKey, unknown> = { command, close: async () => {} };
    const get = (_: object, name: PropertyKey) => {
      const value = overrides[name] ?? Reflect.get(base, name);
      return typeof value === 'function' ? value.bind(base) : value;
    };
    this.client = new Client({}, new Proxy<ClusterChannel>(base, { get }));
  }

  async crash(): Promise<void> {
    this.#hasCrashed = true;
    await this.#expireReceipts();
  }

  /** Does at once what the visibility timeout does after 30 s. */
  async #expireReceipts(): Promise<void> {
    for (const [key, receipt] of this.#receipts) {
      this.#receipts.delete(key);
      await this.#base.command(
        QUEUES,
        () => ({ kind: 'give-back', ...receipt }),
        {},
        () => undefined,
      );
    }
  }
}

/** One run of a workflow of its own. */
export class Trial {
  readonly calls: unknown[] = [];
  readonly client: Client;
  readonly name: string = `flow-${++counter.trials}`;
  readonly child: DefinedWorkflow<AnyTypes>;
  id = 0;
  readonly #channel: ClusterChannel;
  readonly #options: TrialOptions;
  readonly #processes: Process[] = [];
  #handler: Handler;
  #version = 1;

  constructor(channel: ClusterChannel, handler: Handler, options: TrialOptions = {}) {
    this.#channel = channel;
    this.#handler = handler;
    this.#options = options;
    this.client = new Client({}, channel);
    this.child = this.#define(`${this.name}-child`, 1);
  }

  get definition(): DefinedWorkflow<AnyTypes> {
    return this.#define(this.name, this.#version, this.#options.deadlineMs);
  }

  get flow(): WorkflowClient<AnyTypes> {
    return this.client.workflow(this.definition);
  }

  /** Returns an action that notes `what` in `calls`. */
  readonly did = (what: unknown, result?: unknown) => (): unknown => (this.calls.push(what), result);

  async start(): Promise<void> {
    this.id = await this.flow.start(this.#options.input ?? {});
  }

  /** Crashes the worker, if there is one, and starts another. */
  async deploy(handler: Handler = this.#handler, version: number = this.#version): Promise<void> {
    this.#handler = handler;
    this.#version = version;
    const crashed = this.#processes.at(-1);
    const process = new Process(this.#channel, () => this.#options.onBoundary?.());
    this.#processes.push(process);
    await crashed?.crash();
    void crashed?.client.close();
    const options = { signals: false, retryMs: () => 1, stopMs: 0, concurrency: 100 };
    const pairs = [
      [this.definition, handler],
      [this.child, this.#options.child],
    ] as const;
    for (const [workflow, code] of pairs)
      if (code !== undefined)
        process.client
          .workflow(workflow)
          .work((input, run) => code(run, this, input), options)
          .done.catch(() => {});
  }

  async close(): Promise<void> {
    for (const process of this.#processes) await process.client.close();
  }

  /** Waits until the run has ended or failed, and checks how, and which actions have run. */
  async is(state: string, calls?: readonly unknown[]): Promise<WorkflowRunRecord> {
    const run = await this.until(({ state }) => !['ready', 'received', 'delayed', 'behind'].includes(state));
    expect(`${run.state}${run.state === state ? '' : `: ${run.reason}`}`).toBe(state);
    if (calls !== undefined) expect(this.calls).toEqual(calls);
    return run;
  }

  async refused(pattern: RegExp, calls?: readonly unknown[]): Promise<void> {
    expect((await this.is('failed', calls)).reason).toMatch(pattern);
  }

  /** Waits until the run is suspended. */
  suspended(): Promise<WorkflowRunRecord> {
    return this.until(({ state }) => state === 'delayed');
  }

  until(isMet: (run: WorkflowRunRecord) => boolean): Promise<WorkflowRunRecord> {
    return until(`the run of ${this.name} has ${isMet.toString()}`, async () => {
      const run = await this.flow.getRun(this.id);
      return run !== undefined && isMet(run) && run;
    });
  }

  #define(name: string, version: number, deadlineMs?: number) {
    const signals = Object.fromEntries((this.#options.signals ?? SIGNALS).map((each) => [each, z.any()]));
    const options = {
      input: z.any(),
      signals,
      version,
      history: 'full',
      ...(deadlineMs && { deadlineMs }),
    } as const;
    return defineWorkflow(name, options) as DefinedWorkflow<AnyTypes>;
  }
}

/** Starts a run and a worker, which end with the test. */
export async function play(site: Site, handler: Handler, options: TrialOptions = {}): Promise<Trial> {
  captureWarnings();
  const trial = new Trial(site(), handler, options);
  onTestFinished(() => trial.close());
  await trial.start();
  await trial.deploy();
  return trial;
}

/** A promise that a test resolves. */
export function gate(): { readonly opened: Promise<void>; readonly open: () => void } {
  let open!: () => void;
  return { opened: new Promise<void>((resolve) => (open = resolve)), open };
}
