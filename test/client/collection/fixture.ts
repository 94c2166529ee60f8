import { onTestFinished } from 'vitest';
import { z } from 'zod';
import type { UntypedCollection } from '../../../src/client/collection/collections-client.ts';
import {
  type DefinedCollection,
  defineCollection,
} from '../../../src/client/collection/define-collection.ts';
import { type MemoryStore, memoryStore } from '../../../src/testing/memory/memory-store.ts';

export interface Ticket {
  id: string;
  email: string;
  status: 'open' | 'done';
  createdAt: Date;
}

type Tickets<Indexes> = DefinedCollection<{
  document: Ticket;
  input: Ticket;
  key: string;
  indexes: Indexes & { id: readonly [string] };
}>;

export const ticketSchema: z.ZodObject<{ [Name in keyof Ticket]: z.ZodType<Ticket[Name], Ticket[Name]> }> =
  z.object({
    id: z.string(),
    email: z.string(),
    status: z.enum(['open', 'done']),
    createdAt: z.date(),
  });

export const tickets: Tickets<{ byEmail: readonly [string]; byStatus: readonly [Ticket['status'], Date] }> =
  defineCollection('tickets', {
    schema: ticketSchema,
    key: 'id',
    indexes: { byEmail: { on: ['email'], unique: true }, byStatus: { on: ['status', 'createdAt'] } },
  });

/** The same collection, with a number to increment. */
export const viewedTickets = defineCollection('tickets', {
  schema: ticketSchema.extend({ views: z.number().optional() }),
  key: 'id',
  indexes: { byEmail: { on: ['email'], unique: true }, byStatus: { on: ['status', 'createdAt'] } },
}) as unknown as typeof tickets;

/** The same collection, as a deployment without indexes defines it. */
export const plainTickets: Tickets<unknown> = defineCollection('tickets', {
  schema: ticketSchema,
  key: 'id',
});

export function ticket(number: number, changes: object = {}): Ticket {
  const fields = {
    email: `${number}@example.com`,
    status: 'open',
    createdAt: new Date(number * 1_000),
  } as const;
  return { id: `t${number}`, ...fields, ...changes };
}

export function open(): MemoryStore {
  const store = memoryStore({ time: 'virtual' });
  onTestFinished(() => store.close());
  return store;
}

export function idsOf({ documents }: { readonly documents: readonly { readonly id: string }[] }): string[] {
  return documents.map(({ id }) => id);
}

/** Inserts the tickets from 0 to below `count`. */
export async function fill(
  collection: { insert(ticket: Ticket): Promise<unknown> },
  count: number,
): Promise<void> {
  for (let from = 0; from < count; from += 500) {
    const length = Math.min(500, count - from);
    await Promise.all(Array.from({ length }, (_, at) => collection.insert(ticket(from + at))));
  }
}

/** Defines the collection `things` with the key `id`, for a test whose schemas or documents are generated. */
export function defineThings(schema: unknown, options: object = {}): DefinedCollection<UntypedCollection> {
  return defineCollection('things', { schema, key: 'id', ...options } as never) as never;
}

/** A filter or an update function that must not run. */
export function uncalled(): never {
  throw new Error('the function was called');
}
