import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual, promisify } from 'node:util';
import { z } from 'zod';
import { defineCollection } from '../../src/client/collection/define-collection.ts';
import { openSnapshot } from '../../src/sql/sql.ts';
import type { Bench, Benchmark, Measurements, Subject } from '../benchmark.ts';
import { exactCpuSeconds } from '../measure/usage.ts';
import { hasPostgres } from '../targets/postgres-directory.ts';
import { PostgresTickets } from '../targets/postgres-tickets.ts';
import { ticketAt } from '../targets/tickets.ts';
import { startKvorum, TICKETS_QUICK } from './collections.ts';

/** What sql-report.mjs prints. */
interface SqlReport {
  readonly rows: readonly unknown[];
  /** CPU time of the whole process, including its start. */
  readonly cpuMicros: number;
  readonly clientPeakMib: number;
  /** Time of the statement on the loaded snapshot, which converts the columns that it names. */
  readonly statementMs: number;
  readonly totalMs: number;
}

const DOCUMENTS = 300_000;
const REFRESHED_DOCUMENTS = 100_000;
const CHANGES = 100;
const PER_LOAD = 10_000;
const REPORT = fileURLToPath(new URL('../measure/sql-report.mjs', import.meta.url));
const STATEMENT = `
  SELECT to_month AS month, status, count(*)::INTEGER AS payments, sum(amount)::INTEGER AS revenue
  FROM (SELECT extract(month FROM "paidAt")::INTEGER AS to_month, * FROM payments) AS paid
  JOIN tickets ON tickets.id = "ticketId" GROUP BY 1, 2 ORDER BY 1, 2`;
const PAYMENTS = defineCollection('payments', {
  schema: z.object({
    id: z.string(),
    ticketId: z.string(),
    amount: z.number(),
    paidAt: z.date(),
    note: z.string(),
  }),
  key: 'id',
});
const PAYMENTS_TABLE =
  'CREATE TABLE payments (id text PRIMARY KEY, "ticketId" text, amount bigint, "paidAt" timestamptz, note text)';

/** Each measurement of Kvorum starts a process that loads a snapshot. PostgreSQL only runs the statement. */
export const SQL_BENCHMARK: Benchmark = {
  name: 'sql',
  asks: `a join with a group by over ${DOCUMENTS.toLocaleString('en')} documents of two collections`,
  bars: [
    { figure: 'clientCpuPerDocument', wants: 'at most', bar: 15, unit: ' µs' },
    { figure: 'clientPeakMib', wants: 'at most', bar: 400, unit: ' MiB' },
  ],
  rounds: 3,
  begin: async (bench) => {
    const count = bench.isQuick ? TICKETS_QUICK : DOCUMENTS / 2;
    const { cluster, pids } = await loadKvorum(bench, count);
    let rows: unknown;
    const measure = async (): Promise<Measurements> => {
      const before = exactCpuSeconds(pids);
      const { stdout } = await promisify(execFile)(process.execPath, [
        REPORT,
        cluster.endpoints.join(),
        STATEMENT,
      ]);
      const { rows: found, cpuMicros, ...report } = JSON.parse(stdout) as SqlReport;
      rows = found;
      return {
        ...report,
        clientCpuPerDocument: cpuMicros / (2 * count),
        serversCpuSeconds: exactCpuSeconds(pids) - before,
      };
    };
    return [{ name: 'kvorum', measure }, ...(await postgresSubjects(bench, count, () => rows))];
  },
};

/** Compares the CPU time of client and servers for a first report with that for a refresh and a second report. */
export const SQL_REFRESH_BENCHMARK: Benchmark = {
  name: 'sql-refresh',
  asks: `the join of \`sql\` over ${REFRESHED_DOCUMENTS.toLocaleString('en')} documents, and again after ${CHANGES} changes`,
  bars: [{ figure: 'percentOfFirst', wants: 'at most', bar: 10, unit: ' %' }],
  rounds: 5,
  begin: async (bench) => {
    const count = bench.isQuick ? TICKETS_QUICK : REFRESHED_DOCUMENTS / 2;
    const { client, pids } = await loadKvorum(bench, count);
    const cpuMs = (): number => 1_000 * exactCpuSeconds([process.pid, ...pids]);
    let rows: unknown;
    const measure = async (): Promise<Measurements> => {
      const start = cpuMs();
      await using snapshot = await openSnapshot(client, ['tickets', 'payments']);
      await snapshot.query(STATEMENT);
      const firstCpuMs = cpuMs() - start;
      for (let at = 0; at < CHANGES; at++)
        await client
          .collection(PAYMENTS)
          .update(`payment-${Math.floor((at * count) / CHANGES)}`, { note: `seen at ${snapshot.revision}` });
      const changed = cpuMs();
      await snapshot.refresh();
      ({ rows } = await snapshot.query(STATEMENT));
      const reportCpuMs = cpuMs() - changed;
      return { firstCpuMs, reportCpuMs, percentOfFirst: (100 * reportCpuMs) / firstCpuMs };
    };
    return [{ name: 'kvorum', measure }, ...(await postgresSubjects(bench, count, () => rows))];
  },
};

async function loadKvorum(
  bench: Bench,
  count: number,
): Promise<Awaited<ReturnType<typeof startKvorum>>['servers']> {
  const kvorum = await startKvorum(bench);
  await kvorum.load(count);
  for (const payments of paymentBatches(count))
    await kvorum.servers.client.collection(PAYMENTS).insertMany(payments);
  return kvorum.servers;
}

async function postgresSubjects(
  bench: Bench,
  count: number,
  kvorumRows: () => unknown,
): Promise<readonly Subject[]> {
  if (!hasPostgres()) {
    bench.note('PostgreSQL is not installed, so SQL is not compared with it');
    return [];
  }
  const postgres = await bench.start(await PostgresTickets.create(bench.nextPort(), 0));
  await postgres.load(count);
  await postgres.rows({ text: PAYMENTS_TABLE });
  const text = 'INSERT INTO payments SELECT * FROM json_populate_recordset(NULL::payments, $1)';
  for (const payments of paymentBatches(count))
    await postgres.rows({ text, values: [JSON.stringify(payments)] });
  await postgres.rows({ text: 'VACUUM ANALYZE payments' });
  const measure = async (): Promise<Measurements> => {
    const startMs = performance.now();
    const rows = await postgres.rows({ text: STATEMENT });
    const statementMs = performance.now() - startMs;
    if (!isDeepStrictEqual(rows, kvorumRows() ?? rows))
      throw new Error('Kvorum and PostgreSQL return different rows');
    // Measure the CPU time in a second run without parallel workers, whose CPU time is lost when they exit.
    const before = exactCpuSeconds(postgres.pids);
    await postgres.rows({ text: `SET LOCAL max_parallel_workers_per_gather = 0; ${STATEMENT}` });
    return {
      statementMs,
      totalMs: statementMs,
      reportCpuMs: 1_000 * (exactCpuSeconds(postgres.pids) - before),
    };
  };
  return [{ name: postgres.name, measure }];
}

/** A payment for each ticket. With its note, the two have about 250 bytes on average. */
function* paymentBatches(count: number): Generator<NonNullable<typeof PAYMENTS.types>['input'][]> {
  for (let from = 0; from < count; from += PER_LOAD)
    yield Array.from({ length: Math.min(PER_LOAD, count - from) }, (_, offset) => {
      const at = from + offset;
      const paidAt = new Date(Date.UTC(2030, at % 12, 15));
      return {
        id: `payment-${at}`,
        ticketId: ticketAt(at).id,
        amount: at % 997,
        paidAt,
        note: `${at} `.repeat(40),
      };
    });
}
