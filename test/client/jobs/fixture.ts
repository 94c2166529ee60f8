import { onTestFinished } from 'vitest';
import { type DefinedJob, defineJob } from '../../../src/client/jobs/define-job.ts';
import type { JobRun } from '../../../src/client/jobs/job-run.ts';
import type { JobWorker } from '../../../src/client/jobs/job-worker.ts';
import type { ListedMessage } from '../../../src/core/machine/features/queue/queue-types.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { type MemoryStore, memoryStore } from '../../../src/testing/memory/memory-store.ts';

export const mail: DefinedJob<{ readonly to: string }, unknown> = defineJob('mail', {
  fields: { to: field.text({ max: 100 }) },
});
export const sum: DefinedJob<{ readonly of: readonly number[] }, { readonly sum: number }> = defineJob(
  'sum',
  {
    fields: { of: field.list(field.integer(), { max: 9 }) },
    result: { sum: field.integer() },
  },
);
export const off = { signals: false } as const;
export const DAY_MS = 86_400_000;

export function open(): MemoryStore {
  const store = memoryStore({ time: 'virtual' });
  onTestFinished(() => store.close());
  return store;
}

export async function listed(store: MemoryStore): Promise<readonly ListedMessage[]> {
  const found: ListedMessage[] = [];
  for await (const message of store.queue('mail').list()) found.push(message);
  return found;
}

export const flow: DefinedJob<object, unknown> = defineJob('flow', { attempts: 3 });
export const day: { readonly timeoutMs: number } = { timeoutMs: DAY_MS };

export function startWorker(
  store: MemoryStore,
  handler: (run: JobRun) => Promise<unknown>,
): JobWorker<object, unknown> {
  return store.job(flow).work((_, run) => handler(run), { ...off, concurrency: 1 });
}

/** Starts a worker, sends one job, and runs it as far as it gets without time passing. */
export async function start(store: MemoryStore, handler: (run: JobRun) => Promise<unknown>): Promise<number> {
  startWorker(store, handler);
  const id = await store.job(flow).send({}, { unique: 'one' });
  await store.runDueJobs();
  return id;
}

/** Returns the steps of a run of `flow`, in its queue or in the history. */
export async function stepsOf(
  store: MemoryStore,
  id: number | string,
): Promise<readonly string[] | undefined> {
  return (await store.queue('flow').getRun(id))?.steps.map(({ name, state }) => `${name} ${state}`);
}
