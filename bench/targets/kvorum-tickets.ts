import { z } from 'zod';
import type { Client } from '../../src/client/client.ts';
import type { Collection } from '../../src/client/collection/collection.ts';
import { defineCollection } from '../../src/client/collection/define-collection.ts';
import type { Operation } from '../../src/client/txn/operations.ts';
import { runAll } from '../measure/closed-load.ts';
import { usageOf } from '../measure/usage.ts';
import type { KvorumTarget } from './kvorum.ts';
import { PAGE_TICKETS, type Ticket, ticketsBetween, type TicketStore } from './tickets.ts';

export interface TicketSchema {
  /** Whether the schema adds defaults, so that each insert parses its output again. */
  readonly hasDefaults?: boolean;
}

const MIB = 1024 * 1024;
const TICKETS_PER_TXN = 250;
const TICKETS_PER_CALL = 5_000;
const TXNS_IN_FLIGHT = 8;

const schema = z.object({
  id: z.string(),
  email: z.string(),
  status: z.enum(['open', 'done']),
  createdAt: z.date(),
});
const indexes = {
  byEmail: { on: ['email'], unique: true },
  byStatus: { on: ['status', 'createdAt'] },
} as const;
const OPTIONS = { schema, key: 'id', indexes } as const;
/** The same tickets, to which the schema adds two defaults. */
const WITH_DEFAULTS = {
  ...OPTIONS,
  schema: schema.extend({ priority: z.number().default(3), tags: z.array(z.string()).default([]) }),
} as unknown as typeof OPTIONS;
const TICKETS = defineCollection('tickets', OPTIONS);

/** Tickets in a collection of a Kvorum cluster, with a zod schema. Pages are linearizable. */
export class KvorumTickets implements TicketStore {
  readonly servers: KvorumTarget;
  readonly #client: Client;
  readonly #tickets: Collection<NonNullable<typeof TICKETS.types>>;

  /** @param define - that of the build to which the client belongs */
  constructor(
    servers: KvorumTarget,
    define: typeof defineCollection = defineCollection,
    { hasDefaults = false }: TicketSchema = {},
  ) {
    this.servers = servers;
    this.#client = servers.client;
    this.#tickets = this.#client.collection(define(TICKETS.name, hasDefaults ? WITH_DEFAULTS : OPTIONS));
  }

  get endpoints(): readonly string[] {
    return this.servers.cluster.endpoints;
  }

  /** The space is the growth of a node's resident memory, which includes its history, its log and its JavaScript heap. */
  async load(count: number): Promise<number> {
    const rssBytes = (): number => (usageOf(this.servers.pids)?.rssMib ?? 0) * MIB;
    const before = rssBytes();
    if (typeof this.#tickets.insertMany !== 'function') await this.insertBetween(0, count);
    else
      for (let from = 0; from < count; from += TICKETS_PER_CALL)
        for (const { error } of await this.#tickets.insertMany(
          ticketsBetween(from, Math.min(from + TICKETS_PER_CALL, count)),
        ))
          if (error !== undefined) throw error;
    return rssBytes() - before;
  }

  /** Inserts in transactions, which every release with collections can do. */
  insertBetween(from: number, to: number): Promise<void> {
    return this.#inTxns(from, to, (ticket) => this.#tickets.op.insert(ticket));
  }

  async insert(ticket: Ticket): Promise<void> {
    await this.#tickets.insert(ticket);
  }

  async pageBefore({ status, createdAt }: Ticket): Promise<readonly Ticket[]> {
    const range = { equal: [status], lt: createdAt, reverse: true, limit: PAGE_TICKETS } as const;
    return (await this.#tickets.query('byStatus', range)).documents;
  }

  deleteNewest(from: number, to: number): Promise<void> {
    return this.#inTxns(from, to, ({ id }) => this.#tickets.op.delete(id));
  }

  /** Adds an index, as a new deployment would, and waits for its backfill. */
  async addIndex(name: string): Promise<void> {
    const more = { ...indexes, [name]: { on: ['createdAt'] } } as const;
    await this.#client
      .collection(defineCollection(TICKETS.name, { schema, key: 'id', indexes: more }))
      .ready();
  }

  /** Deletes all tickets by an index, and returns their number. */
  deleteAll(): Promise<number> {
    return this.#tickets.deleteMany('byStatus');
  }

  #inTxns(from: number, to: number, operationOn: (ticket: Ticket) => Operation<unknown>): Promise<void> {
    const commit = async (txn: number): Promise<void> => {
      const first = from + txn * TICKETS_PER_TXN;
      const operations = ticketsBetween(first, Math.min(first + TICKETS_PER_TXN, to)).map(operationOn);
      const { kind } = await this.#client
        .txn()
        .do(...operations)
        .commit();
      if (kind !== 'success') throw new Error(`a transaction of tickets ended as ${kind}`);
    };
    return runAll(commit, { inFlight: TXNS_IN_FLIGHT, count: Math.ceil((to - from) / TICKETS_PER_TXN) });
  }
}
