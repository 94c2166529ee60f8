/**
 * `npm run stress -- permissions [--requests N --seed S]`: authorizes random requests from random users, and compares
 * each decision with the rules in the manual. It also executes a tenth as many requests against complete stores, and
 * searches the responses for data that the user may not read. It prints every problem, and fails if there are any.
 */

import { randomInt } from 'node:crypto';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { comparePermissions } from './compare.ts';
import { findLeaks } from './leaks.ts';

const BATCH = 10_000;
const SHOWN_MAX = 20;

const flags = scriptFlags('stress -- permissions', {
  requests: { type: 'string', default: '100000' },
  seed: { type: 'string', default: String(randomInt(2 ** 20)) },
});
const requests = Number(flags.requests);
let allowed = 0;
let differences = 0;
for (let done = 0; done < requests; done += BATCH) {
  const seed = Number(flags.seed) + done / BATCH;
  const compared = comparePermissions(seed, Math.min(BATCH, requests - done));
  allowed += compared.allowed;
  for (const difference of compared.differences)
    if (++differences <= SHOWN_MAX) console.info(`seed ${seed}: ${JSON.stringify(difference)}`);
}
const { shown, wrong } = findLeaks(Number(flags.seed), requests / 10);
for (const line of wrong.slice(0, SHOWN_MAX)) console.info(line);
console.info(`${requests} requests, ${allowed} of them allowed: ${differences} differences`);
console.info(
  `${shown} secrets were shown to users who may read them, and ${wrong.length} requests went too far`,
);
if (differences + wrong.length > 0) process.exitCode = 1;
