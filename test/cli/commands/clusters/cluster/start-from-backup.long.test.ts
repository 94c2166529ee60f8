import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { run, runAsProcess } from '../../../run-cli.ts';
import { setUpNode } from '../../../set-up-node.ts';

/** Saves a backup with one key, and returns a function that runs a command on the local cluster `local`. */
async function setUpBackup() {
  const { endpoints } = (await setUpNode()).cluster;
  const cwd = temporaryDirectory();
  await run(['put', 'colour', 'blue'], { endpoints });
  await run(['backup', 'save', 'monday.backup'], { endpoints, cwd });
  const cluster = (...words: string[]) => runAsProcess(['cluster', ...words, '--dir', 'local'], { cwd });
  const port = String((await freePorts(1))[0]);
  onTestFinished(async () => {
    await cluster('stop');
  });
  return {
    cwd,
    start: (...flags: string[]) => cluster('start', '--port', port, '--detach', '--json', ...flags),
  };
}

test.each([
  ['--from', undefined, 3],
  ['a restore into n1', 'n1', 1],
  ['a restore into n1/data', 'n1/data', 1],
])('%s starts a local cluster with the data, and --no-consul is remembered', async (_, target, nodes) => {
  const { cwd, start } = await setUpBackup();
  if (target !== undefined) await run(['backup', 'restore', 'monday.backup', join('local', target)], { cwd });
  const flags = target === undefined ? ['--from', 'monday.backup'] : ['--nodes', '1'];
  const started = await start('--no-consul', ...flags);
  expect(started).toMatchObject({ status: 0 });
  const { endpoints } = JSON.parse(started.stdout) as { readonly endpoints: string[] };
  expect(endpoints).toHaveLength(nodes);
  expect((await run(['get', 'colour'], { endpoints })).stdout).toBe('blue');
  expect(JSON.parse((await start()).stdout)).not.toHaveProperty('consul');
  expect(await start('--from', 'monday.backup')).toMatchObject({ status: 2 });
});

test('a restore into a cluster that exists is never ignored', async () => {
  const { cwd, start } = await setUpBackup();
  await start('--nodes', '1', '--no-consul');
  await run(['backup', 'restore', 'monday.backup', 'local/n2'], { cwd });
  expect(await start()).toMatchObject({ status: 2, stderr: expect.stringContaining('would ignore') });
});

test('--from refuses a directory that holds a node, which then still starts', async () => {
  const { cwd, start } = await setUpBackup();
  await run(['backup', 'restore', 'monday.backup', 'local/n1'], { cwd });
  expect(await start('--from', 'monday.backup')).toMatchObject({ status: 2 });
  expect(await start('--nodes', '1', '--no-consul')).toMatchObject({ status: 0 });
});
