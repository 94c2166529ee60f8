import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { Client, type QueryConfig } from 'pg';
import { waitUntil } from '../../cluster/wait-until.ts';
import { present } from '../../src/lib/base/assert.ts';
import { freePorts } from './free-ports.ts';
import { PostgresDirectory } from './postgres-directory.ts';
import type { Servers } from './target.ts';
import { PAGE_TICKETS, type Ticket, ticketAt, ticketsBetween, type TicketStore } from './tickets.ts';

const USER = 'bench';
const READY_MS = 30_000;
/** Each connection commits one insert at a time, so this many inserts can share a sync of the write-ahead log. */
const CONNECTIONS = 32;
/** Pages are fastest on a few connections. */
const PAGE_CONNECTIONS = 4;
const ROWS_PER_LOAD = 10_000;
/** Everything fits into the shared buffers, and no checkpoint starts during a measurement. */
const SETTINGS = {
  fsync: 'on',
  synchronous_commit: 'on',
  shared_buffers: '1GB',
  max_wal_size: '4GB',
  checkpoint_timeout: '1h',
  // Each statement is planned once.
  plan_cache_mode: 'force_generic_plan',
};
const SCHEMA = `
  CREATE TABLE tickets (
    id text PRIMARY KEY, email text NOT NULL UNIQUE, status text NOT NULL, "createdAt" timestamptz NOT NULL
  );
  CREATE INDEX ON tickets (status, "createdAt")`;
const INSERT = 'INSERT INTO tickets VALUES ($1, $2, $3, $4)';
const PAGE = `SELECT * FROM tickets WHERE status = $1 AND "createdAt" < $2 ORDER BY "createdAt" DESC LIMIT ${PAGE_TICKETS}`;

/**
 * One PostgreSQL server on this host, and `pg` in this process, with prepared statements on pipelined connections. It
 * syncs every commit to disk, as Kvorum does, but has no replica.
 */
export class PostgresTickets implements Servers, TicketStore {
  readonly name = 'postgres';
  readonly servers: Servers = this;
  readonly #data = new PostgresDirectory(USER);
  readonly #port: number;
  readonly #clients: Client[] = [];
  #process: ChildProcess | undefined;
  #sent = 0;
  pids: readonly number[] = [];

  private constructor(port: number) {
    this.#port = port;
  }

  static async create(firstPort: number): Promise<PostgresTickets> {
    const [port = firstPort] = await freePorts(firstPort, 1);
    return new PostgresTickets(port);
  }

  get directory(): string {
    return this.#data.path;
  }

  async start(): Promise<void> {
    this.#process = this.#data.serve(this.#port, SETTINGS);
    await waitUntil({ what: 'PostgreSQL', timeoutMs: READY_MS }, () =>
      this.#connect().catch(() => undefined),
    );
    while (this.#clients.length < CONNECTIONS) await this.#connect();
    await this.#rows({ text: SCHEMA });
    const text = "SELECT pid FROM pg_stat_activity WHERE backend_type <> 'autovacuum worker'";
    this.pids = (await this.#rows<{ pid: number }>({ text })).map(({ pid }) => pid);
  }

  async load(count: number): Promise<number> {
    const text = 'INSERT INTO tickets SELECT * FROM json_populate_recordset(NULL::tickets, $1)';
    for (let from = 0; from < count; from += ROWS_PER_LOAD) {
      const tickets = ticketsBetween(from, Math.min(from + ROWS_PER_LOAD, count));
      await this.#rows({ text, values: [JSON.stringify(tickets)] });
    }
    await this.#rows({ text: 'VACUUM ANALYZE tickets' });
    const [size] = await this.#rows<{ bytes: string }>({
      text: "SELECT pg_total_relation_size('tickets') AS bytes",
    });
    return Number(size?.bytes);
  }

  async insert({ id, email, status, createdAt }: Ticket): Promise<void> {
    await this.#rows({ name: 'insert', text: INSERT, values: [id, email, status, createdAt] });
  }

  pageBefore({ status, createdAt }: Ticket): Promise<readonly Ticket[]> {
    return this.#rows({ name: 'page', text: PAGE, values: [status, createdAt] }, PAGE_CONNECTIONS);
  }

  async deleteNewest(from: number): Promise<void> {
    await this.#rows({
      text: 'DELETE FROM tickets WHERE "createdAt" >= $1',
      values: [ticketAt(from).createdAt],
    });
    await this.#rows({ text: 'VACUUM ANALYZE tickets' });
  }

  async stop(): Promise<void> {
    const server = this.#process;
    if (server?.exitCode === null && server.signalCode === null) {
      const exited = once(server, 'exit');
      // An immediate shutdown, unlike SIGKILL, releases the shared memory.
      server.kill('SIGQUIT');
      await exited;
    }
    this.#data.remove();
  }

  async #connect(): Promise<Client> {
    const address = { host: '127.0.0.1', port: this.#port, user: USER, database: 'postgres' };
    const client = new Client({ ...address, pipeline: true });
    client.on('error', () => undefined); // its queries fail too
    await client.connect();
    this.#clients.push(client);
    return client;
  }

  async #rows<Row extends object>(query: QueryConfig, connections = CONNECTIONS): Promise<readonly Row[]> {
    const client = present(this.#clients[this.#sent++ % connections], 'the server has started');
    return (await client.query<Row>(query)).rows;
  }
}
