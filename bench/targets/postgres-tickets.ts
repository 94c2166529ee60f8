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
 * syncs every commit to disk, as Kvorum does. With standbys, a commit also waits until one of them has synced it.
 */
export class PostgresTickets implements Servers, TicketStore {
  readonly name: string;
  readonly servers: Servers = this;
  readonly #data = new PostgresDirectory(USER);
  readonly #port: number;
  readonly #clients: Client[] = [];
  readonly #standbyPorts: readonly number[];
  readonly #processes: ChildProcess[] = [];
  #sent = 0;
  pids: readonly number[] = [];

  private constructor(port: number, standbyPorts: readonly number[]) {
    this.name = standbyPorts.length === 0 ? 'postgres' : 'postgres-quorum';
    this.#port = port;
    this.#standbyPorts = standbyPorts;
  }

  static async create(firstPort: number, standbys: number): Promise<PostgresTickets> {
    const [port = firstPort, ...others] = await freePorts(firstPort, 1 + standbys);
    return new PostgresTickets(port, others);
  }

  get directory(): string {
    return this.#data.path;
  }

  get endpoints(): readonly string[] {
    return [`postgres://${USER}@127.0.0.1:${this.#port}/postgres`];
  }

  async start(): Promise<void> {
    const quorum = this.#standbyPorts.length > 0 && { synchronous_standby_names: 'ANY 1 (*)' };
    this.#processes.push(this.#data.serve(this.#port, { ...SETTINGS, ...quorum }));
    await waitUntil({ what: 'PostgreSQL', timeoutMs: READY_MS }, () =>
      this.#connect().catch(() => undefined),
    );
    while (this.#clients.length < CONNECTIONS) await this.#connect();
    await this.#startStandbys();
    await this.rows({ text: SCHEMA });
    const text = "SELECT pid FROM pg_stat_activity WHERE backend_type <> 'autovacuum worker'";
    const rows = [...(await this.rows<{ pid: number }>({ text }))];
    for (const port of this.#standbyPorts) {
      const standby = await connectTo(port);
      rows.push(...(await standby.query<{ pid: number }>(`${text} AND pid <> pg_backend_pid()`)).rows);
      await standby.end();
    }
    this.pids = rows.map(({ pid }) => pid);
  }

  async load(count: number): Promise<number> {
    const text = 'INSERT INTO tickets SELECT * FROM json_populate_recordset(NULL::tickets, $1)';
    for (let from = 0; from < count; from += ROWS_PER_LOAD) {
      const tickets = ticketsBetween(from, Math.min(from + ROWS_PER_LOAD, count));
      await this.rows({ text, values: [JSON.stringify(tickets)] });
    }
    await this.rows({ text: 'VACUUM ANALYZE tickets' });
    const [size] = await this.rows<{ bytes: string }>({
      text: "SELECT pg_total_relation_size('tickets') AS bytes",
    });
    return Number(size?.bytes);
  }

  async insert({ id, email, status, createdAt }: Ticket): Promise<void> {
    await this.rows({ name: 'insert', text: INSERT, values: [id, email, status, createdAt] });
  }

  pageBefore({ status, createdAt }: Ticket): Promise<readonly Ticket[]> {
    return this.rows({ name: 'page', text: PAGE, values: [status, createdAt] }, PAGE_CONNECTIONS);
  }

  async deleteNewest(from: number): Promise<void> {
    await this.rows({
      text: 'DELETE FROM tickets WHERE "createdAt" >= $1',
      values: [ticketAt(from).createdAt],
    });
    await this.rows({ text: 'VACUUM ANALYZE tickets' });
  }

  async addIndex(name: string): Promise<void> {
    await this.rows({ text: `CREATE INDEX CONCURRENTLY "${name}" ON tickets ("createdAt")` });
  }

  /** The vacuum removes the index entries, which Kvorum does at once. */
  async deleteAll(): Promise<number> {
    const text = 'WITH deleted AS (DELETE FROM tickets RETURNING 1) SELECT count(*) FROM deleted';
    const [row] = await this.rows<{ count: string }>({ text });
    await this.rows({ text: 'VACUUM tickets' });
    return Number(row?.count);
  }

  async stop(): Promise<void> {
    for (const server of this.#processes) {
      if (server.exitCode !== null || server.signalCode !== null) continue;
      const exited = once(server, 'exit');
      // An immediate shutdown, unlike SIGKILL, releases the shared memory.
      server.kill('SIGQUIT');
      await exited;
    }
    this.#data.remove();
  }

  async #startStandbys(): Promise<void> {
    for (const port of this.#standbyPorts) {
      this.#data.copyForStandby(this.#port, `standby-${port}`);
      this.#processes.push(this.#data.serve(port, SETTINGS, `standby-${port}`));
    }
    const text = "SELECT pid FROM pg_stat_replication WHERE sync_state = 'quorum' AND state = 'streaming'";
    await waitUntil({ what: 'the standbys', timeoutMs: READY_MS }, async () =>
      (await this.rows({ text })).length === this.#standbyPorts.length ? true : undefined,
    );
  }

  async #connect(): Promise<number> {
    return this.#clients.push(await connectTo(this.#port));
  }

  async rows<Row extends object>(
    query: QueryConfig,
    connections: number = CONNECTIONS,
  ): Promise<readonly Row[]> {
    const client = present(this.#clients[this.#sent++ % connections], 'the server has started');
    return (await client.query<Row>(query)).rows;
  }
}

async function connectTo(port: number): Promise<Client> {
  const client = new Client({ host: '127.0.0.1', port, user: USER, database: 'postgres', pipeline: true });
  client.on('error', () => undefined); // the client's queries fail too, and report the error
  await client.connect();
  return client;
}
