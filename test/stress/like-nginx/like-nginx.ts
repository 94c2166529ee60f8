/**
 * `npm run stress -- like-nginx [--requests N] [--seed S] [--http 1.1|2]`: differential test that sends realistic
 * client requests through a gateway and through nginx with the same routes. Exits with 1 if a request reaches a
 * different service or the bytes differ, unless the manual documents the difference.
 */

import { randomInt } from 'node:crypto';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { versionsOf } from '../../system/processes/gateway/http-versions.ts';
import { runLikeNginx } from './run-like-nginx.ts';

const flags = scriptFlags('stress -- like-nginx', {
  requests: { type: 'string', default: '1000000' },
  seed: { type: 'string', default: String(randomInt(2 ** 31)) },
  http: { type: 'string' },
});

// Exiting also stops the nodes and the gateway.
process.once('SIGINT', () => process.exit(130));

const requests = Number(flags.requests);
console.info(`seed ${flags.seed}`);
const problems = await runLikeNginx({
  requests,
  seed: Number(flags.seed),
  versions: versionsOf(flags.http),
  say: (line) => console.info(line),
});
for (const problem of problems) console.error(`\n${problem}`);
if (problems.length > 0) process.exitCode = 1;
console.info(`${requests} requests: ${problems.length} differences that the manual does not name`);
