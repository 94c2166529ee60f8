import { setImmediate } from 'node:timers/promises';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Reply } from '../../../src/client/calls/call.ts';
import { Client } from '../../../src/client/client.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import type { JobRun } from '../../../src/client/jobs/job-run.ts';
import type { CallOptions } from '../../../src/client/options.ts';
import type { Transaction } from '../../../src/client/txn/transact.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { MemoryChannel } from '../../../src/testing/memory/memory-channel.ts';
import { cases } from '../../support/cases.ts';
import { off } from './fixture.ts';
import {
  execute,
  GAVE_UP,
  isPossible,
  type Observed,
  type Program,
  program,
  type Runtime,
  valueOf,
} from './workflow-programs.ts';

const flow = defineJob('flow', { result: { text: field.text({ max: 1_000 }) }, attempts: 200 });

/** Whether the worker crashes at a boundary, which is the commit of a step or a wait, and on which side of it. */
type Crash = 'none' | 'before' | 'after';

class CrashingChannel extends MemoryChannel {
  /** The crashes at the first boundaries. The last one repeats. */
  crashes: Crash[] = [];

  override async command<T>(
    machine: string,
    make: () => unknown,
    options: CallOptions,
    shape: (reply: Reply) => T,
  ): Promise<T> {
    const isBoundary = /"kind":"(step|wait)"/.test(JSON.stringify(make()));
    const crash = isBoundary ? (this.crashes.length > 1 ? this.crashes.shift() : this.crashes[0]) : 'none';
    if (crash === 'none') return super.command(machine, make, options, shape);
    if (crash === 'after') await super.command(machine, make, options, shape);
    throw new StoreError('SESSION_EXPIRED', 'the worker has crashed');
  }
}

function runtimeOf(run: JobRun, called: Set<string>): Runtime {
  return {
    step: (name, { behaviour, turns }) => {
      const action = async (tx: Transaction): Promise<string> => {
        for (let turn = 0; turn < turns; turn++) await setImmediate();
        if (behaviour === 'gives-up') throw run.giveUp(GAVE_UP);
        if (behaviour === 'flaky' && called.size < called.add(name).size) throw new Error(valueOf(name));
        tx.put(`effect/${name}`, '');
        return valueOf(name);
      };
      return run.step(name, action, { undo: (_, tx) => tx.put(`undo/${name}`, '') });
    },
    wait: (name) => run.waitFor(name, { timeoutMs: 1_000 }),
    giveUp: () => run.giveUp(GAVE_UP),
  };
}

async function observe(
  node: Program,
  crashes: readonly Crash[],
  signal: true | undefined,
): Promise<Observed> {
  const channel = Object.assign(new CrashingChannel([], 'virtual'), { crashes: [...crashes] });
  await using client = new Client({}, channel);
  const [job, called] = [client.job(flow), new Set<string>()];
  const id = await job.send({});
  job.work(async (_, run) => ({ text: await execute(node, runtimeOf(run, called)) }), {
    ...off,
    retryMs: () => 0,
  });
  for (let message; (message = await client.queue('flow').get(id)) !== undefined; await setImmediate()) {
    if (message.state === 'failed') throw new Error(`the job is dead-lettered: ${message.reason}`);
    const awaited = message.steps?.find(({ state }) => state === 'waiting');
    if (awaited !== undefined && signal) await job.signal(id, awaited.name);
    else if (message.state === 'delayed') channel.cluster.advance(1_000);
  }
  const committed = async (prefix: string): Promise<readonly string[]> => {
    const { entries } = await client.kv.range({ prefix });
    expect(entries.filter(({ version }) => version > 1)).toEqual([]);
    return entries
      .toSorted((one, other) => one.modRevision - other.modRevision)
      .map(({ key }) => key.slice(prefix.length));
  };
  const result = await job.result(id).then(
    ({ text }) => text,
    (error: StoreError) => (error.code === 'JOB_FAILED' ? GAVE_UP : error.message),
  );
  return { effects: await committed('effect/'), undone: await committed('undo/'), result };
}

test(
  'with restarts at any boundaries, a handler does what some run without restarts does',
  { timeout: 600_000 },
  async () => {
    const someCrashes = fc.array(fc.constantFrom<Crash>('none', 'none', 'before', 'after'), {
      maxLength: 12,
    });
    await fc.assert(
      fc.asyncProperty(
        program,
        someCrashes,
        fc.constantFrom(true as const, undefined),
        async (node, some, signal) => {
          for (const crashes of [['after'], [...some, 'none']] as const) {
            const observed = await observe(node, crashes, signal);
            const run = { crashes, observed };
            expect({ run, isPossible: await isPossible(node, observed, signal) }).toEqual({
              run,
              isPossible: true,
            });
          }
        },
      ),
      { numRuns: cases(300) },
    );
  },
);
