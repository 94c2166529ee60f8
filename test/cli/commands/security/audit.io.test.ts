import { expect, test } from 'vitest';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { type Ended, run } from '../../run-cli.ts';

test('`kvorum audit` lists who changed what, and can be filtered by key', async () => {
  const directory = temporaryDirectory();
  await using cluster = await InProcessCluster.create(1);
  await cluster.startNode(1, { directory });
  await cluster.leader();
  const options = { endpoints: [cluster.address(1)], input: 'open\n', env: { XDG_CONFIG_HOME: directory } };
  const kvorum = (line: string): Promise<Ended> => run(line.split(' '), options);

  expect(await kvorum('audit')).toMatchObject({
    status: 0,
    stdout: '',
    stderr: expect.stringContaining('npx kvorum auth observe'),
  });
  expect((await kvorum('log a --since 1h')).stderr).toContain('npx kvorum auth observe');
  await kvorum('put a before');
  for (const line of [
    'user add ann --role admin',
    'auth enable',
    'login ann',
    'put a 1',
    'delete a',
    'put b 1',
  ])
    expect(await kvorum(line)).toMatchObject({ status: 0 });

  const known = await kvorum('whoami');
  expect(known).toMatchObject({ status: 0, stdout: 'ann\n' });
  expect(known.stderr).toMatch(/^by +a login until 20.*\nroles +admin\nauth +on: /m);

  const { stdout } = await kvorum('audit --machine kv --since 1h');
  expect(stdout).toMatch(
    /^TIME +REVISION +USER +ADDRESS +CHANGE\n(20\S+Z +\d+ +ann +127\.0\.0\.1 +kv (put|delete) [ab]\n){3}$/,
  );
  const { stdout: json } = await kvorum('audit b --json');
  expect(JSON.parse(json)).toMatchObject({ user: 'ann', command: 'kv put', changes: [{ key: 'b' }] });
  expect((await kvorum('audit --limit 1 --machine kv')).stderr).toContain('2 earlier changes');
  expect(await kvorum('audit --user bob')).toMatchObject({
    stdout: '',
    stderr: expect.stringMatching(/^The audit log begins at .*, and has no such change since then\. /),
  });
  expect(await kvorum('audit --since 2026-02-31')).toMatchObject({ status: 2 });

  expect((await kvorum('log a')).stdout).toMatch(
    /BY\n\d+ +delete +.* ann\n\d+ +put +.* ann\n\d+ +put +1 +before *\n$/,
  );
  const late = await kvorum('log a --since 1h');
  expect(late.stdout).toMatch(/BY\n\d+ +delete +.* ann\n\d+ +put +.* ann\n$/);
});

test('a change that every node reports is listed once', async () => {
  await using cluster = await InProcessCluster.start(3);
  await cluster.leader();
  const options = { endpoints: [cluster.address(1)] };
  for (const words of [
    ['auth', 'observe'],
    ['put', 'a', '1'],
  ])
    expect(await run(words, options)).toMatchObject({ status: 0 });
  await until('all nodes to note the change', async () => {
    const { status, stdout } = await run(['audit', '--machine', 'kv', '--json'], options);
    expect(status).toBe(0);
    return stdout.split('\n').length === 2 || undefined;
  });
});

test('`kvorum audit` shows locks and queues by their names', async () => {
  await using cluster = await InProcessCluster.create(1);
  await cluster.startNode(1, { directory: temporaryDirectory() });
  await cluster.leader();
  const kvorum = (...words: string[]): Promise<Ended> => run(words, { endpoints: [cluster.address(1)] });
  for (const words of [
    ['auth', 'observe'],
    ['lock', 'jobs/nightly', '--', process.execPath, '--version'],
    ['queue', 'send', 'mails', 'hello'],
  ])
    expect(await kvorum(...words)).toMatchObject({ status: 0 });
  expect((await kvorum('audit')).stdout).toMatch(
    /kvorum-lock hold jobs\/nightly\n.*kvorum-queue send mails\n/s,
  );
  expect((await kvorum('audit', '--summary')).stdout).toMatch(/kvorum-lock hold jobs\/\* /);
});
