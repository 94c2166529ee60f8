/** The tickets that the benchmarks of collections store, and what they do with them. */

import type { Servers } from './target.ts';

export interface Ticket {
  readonly id: string;
  readonly email: string;
  readonly status: 'open' | 'done';
  readonly createdAt: Date;
}

/** A store of tickets with a primary key, a unique index on `email`, and an index on `status` and `createdAt`. */
export interface TicketStore {
  readonly servers: Servers;
  /** Loads the tickets from 0 to `count` - 1 in bulk. Resolves to the space that they take with their indexes, in bytes. */
  load(count: number): Promise<number>;
  insert(ticket: Ticket): Promise<void>;
  /** Returns the newest `PAGE_TICKETS` tickets that have the status of this one and are older. */
  pageBefore(ticket: Ticket): Promise<readonly Ticket[]>;
  /** Deletes the tickets from `from` to `to` - 1, which are the newest. */
  deleteNewest(from: number, to: number): Promise<void>;
  /** Adds an index on `createdAt` without blocking writes, and waits until it is complete. */
  addIndex(name: string): Promise<void>;
  /** Deletes all tickets, and returns their number. */
  deleteAll(): Promise<number>;
  /** The addresses of the nodes, or the URL of the database. */
  readonly endpoints: readonly string[];
}

export const PAGE_TICKETS = 50;
const FIRST_MS = Date.UTC(2030, 0, 1);

/** Returns the ticket with this number. Later tickets are newer, but their ids and addresses are in no order. */
export function ticketAt(at: number): Ticket {
  return {
    id: `ticket-${scrambled(at, 0x9e_37_79_b1)}`,
    email: `user-${scrambled(at, 0x85_eb_ca_6b)}@example.com`,
    status: at % 4 === 0 ? 'done' : 'open',
    createdAt: new Date(FIRST_MS + at * 1_000),
  };
}

/** Returns the tickets from `from` to `to` - 1. */
export function ticketsBetween(from: number, to: number): readonly Ticket[] {
  return Array.from({ length: to - from }, (_, at) => ticketAt(from + at));
}

/** An odd factor maps different numbers to different texts. */
function scrambled(at: number, factor: number): string {
  return (Math.imul(at, factor) >>> 0).toString(16).padStart(8, '0');
}
