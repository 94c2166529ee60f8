/**
 * `npm run stress -- turns [--only GROUP,…] [--json]`: drives every built-in request, watch and background task whose cost
 * depends on stored data, at its limit, alone and 16 at once. It prints the CPU time of the node's longest turn, and fails
 * if a request fails. Needs Linux.
 */

import { setTimeout as pause } from 'node:timers/promises';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { KvorumTarget } from '../../../bench/targets/kvorum.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { COPIES, list, type TurnCase } from './turn-case.ts';
import { TurnGauge } from './turn-gauge.ts';
import { TURN_GROUPS } from './turn-groups.ts';

const TARGET_MS = 100;
const TIMEOUTS = { timeoutMs: 300_000, silenceMaxMs: 300_000 };
/** Time for the gauge's next timer, and for work that follows a response. */
const REST_MS = 100;

const flags = scriptFlags('stress -- turns', {
  only: { type: 'string', default: Object.keys(TURN_GROUPS).join(',') },
  port: { type: 'string', default: '27960' },
  json: { type: 'boolean', default: false },
});
const gauge = new TurnGauge();
try {
  for (const group of flags.only.split(',')) await runGroup(group);
} finally {
  gauge.close();
}

async function runGroup(group: string): Promise<void> {
  const cases = TURN_GROUPS[group];
  if (cases === undefined) throw new Error(`--only takes ${Object.keys(TURN_GROUPS).join(', ')}`);
  if (!flags.json) console.info(`\n${group.padEnd(66)}alone, ms  16 at once`);
  const target = await KvorumTarget.create({
    firstPort: Number(flags.port),
    size: 1,
    nodeFlags: group === 'operations' ? [`--machine=${import.meta.dirname}/../restores/ledger.ts`] : [],
    environment: gauge.environment,
  });
  const client = connect(target.cluster.endpoints, TIMEOUTS);
  try {
    await target.start();
    for (const each of cases) await runCase(client, each);
  } finally {
    await client.close();
    await target.stop();
  }
}

async function runCase(client: Client, each: TurnCase): Promise<void> {
  const { name, isAtomic = false, isSingle = false } = each;
  try {
    const aloneMs = await measure(() => each.run(client, 0));
    const togetherMs = isSingle
      ? undefined
      : await measure(() => Promise.all(list(COPIES - 1, (at) => each.run(client, at + 1))));
    const excess = isAtomic ? '  one atomic entry' : `  above ${TARGET_MS} ms`;
    const remark = Math.max(aloneMs, togetherMs ?? 0) > TARGET_MS ? excess : '';
    const row = `  ${name.padEnd(64)}${String(aloneMs).padStart(9)}${String(togetherMs ?? '').padStart(12)}${remark}`;
    console.info(flags.json ? JSON.stringify({ name, aloneMs, togetherMs, isAtomic }) : row);
  } catch (error) {
    console.error(`  ${name} failed: ${String(error)}`);
    process.exitCode = 1;
  }
}

async function measure(work: () => Promise<unknown>): Promise<number> {
  gauge.takeLongestMs();
  await work();
  await pause(REST_MS);
  return gauge.takeLongestMs();
}
