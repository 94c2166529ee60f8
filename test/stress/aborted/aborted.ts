/**
 * `npm run stress -- aborted [--requests N] [--seed S] [--http 1.1|2]`: sends requests through a real gateway and
 * aborts a tenth of them at a random point. Exits with 1 if the gateway then holds more memory, sockets or listeners
 * than before, or if another request was affected.
 */

import { randomInt } from 'node:crypto';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { versionsOf } from '../../system/processes/gateway/http-versions.ts';
import { formatResourceUsage } from './find-leaks.ts';
import { runAborted } from './run-aborted.ts';

const flags = scriptFlags('stress -- aborted', {
  requests: { type: 'string', default: '1000000' },
  seed: { type: 'string', default: String(randomInt(2 ** 31)) },
  http: { type: 'string' },
});

/** Divisor for the number of warm-up requests, which compile code and fill caches. */
const WARM_UP_SHARE = 20;

// Exiting also stops the nodes and the gateway.
process.once('SIGINT', () => process.exit(130));

const requests = Number(flags.requests);
const warmUp = Math.ceil(requests / WARM_UP_SHARE);
console.info(`seed ${flags.seed}`);
const { aborted, before, after, problems } = await runAborted({
  requests,
  warmUp,
  seed: Number(flags.seed),
  versions: versionsOf(flags.http),
  say: (line) => console.info(line),
});
console.info(`
after ${warmUp} requests: ${formatResourceUsage(before)}
after ${requests} requests: ${formatResourceUsage(after)}`);
for (const problem of problems) console.error(`wrong: ${problem}`);
if (problems.length > 0) process.exitCode = 1;
const summary = problems.length === 0 ? 'nothing is left of them' : `${problems.length} things are wrong`;
console.info(`${requests} requests, ${aborted} aborted: ${summary}`);
