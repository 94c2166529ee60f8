import { expect, test } from 'vitest';
import { startNode } from '../../../cli/run-cli.ts';
import { mutantEnvironment } from '../../../stress/mutants/mutant.ts';
import type { Report } from './check-schedules.ts';

const PROGRAM = `import { checkSchedules } from '${new URL('check-schedules.ts', import.meta.url).href}';
console.log(JSON.stringify(await checkSchedules(parseInt(process.argv[1]), process.env)));`;

async function check(name: string, env: Record<string, string>): Promise<Report> {
  const { stdout, stderr } = await startNode(['--input-type=module', '--eval', PROGRAM, name], { env }).ended;
  expect(stderr).toBe('');
  return JSON.parse(stdout) as Report;
}

test('a planted Raft bug is found, shrunk and replayed', async ({ annotate }) => {
  const planted = mutantEnvironment('no-truncation-on-conflict');
  const { failure = '' } = await check('3 nodes', { ...planted, SEED: '1', CASES: '100' });
  const [summary = '', ...found] = failure.split('\n');
  expect(summary).toMatch(/shrunk [1-9]\d* times/);
  expect(failure.match(/(?<= ms {2}leader . {2})\w+/g)).toEqual(['client', 'refuse']);

  const [, SEED = '', REPLAY = '', name = ''] =
    /^Replay: SEED=(\S+) REPLAY=(\S+) .* -t '(.+)'$/m.exec(failure) ?? [];
  const replayed = await check(name, { ...planted, SEED, REPLAY });
  expect(replayed.cases).toBe(1);
  expect(replayed.failure?.split('\n').slice(1)).toEqual(found);
  expect((await check(name, { SEED, REPLAY })).failure).toBeUndefined();
  await annotate(summary);
});
