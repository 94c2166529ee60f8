/** A process that runs one statement on the tickets and payments, and prints what it cost. Arguments: endpoints, statement. */

import { connect } from '../../src/client/client.ts';
import { openSnapshot } from '../../src/sql/sql.ts';

export interface SqlReport {
  readonly rows: readonly unknown[];
  /** CPU time of the whole process, including its start. */
  readonly cpuMicros: number;
  readonly clientPeakMib: number;
  /** Time of the statement on the loaded snapshot, which converts the columns that it names. */
  readonly statementMs: number;
  readonly totalMs: number;
}

const [endpoints = '', statement = ''] = process.argv.slice(2);
const client = connect(endpoints, { timeoutMs: 60_000 });
const snapshot = await openSnapshot(client, ['tickets', 'payments']);
const loadedMs = performance.now();
const { rows } = await snapshot.query(statement);
const totalMs = performance.now();
const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
const usage = { cpuMicros: userCPUTime + systemCPUTime, clientPeakMib: maxRSS / 1_024 };
console.log(JSON.stringify({ rows, ...usage, statementMs: totalMs - loadedMs, totalMs } satisfies SqlReport));
await client.close();
