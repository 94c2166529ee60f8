/**
 * `npm run stress -- interruptions [--only NAME,…] [--points N] [--minutes N] [--seed S] [--port P]`: ends each command of
 * scenarios.ts after each of its side effects, or starts a second copy there. It repeats the command or follows its advice, and
 * exits with 1 if the result differs from that of an undisturbed run. The seed chooses the order, and each point's interruption.
 */

import { createHash, randomInt } from 'node:crypto';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { errorMessage } from '../../../src/lib/base/errors.ts';
import { clusterPort } from '../../support/worker-ports.ts';
import { runTrial, runUndisturbed, type Trial } from './run-trial.ts';
import { SCENARIOS } from './scenarios.ts';

/** Taken in turn. A closed pipe is rare, since it has the same effect at most points. */
const KINDS: readonly Trial['how'][] = [
  'SIGKILL',
  'twice',
  'SIGINT',
  'SIGKILL',
  'pipe',
  'SIGINT',
  'SIGKILL',
  'twice',
];

const flags = scriptFlags('stress -- interruptions', {
  only: { type: 'string', default: Object.keys(SCENARIOS).join() },
  points: { type: 'string', default: 'Infinity' },
  minutes: { type: 'string', default: 'Infinity' },
  seed: { type: 'string', default: process.env['SEED'] ?? String(randomInt(2 ** 31)) },
  port: { type: 'string', default: String(clusterPort()) },
});
const port = Number(flags.port);
// The current trial must finish, since Ctrl-C does not reach its processes.
const stopping = new AbortController();
for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => stopping.abort());
const isFinished = (): boolean =>
  stopping.signal.aborted || performance.now() > Number(flags.minutes) * 60_000;
const tally: Record<string, number> = {};

for (const name of shuffle(flags.only.split(','))) {
  if (isFinished()) break;
  const scenario = SCENARIOS[name];
  if (scenario === undefined) throw new Error(`--only takes ${Object.keys(SCENARIOS).join(', ')}`);
  const { state, points } = await runUndisturbed(scenario, port);
  console.info(`${name}: ${points.length} points, ${JSON.stringify(state)}`);
  for (const [at, point] of shuffle(points).slice(0, Number(flags.points)).entries()) {
    if (isFinished()) break;
    const how = KINDS[(at + Number(flags.seed)) % KINDS.length]!;
    const outcome = await runTrial(scenario, { ...point, how }, state, port).catch((error: unknown) => {
      console.error(
        `${errorMessage(error)}\nReplay: npm run stress -- interruptions --only ${name} --seed ${flags.seed}`,
      );
      process.exitCode = 1;
      return 'WRONG';
    });
    tally[outcome] = (tally[outcome] ?? 0) + 1;
    console.info(`  ${outcome.padEnd(8)}${how.padEnd(8)}${point.name} #${point.nth}`);
  }
}
console.info(tally);
if (stopping.signal.aborted) process.exitCode ??= 130;

function shuffle<Item>(items: readonly Item[]): readonly Item[] {
  const keyOf = (item: Item): string =>
    createHash('sha256')
      .update(JSON.stringify([flags.seed, item]))
      .digest('hex');
  return items.toSorted((one, other) => keyOf(one).localeCompare(keyOf(other)));
}
