/** A command uses every flag that it accepts: the flag changes its requests, output or files, or is refused. */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Command, Option } from 'commander';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { createProgram } from '../../../../cli/program.ts';
import { assert } from '../../../../src/lib/base/assert.ts';
import { tryOr } from '../../../../src/lib/base/try-or.ts';
import { cases } from '../../../support/cases.ts';
import { findJsonError, leavesOf, typed } from '../../all-options.ts';
import { FILES, FLAG_VALUES, LINES, SEED_LINES, VALUES } from './command-lines.ts';
import { SHARED_FLAGS, UNCHANGING_FLAGS, UNTRIED_COMMANDS, UNTRIED_FLAGS } from './exceptions.ts';
import { findDifferences, type Fixture, recordRun, runAt, startCluster } from './recorded-run.ts';

const ALL = leavesOf(await createProgram(''));
const TRIED = ALL.filter(([path, command]) => !isUntried(path) && ownFlagsOf(command, path).length > 0);

let fixture: Fixture;
let orderId: string;
beforeAll(async () => {
  // With a constant date, two runs of one line differ only in random values.
  vi.setSystemTime(Date.now());
  const directory = mkdtempSync(join(tmpdir(), 'kvorum-flags-'));
  const files = join(directory, 'files');
  mkdirSync(files);
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(files, name), text);
  const cluster = await startCluster();
  for (const line of SEED_LINES) {
    const { status, stderr } = await runAt(cluster, line.split(' '), files);
    assert(status === 0, `${line} succeeds, without ${stderr}`);
  }
  const { stdout } = await runAt(cluster, ['shop', 'order', 'list', 'ann', '--json'], files);
  orderId = /"orderId":(\d+)/.exec(stdout)![1]!;
  fixture = {
    directory,
    commands: cluster.seen.flatMap(({ frame }) => (frame.kind === 'command' ? frame : [])),
  };
  await cluster.close();
});
afterAll(() => {
  vi.useRealTimers();
  rmSync(fixture.directory, { recursive: true });
});

const [SAMPLE = []] = await fc.sample(
  fc.subarray([...TRIED], { minLength: cases(TRIED.length), maxLength: cases(TRIED.length) }),
  { numRuns: 1 },
);

test.each(SAMPLE)('each flag of "%s" has an effect, or is refused', async (path, command) => {
  const unused = new Set<string>();
  for (const line of LINES[path] ?? [''])
    for (const flag of await findUnusedFlags(
      `${path} ${line.replace('ORDER', orderId)}`.trim(),
      command,
      ownFlagsOf(command, path),
    ))
      unused.add(`${path} ${flag}`);
  const excepted = Object.keys(UNCHANGING_FLAGS).filter((name) => name.startsWith(`${path} --`));
  expect([...unused].toSorted()).toEqual(excepted.toSorted());
});

test('every line and exception names a command', () => {
  const paths = ALL.map(([path]) => path);
  expect(Object.keys(LINES).filter((name) => !paths.includes(name))).toEqual([]);
  const named = Object.keys({ ...UNCHANGING_FLAGS, ...UNTRIED_FLAGS }).map((name) => name.split(' --')[0]);
  expect(named.filter((name) => !TRIED.some(([path]) => path === name))).toEqual([]);
  expect(Object.keys(UNTRIED_COMMANDS).filter((name) => !paths.some((path) => isWithin(path, name)))).toEqual(
    [],
  );
});

async function findUnusedFlags(
  line: string,
  command: Command,
  options: readonly Option[],
): Promise<readonly string[]> {
  const args = line.split(' ');
  const plain = await recordRun(fixture, args);
  // A line that is itself refused would make every flag look refused.
  expect(`${line}: ${plain.stderr}`).not.toContain('BAD_USAGE');
  const random = new Set(findDifferences(plain, await recordRun(fixture, args)));
  const hasEffect = async (option: Option): Promise<boolean> => {
    for (const added of spellingsOf(option)) {
      const flagged = await recordRun(fixture, [...args, ...added]);
      if (option.long === '--json' && (flagged.status === 0 || flagged.stdout !== ''))
        expect(findJsonError(flagged.stdout, command, args), `for ${line}`).toBeUndefined();
      if (findDifferences(plain, flagged).some((path) => !random.has(path))) return true;
    }
    return false;
  };
  const unused: string[] = [];
  for (const option of options)
    if (!args.includes(option.long!) && !(await hasEffect(option))) unused.push(option.long!);
  return unused;
}

/** Returns the flag with each sample value that its parser accepts, since the refusal of a value would prove nothing. */
function spellingsOf(option: Option): readonly (readonly string[])[] {
  const flag = option.long!;
  if (!option.required) return [[flag]];
  const values = (option.argChoices ?? [...(FLAG_VALUES[flag] ?? []), ...VALUES]).filter((value) =>
    tryOr(() => (typed(option, value), true), flag === '--or'),
  );
  assert(values.length > 0, `there is a value for ${option.flags}`);
  return values.map((value) => [flag, value]);
}

function ownFlagsOf({ options }: Command, path: string): readonly Option[] {
  return options.filter(
    ({ long }) => !Object.hasOwn(SHARED_FLAGS, long!) && !Object.hasOwn(UNTRIED_FLAGS, `${path} ${long}`),
  );
}

function isUntried(path: string): boolean {
  return Object.keys(UNTRIED_COMMANDS).some((name) => isWithin(path, name));
}

function isWithin(path: string, name: string): boolean {
  return `${path} `.startsWith(`${name} `);
}
