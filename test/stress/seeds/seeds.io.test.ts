import { expect, test } from 'vitest';
import { startNode } from '../../cli/run-cli.ts';
import { ROOT } from '../../system/manual/pages.ts';
import { mutantEnvironment } from '../mutants/mutant.ts';
import { findSeededFiles } from './seeded-files.ts';

const FILE = 'test/cluster/programs/autoscaler.test.ts';

const search = (flags: readonly string[], env = {}) =>
  startNode(['test/stress/seeds/seeds.ts', ...flags], { cwd: ROOT, env }).ended;

test('the search covers the fast files that use the seed, also through a helper', () => {
  const files = findSeededFiles(ROOT);
  expect(files).toEqual(
    expect.arrayContaining([FILE, 'test/testing/simulation/partitions/partitions.test.ts']),
  );
  expect(files.filter((file) => /\.(io|long)\.|\/peers\/site\/|\/test-files\./.test(file))).toEqual([]);
});

test('a failure is printed with the seed and the file that replay it', async () => {
  const { status, stdout } = await search(
    ['--only', FILE, '--seeds', '1'],
    mutantEnvironment('instances-go-to-and-fro'),
  );
  const seed = /^seed (\d+)/m.exec(stdout)?.[1];
  expect(stdout).toContain(`FAILED ${FILE} > `);
  expect(stdout).toContain(`Replay: SEED=${seed} npm test -- ${FILE}\n`);
  expect(status).toBe(1);
});

test('each run has another seed', async () => {
  const { status, stdout } = await search(['--only', FILE, '--seeds', '2']);
  expect(new Set(stdout.match(/^seed \d+/gm)).size).toBe(2);
  expect(stdout).toContain('2 seeds, 2 runs of 1 of 1 files, 0 failures');
  expect(status).toBe(0);
});

test.each([
  ['--only', 'no-such-file'],
  ['--minutes', 'five'],
  ['--seeds', ''],
])('%s %j is refused', async (...flags) => {
  expect(await search(flags)).toMatchObject({ status: 2, stderr: expect.stringContaining(`'${flags[1]}'`) });
});
