import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startNode } from '../../../cli/run-cli.ts';
import { applyMutant } from '../../../stress/mutants/apply-mutant.ts';
import { ROOT } from '../../../system/manual/pages.ts';
import type { Report } from './check-schedules.ts';

const BUILD_DIRECTORY = 'dist/test/testing/simulation/partitions';
const PROGRAM = `import { checkSchedules } from './${BUILD_DIRECTORY}/check-schedules.js';
console.log(JSON.stringify(await checkSchedules(parseInt(process.argv[1]), process.env)));`;

async function checkIn(cwd: string, name: string, env: Record<string, string>): Promise<Report> {
  const { stdout, stderr } = await startNode(['--input-type=module', '--eval', PROGRAM, name], { cwd, env })
    .ended;
  expect(stderr).toBe('');
  return JSON.parse(stdout) as Report;
}

test('a planted Raft bug is found, shrunk and replayed', async ({ annotate }) => {
  const planted = await applyMutant(ROOT, 'no-truncation-on-conflict');
  onTestFinished(() => rmSync(planted, { recursive: true }));
  for (const directory of [BUILD_DIRECTORY, 'dist/test/support'])
    cpSync(join(ROOT, directory), join(planted, directory), { recursive: true });

  const { failure = '' } = await checkIn(planted, '3 nodes', {
    SEED: '1',
    CASES: '100',
  });
  const [summary = '', ...found] = failure.split('\n');
  expect(summary).toMatch(/shrunk [1-9]\d* times/);
  expect(failure.match(/(?<= ms {2}leader . {2})\w+/g)).toEqual(['client', 'refuse']);

  const [, SEED = '', REPLAY = '', name = ''] =
    /^Replay: SEED=(\S+) REPLAY=(\S+) .* -t '(.+)'$/m.exec(failure) ?? [];
  const replayed = await checkIn(planted, name, { SEED, REPLAY });
  expect(replayed.cases).toBe(1);
  expect(replayed.failure?.split('\n').slice(1)).toEqual(found);
  expect((await checkIn(ROOT, name, { SEED, REPLAY })).failure).toBeUndefined();
  await annotate(summary);
});
