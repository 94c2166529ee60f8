/**
 * `npm run stress -- seeds [--minutes N --seeds N --only PATH]` runs the fast properties with new seeds, by default for
 * five minutes, and prints each failure with the command that replays it. With `--seeds`, every file gets every seed.
 */

import { randomInt } from 'node:crypto';
import { resolve } from 'node:path';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { runWithSeed } from './run-with-seed.ts';
import { findSeededFiles } from './seeded-files.ts';

const ROOT = resolve(import.meta.dirname, '../../..');
/** Average time that a file gets for each seed. A slower file skips seeds, so that the others get many more. */
const FILE_SHARE_MS = 250;

const flags = scriptFlags('stress -- seeds', {
  minutes: { type: 'string' },
  seeds: { type: 'string' },
  only: { type: 'string', default: 'test/' },
});
const minutes = positive('minutes', flags.minutes ?? (flags.seeds === undefined ? '5' : undefined));
const seedsMax = positive('seeds', flags.seeds);
const files = findSeededFiles(ROOT).filter((file) => file.includes(flags.only));
if (files.length === 0) refuse(`no fast test with '${flags.only}' in its path depends on the seed`);

const signal =
  minutes === Infinity ? new AbortController().signal : AbortSignal.timeout(Math.ceil(minutes * 60_000));
const spentMs = new Map<string, number>();
let seeds = 0;
let runs = 0;
let failed = 0;
while (seeds < seedsMax && !signal.aborted) {
  // The fastest file sets the share if all are slow, so that no seed is left without a file.
  const spent = files.map((file) => spentMs.get(file) ?? 0);
  const allowedMs = Math.max(seeds * FILE_SHARE_MS, Math.min(...spent));
  const due = flags.seeds === undefined ? files.filter((_, at) => spent[at]! <= allowedMs) : files;
  const seed = randomInt(2 ** 31);
  const { durationsMs, failures } = await runWithSeed(ROOT, seed, due, signal);
  for (const [file, ms] of durationsMs) spentMs.set(file, (spentMs.get(file) ?? 0) + ms);
  for (const { title, message, replay } of failures)
    console.info(`FAILED ${title}\n${message}\nReplay: ${replay}\n`);
  seeds += 1;
  runs += durationsMs.size;
  failed += failures.length;
  console.info(
    `seed ${String(seed).padEnd(10)}  ${durationsMs.size} of ${due.length} files, ${failures.length} failures`,
  );
}
console.info(`${seeds} seeds, ${runs} runs of ${spentMs.size} of ${files.length} files, ${failed} failures`);
if (failed > 0 || runs === 0) process.exitCode = 1;

function positive(flag: string, text: string | undefined): number {
  if (text === undefined) return Infinity;
  return Number(text) > 0 ? Number(text) : refuse(`--${flag} takes a positive number, not '${text}'`);
}

function refuse(why: string): never {
  console.error(why);
  process.exit(2);
}
