/**
 * A process that runs one statement on the tickets and payments, and prints what it cost. Arguments: endpoints, statement.
 * It is JavaScript and imports the package, since the cost would otherwise include stripping types.
 */

import { connect } from 'kvorum/client';
import { openSnapshot } from 'kvorum/sql';

const [endpoints = '', statement = ''] = process.argv.slice(2);
const client = connect(endpoints, { timeoutMs: 60_000 });
const snapshot = await openSnapshot(client, ['tickets', 'payments']);
const loadedMs = performance.now();
const { rows } = await snapshot.query(statement);
const totalMs = performance.now();
const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
const usage = { cpuMicros: userCPUTime + systemCPUTime, clientPeakMib: maxRSS / 1_024 };
console.log(JSON.stringify({ rows, ...usage, statementMs: totalMs - loadedMs, totalMs }));
await client.close();
