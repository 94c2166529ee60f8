import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { loadSite } from '../../../../../cli/commands/clusters/up/load-site.ts';
import { connectAsNode } from '../../../../../cluster/site/known-hosts.ts';
import { connect } from '../../../../../src/client/client.ts';
import { freePorts } from '../../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { startParent } from '../../../../system/manual/tutorial-project.ts';
import { run } from '../../../run-cli.ts';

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

test("a service that is added later acts as a person's user only if the file names that user", async () => {
  const [cwd, address] = [temporaryDirectory(), `127.0.0.1:${(await freePorts(1))[0]}`];
  const file = join(cwd, 'kvorum.yaml');
  await run(['cert', 'ca'], { cwd });
  writeFileSync(join(cwd, 'password'), 'correct horse', { mode: 0o600 });
  const access = { ca: 'ca.pem', 'ca-key': 'ca-key.pem', 'admin-password-file': 'password' };
  const configure = (fields: object): void =>
    writeFileSync(file, JSON.stringify({ hosts: [address], dir: 'data', ...access, ...fields }));
  const worker = { command: [process.execPath, '--eval', WORKER], notice: '0s' };
  configure({ services: { worker } });
  const up = startParent(['up'], { cwd });
  await until('the start', () => up.stderr().includes('authentication is on') && up.stdout().includes('pid'));
  const loaded = await loadSite(file);
  await using client = await connectAsNode(loaded, loaded.certificates!);
  await client.auth.addUser('ann', { roles: ['admin'], password: 'correct horse' });
  await client.auth.addUser('bob', { roles: ['admin'] });

  configure({ services: { worker, ann: worker, bob: worker } });
  up.process.kill('SIGHUP');
  for (const name of ['ann', 'bob'])
    await until('the refusal', () => up.stderr().includes(`${name} is not started: the user ${name} exists`));
  configure({ services: { worker, ann: { ...worker, 'cluster-user': 'ann' }, bob: worker } });
  up.process.kill('SIGHUP');
  await until('the named user', () => /^ann +\| pid/m.test(up.stdout()));
  expect(up.stdout()).not.toMatch(/^bob +\| pid/m);
  up.process.kill('SIGTERM');
  await up.ended;

  // A service whose user was checked starts while the cluster is down.
  configure({ node: false, services: { worker } });
  const again = startParent(['up'], { cwd });
  await until('the start without a cluster', () => again.stdout().includes('pid'));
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
