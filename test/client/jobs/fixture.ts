import { onTestFinished } from 'vitest';
import { type DefinedJob, defineJob } from '../../../src/client/jobs/define-job.ts';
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
