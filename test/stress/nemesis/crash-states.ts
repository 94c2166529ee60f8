/**
 * `npm run stress -- crash-states [--states 1000] [--fs ext4|xfs] [--only NAME,…] [--seed S] [--previous COMMIT]`: records
 * scenarios on real file systems, rebuilds the disks as power cuts could have left them, and checks each such state.
 * Unlike `power-cuts`, it also drops, reorders and tears the writes that a device has not flushed. It needs root and FUSE.
 *
 * The seed selects the cuts, but each recording differs, so the files of a failed state are kept. On a host where other
 * processes create mount namespaces, run it under `unshare --mount`, since those would keep its disks in use.
 */

import { createHash, randomInt } from 'node:crypto';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { errorMessage } from '../../../src/lib/base/errors.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { freePorts } from '../../support/free-ports.ts';
import { RELEASES } from '../../system/releases/releases.ts';
import { hostTimeMs, LOSSES, type PowerCut } from '../faults/disk-journal.ts';
import type { FileSystemType } from '../faults/loop-disk.ts';
import { RecordedDisk } from '../faults/recorded-disk.ts';
import { exitOnSignals } from './arena.ts';
import { COMMAND_SCENARIOS } from './crash-states/command-scenarios.ts';
import { NODE_SCENARIOS } from './crash-states/node-scenarios.ts';
import { readFiles } from './crash-states/read-files.ts';
import type { Check, Scenario } from './crash-states/scenario.ts';
import { Testbed } from './crash-states/testbed.ts';

type Files = readonly (readonly [path: string, bytes: Buffer])[];

const SCENARIOS = { ...NODE_SCENARIOS, ...COMMAND_SCENARIOS };

const flags = scriptFlags('stress -- crash-states', {
  states: { type: 'string', default: '1000' },
  fs: { type: 'string', default: 'ext4' },
  only: { type: 'string', default: Object.keys(SCENARIOS).join() },
  seed: { type: 'string', default: String(randomInt(2 ** 31)) },
  previous: { type: 'string', default: RELEASES.at(-1)!.commit },
});
const type: FileSystemType =
  flags.fs === 'ext4' || flags.fs === 'xfs' ? flags.fs : refuse('--fs is ext4 or xfs');
const chosen = flags.only
  .split(',')
  .map((name) => ({ name, ...(SCENARIOS[name] ?? refuse(`there is no scenario ${name}`)) }));
if (!(Number(flags.states) > 0)) refuse('--states is a positive number');
const missing = RecordedDisk.missing(type);
if (missing !== undefined) refuse(`crash states need ${missing}`);

exitOnSignals();
console.info(`seed ${flags.seed}, ${type}`);
const random = new SeededRandom(Number(flags.seed));
const weights = chosen.reduce((sum, { weight }) => sum + weight, 0);
const total = { states: 0, failed: 0 };
for (const scenario of chosen) {
  const states = Math.ceil((Number(flags.states) * scenario.weight) / weights);
  const beginMs = performance.now();
  for (let left = states; left > 0;) left -= await checkRecording(scenario, left);
  total.states += states;
  console.info(`${scenario.name}: ${states} states, ${((performance.now() - beginMs) / 1000).toFixed(0)} s`);
}
console.info(`${total.states} states, ${total.failed} failed`);
process.exit(total.failed === 0 ? 0 : 1);

/** Records a scenario once, and checks its distinct states up to a maximum. Returns their number. */
async function checkRecording(
  scenario: Scenario & { readonly name: string },
  statesMax: number,
): Promise<number> {
  using bed = new Testbed(scenario.disks, type, await freePorts(3));
  const { check, cuts } = await record(scenario, bed);
  const seen = new Set<string>();
  for (const cut of cuts) {
    if (seen.size === statesMax) break;
    for (const disk of bed.disks) await disk.mountAfter(cut, random);
    const files = bed.disks.flatMap(({ path }, at) =>
      Array.from(readFiles(path), ([name, bytes]) => [`disk${at + 1}/${name}`, bytes] as const),
    );
    const digest = digestOf(files);
    if (!seen.has(digest)) {
      seen.add(digest);
      await check(cut.timeMs).catch((error: unknown) => {
        total.failed++;
        console.error(`FAILED ${scenario.name}, ${cut.loss}, kept in ${keep(files)}: ${errorMessage(error)}`);
      });
      await bed.stopAll();
    }
    for (const disk of bed.disks) await disk.unmount();
  }
  return seen.size;
}

/** Returns the cuts at the end and at the marked moments, and then those just before each flush in random order. */
async function record(
  scenario: Scenario,
  bed: Testbed,
): Promise<{ readonly check: Check; readonly cuts: readonly PowerCut[] }> {
  for (const disk of bed.disks) await disk.create();
  let beginMs = hostTimeMs();
  const cuts: PowerCut[] = [];
  const mark = (): number => {
    const timeMs = hostTimeMs();
    cuts.unshift({ timeMs, loss: 'dropped' });
    return timeMs;
  };
  const check = await scenario.record({
    bed,
    random,
    previous: flags.previous,
    mark,
    begin: () => (beginMs = hostTimeMs()),
  });
  const endMs = mark();
  await bed.stopAll();
  for (const disk of bed.disks) await disk.unmount();
  const others = bed.disks
    .flatMap(({ flushTimesMs }) => flushTimesMs.filter((timeMs) => timeMs > beginMs && timeMs < endMs))
    .map((timeMs) => ({ timeMs, loss: random.pick(LOSSES) }));
  while (others.length > 0) cuts.push(...others.splice(random.integer(0, others.length - 1), 1));
  return { check, cuts };
}

function digestOf(files: Files): string {
  const hash = createHash('sha1');
  // The growth of a spare segment, which holds only zeros, makes no new state.
  for (const [path, bytes] of files) hash.update(path).update(path.endsWith('spare.segment') ? '' : bytes);
  return hash.digest('hex');
}

function keep(files: Files): string {
  const directory = mkdtempSync(join(tmpdir(), 'kvorum-failed-state-'));
  for (const [path, bytes] of files) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), bytes);
  }
  return directory;
}

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}
