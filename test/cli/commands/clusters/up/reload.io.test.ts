import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../../../src/client/client.ts';
import { freePorts } from '../../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { startParent } from '../../../../system/manual/tutorial-project.ts';

const WORKER =
  "console.log('pid', process.pid, 'in', path.basename(process.cwd())); setInterval(() => {}, 1e6)";

test('a reload starts a node that has exited permanently, and lists only the others as up', async () => {
  const { cwd, address } = await createSite({});
  const byHand = startParent(['node', '--dir', 'data/node', '--hosts', address], { cwd });
  await using client = connect(address, { timeoutMs: 60_000, onConnection: () => undefined });
  await client.kv.put('a', '1');
  const up = startParent(['up'], { cwd });
  await until('the exit', () => up.stderr().includes('node will not be restarted'));
  await until('the worker', () => up.stdout().includes('pid'));
  byHand.process.kill('SIGTERM');
  await byHand.ended;
  up.process.kill('SIGHUP');
  expect((await client.kv.get('a'))?.text()).toBe('1');
  expect(up.stderr()).toContain('up: worker\nnode was down, and is starting again\n');
  expect(up.stdout().match(/pid \d+ in/g)).toHaveLength(1);
});

test('a service waits for its working directory, and follows a switched link at its next start', async () => {
  const { cwd } = await createSite({ dir: 'current' });
  const link = join(cwd, 'current');
  const up = startParent(['up'], { cwd });
  await until('the error', () => up.stderr().includes('current cannot be entered'));
  for (const release of ['one', 'two']) mkdirSync(join(cwd, release));
  symlinkSync('one', link);
  const pid = await until('the first release', () => /pid (\d+) in one/.exec(up.stdout())?.[1]);
  rmSync(link);
  symlinkSync('two', link);
  process.kill(Number(pid));
  await until('the second release', () => up.stdout().includes(' in two'));
});

async function createSite(fields: object): Promise<{ readonly cwd: string; readonly address: string }> {
  const [cwd, address] = [temporaryDirectory(), `127.0.0.1:${(await freePorts(1))[0]}`];
  const worker = { command: [process.execPath, '--eval', WORKER], notice: '0s', ...fields };
  writeFileSync(
    join(cwd, 'kvorum.yaml'),
    JSON.stringify({ hosts: [address], dir: 'data', services: { worker } }),
  );
  return { cwd, address };
}
