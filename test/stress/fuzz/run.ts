/**
 * `npm run stress -- fuzz [--cases N --seed S --only TARGET --from N]`: feeds each target N hostile inputs. None may be
 * misinterpreted or crash the process. Prints the slowest case of each target. `--only HTTP` runs all targets with this
 * word in their names. The target `listeners` starts real servers, and by default runs fewer cases.
 *
 * A failure reports the number and the seed of its case. With `--only`, `--seed`, `--from` and `--cases 1`, that case
 * runs alone.
 */

import { randomInt } from 'node:crypto';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { fuzz, type FuzzResult } from './fuzz.ts';
import { LISTENERS, listenerTarget } from './listener-target.ts';
import { Servers } from './servers.ts';
import { TARGETS } from './targets.ts';

const flags = scriptFlags('stress -- fuzz', {
  cases: { type: 'string' },
  seed: { type: 'string', default: String(randomInt(2 ** 20)) },
  from: { type: 'string', default: '0' },
  only: { type: 'string' },
});
const CASES = 100_000;
const LISTENER_CASES = 2_000;
const BATCH = 10_000;
const NONE = { number: 0, ms: 0 };

/** Substring of the names of the targets to run. */
const { only = '' } = flags;
await using servers = new Servers();
const all = [...TARGETS, listenerTarget(servers)];
const targets = all.filter(({ name }) => name.includes(only));
if (targets.length === 0) {
  console.error(`no such target: ${only}. There are ${all.map(({ name }) => name).join('; ')}`);
  process.exit(2);
}
const seed = Number(flags.seed);
console.info(`seed ${seed}`);
let total = 0;
for (const target of targets) {
  if (target.name === LISTENERS) await servers.start();
  const count = Number(flags.cases ?? (target.name === LISTENERS ? LISTENER_CASES : CASES));
  let sum: FuzzResult = { target: target.name, cases: 0, taken: 0, slowest: NONE, seconds: 0 };
  for (let done = 0; done < count; done += BATCH) {
    const cases = Math.min(BATCH, count - done);
    const part = await fuzz(target, seed, Number(flags.from) + done, cases);
    sum = {
      target: target.name,
      cases: sum.cases + cases,
      taken: sum.taken + part.taken,
      slowest: part.slowest.ms > sum.slowest.ms ? part.slowest : sum.slowest,
      seconds: sum.seconds + part.seconds,
    };
    if (Math.floor(sum.cases / 1_000_000) > Math.floor((sum.cases - cases) / 1_000_000)) report(sum);
  }
  report(sum);
  total += sum.cases;
}
console.info(`${total} hostile inputs, none taken for something else`);

function report({ target, cases, taken, slowest, seconds }: FuzzResult): void {
  const rate = Math.round(cases / Math.max(seconds, 0.001));
  const share = ((100 * taken) / Math.max(cases, 1)).toFixed(1);
  const { number, ms } = slowest;
  console.info(
    `${target}: ${cases} cases, ${rate}/s, ${share}% taken, slowest ${ms.toFixed(1)} ms (case ${number})`,
  );
}
