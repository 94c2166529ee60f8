import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { Client } from '../../../src/client/client.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { MemoryChannel } from '../../../src/testing/memory/memory-channel.ts';
import { cases } from '../../support/cases.ts';

const BACKLOG = 1_500;
const ROUND = 256;
const ttlMs = 1_000;
const codes = defineCollection('codes', { schema: z.object({ id: z.string() }), key: 'id' });

interface Writer {
  /** Writes records with a deadline, in one entry. */
  write(client: Client, ids: readonly string[]): Promise<unknown>;
  count(client: Client): Promise<number>;
}

const WRITERS: Readonly<Record<string, Writer>> = {
  keys: {
    write: (client, ids) =>
      client
        .txn()
        .do(...ids.map((id) => op.put(id, '', { ttlMs })))
        .commit(),
    count: (client) => client.kv.count({ prefix: 'code/' }),
  },
  documents: {
    write: (client, ids) =>
      client.collection(codes).insertMany(
        ids.map((id) => ({ id })),
        { ttlMs },
      ),
    count: (client) => client.collection(codes).count(),
  },
  'delayed messages': {
    write: (client, ids) =>
      client
        .txn()
        .do(...ids.map((id) => client.queue('q').op.send(id, { delayMs: ttlMs })))
        .commit(),
    count: async (client) => (await client.queue('q').counts()).delayed,
  },
};

test.each(Object.entries(WRITERS))(
  'a bulk write of %s expires as many overdue ones, and none early',
  async (_, writer) => {
    const sizes = fc.array(fc.integer({ min: 2, max: 700 }), { minLength: 3, maxLength: 6 });
    const property = fc.property(sizes, async (counts) => {
      const channel = new MemoryChannel({ time: 'virtual' });
      await using client = new Client({}, channel);
      let next = 0;
      const write = (length: number) =>
        writer.write(
          client,
          Array.from({ length }, () => `code/${next++}`),
        );
      await write(BACKLOG);
      // Unlike the store's `advance`, this lets the leader add no entries of its own.
      channel.cluster.clock.advance(2 * ttlMs);
      for (const count of counts) {
        await write(count);
        const fresh = next - BACKLOG;
        expect(await writer.count(client)).toBe(fresh + Math.max(0, BACKLOG - ROUND - fresh));
      }
    });
    await fc.assert(property, { numRuns: cases(6) });
  },
);
