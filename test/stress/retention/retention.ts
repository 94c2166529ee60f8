/**
 * `npm run stress -- retention [--orders N] [--days N] [--kept-days N] [--step-days N] [--mib N] [--kills N] [--api-rounds N]`: passes
 * years of orders through a small store, in compressed time. It exits with 1 unless memory and disk stay flat, and
 * each order is in the archive or in the store exactly once. Then it drives the HTTP API for 30 days on a store of
 * 1 MiB, whose size must level off as the manual says. `--orders 0` runs only that part.
 *
 * The Raft log and the state's value files fill to their fixed sizes during the first 100,000 orders or so. A shorter
 * run reports that as growth.
 */

import { randomInt } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { sizeText } from '../../../src/lib/text/size.ts';
import { runApiRetention } from './api-retention.ts';
import { growthOf, runRetention } from './run-retention.ts';

/** Largest growth that counts as flat. Without the archive, the last third would need 1.5 times the middle third. */
const GROWTH_MAX = 1.2;
const MEASURES = ['stateBytes', 'memoryBytes', 'rssBytes', 'diskBytes'] as const;

const flags = scriptFlags('stress -- retention', {
  orders: { type: 'string', default: '200000' },
  days: { type: 'string', default: '1095' },
  'kept-days': { type: 'string', default: '90' },
  'step-days': { type: 'string', default: '3' },
  mib: { type: 'string', default: '64' },
  kills: { type: 'string', default: '30' },
  'api-rounds': { type: 'string', default: '25' },
  port: { type: 'string', default: String(randomInt(20_000, 30_000)) },
});

const printRow = (cells: readonly string[]): void =>
  console.info(cells.map((cell) => cell.padStart(13)).join(''));
const path = mkdtempSync(join(tmpdir(), 'kvorum-retention-'));
const common = { port: Number(flags.port) };
const wrong = [...(flags.orders === '0' ? [] : await checkShop()), ...(await checkApi())];
for (const problem of wrong) console.error(`wrong: ${problem}`);
if (wrong.length === 0) rmSync(path, { recursive: true });
else {
  console.info(`data and archive: ${path}`);
  process.exitCode = 1;
}

async function checkShop(): Promise<readonly string[]> {
  printRow(['day', ...MEASURES]);
  const { archived, inStore, samples, problems } = await runRetention({
    path,
    ...common,
    orders: Number(flags.orders),
    days: Number(flags.days),
    keptDays: Number(flags['kept-days']),
    stepDays: Number(flags['step-days']),
    stateBytesMax: Number(flags.mib) * 2 ** 20,
    kills: Number(flags.kills),
    onSample: (sample) =>
      printRow([String(sample.day), ...MEASURES.map((measure) => sizeText(sample[measure]))]),
  });
  printRow(['growth', ...MEASURES.map((measure) => growthOf(samples, measure).toFixed(2))]);
  console.info(`${archived} orders are in the archive, and ${inStore} in the store`);
  const growing = MEASURES.filter((measure) => growthOf(samples, measure) > GROWTH_MAX);
  return [...problems, ...growing.map((measure) => `${measure} keeps growing`)];
}

function checkApi(): Promise<readonly string[]> {
  printRow(['day', 'HTTP API', 'manual']);
  return runApiRetention({
    ...common,
    path: join(path, 'api'),
    stateBytesMax: 2 ** 20,
    rounds: Number(flags['api-rounds']),
    onDay: (day, ...sizes) => printRow([String(day), ...sizes.map((bytes) => sizeText(bytes))]),
  });
}
