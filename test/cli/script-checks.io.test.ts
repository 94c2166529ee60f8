/** What a script relies on: a question changes nothing, and the exit status answers it. */

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createProgram } from '../../cli/program.ts';
import { formatLeaseId } from '../../src/client/lease/lease-id.ts';
import { clientOf } from '../client/fixture.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { cases } from '../support/cases.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/until.ts';
import { type Ended, run, runInTest, start } from './run-cli.ts';
import { setUpNode } from './set-up-node.ts';

/** Returns a function that runs a line in the test's process. */
function runnerOf(
  endpoints: readonly string[],
  cwd?: string,
): (line: string, token?: string) => Promise<Ended> {
  return (line, token) =>
    runInTest(line.split(' '), { endpoints, cwd, env: token === undefined ? {} : { KVORUM_TOKEN: token } });
}

test.for([
  ['lock release deploy', 'lock break NAME'],
  ['lock unlock deploy -- now', 'lock break NAME'],
  ['lock status', 'lock show NAME'],
  ['lock check deploy', 'lock show NAME'],
  ['lock holders deploy', 'lock show NAME'],
  ['elect current scheduler', 'elect show NAME'],
  ['lock --wait 0s show deploy', 'lock show NAME'],
  ['lock acquire deploy', 'lock hold acquire -- COMMAND'],
  ['elect leader scheduler', 'elect show NAME'],
  ['elect --ttl 5s show scheduler', 'elect lead show VALUE'],
  ['elect observe scheduler', 'elect NAME --watch'],
  ['elect resign scheduler', 'elect break NAME'],
  ['elect scheduler', 'elect show NAME'],
] as const)('`%s` is refused, and names `%s`', async ([line, advice]) => {
  const { cluster, client } = await setUpNode();
  const { revision } = await client.kv.read('any');
  const ended = await runnerOf(cluster.endpoints)(line);
  expect(ended).toMatchObject({
    status: 2,
    stdout: '',
    stderr: expect.stringContaining(`npx kvorum ${advice}`),
  });
  expect((await client.kv.read('any')).revision).toBe(revision);
});

test('no group passes a verb to a default subcommand that changes something', async () => {
  const { cluster } = await setUpNode();
  const groups = (await createProgram('')).commands.filter((each) => Object(each)._defaultCommandName);
  expect(groups.map((each) => each.name()).sort()).toEqual(['consul', 'elect', 'etcd', 'gateway', 'lock']);
  for (const group of groups)
    for (const line of [`${group.name()} status`, `${group.name()} stop x`])
      expect(await runnerOf(cluster.endpoints)(line), `for ${line}`).toMatchObject({ status: 2, stdout: '' });
});

test('a verb is a name before --, and in the long forms', async () => {
  const { cluster, client } = await setUpNode();
  const { endpoints } = cluster;
  const printName = [process.execPath, '-p', 'process.env.KVORUM_LOCK'];
  const ended = await run(['lock', 'release', '--wait', '1m', '--', ...printName], { endpoints });
  expect(ended).toMatchObject({ status: 0, stdout: 'release\n' });
  const held = await client.locks.election('leader').campaign('first');
  const watcher = start(['elect', 'leader', '--watch'], { endpoints });
  const candidate = start(['elect', 'lead', 'leader'], { endpoints });
  await until('the notice', () => candidate.stderr().includes('waiting to lead "leader"'));
  await until('the leader', () => watcher.stdout().startsWith('first '));
  await held.release();
  await until('the leadership', () => candidate.stdout().startsWith('leading'));
});

test('lock --permits shares the semaphore of the client', async () => {
  const { cluster, client } = await setUpNode();
  const attempt = async (permits: string): Promise<number | null> => {
    const args = ['lock', 'builds', '--permits', permits, '--wait', '0s', '--', process.execPath, '-e', ''];
    return (await run(args, { endpoints: cluster.endpoints })).status;
  };
  const semaphore = client.locks.semaphore('builds', 2);
  await semaphore.acquire();
  expect([await attempt('2'), await attempt('1')]).toEqual([0, 1]);
  await semaphore.acquire();
  expect(await attempt('2')).toBe(1);
});

test('a check fails for the node that it asks about, and plain status only without a leader', async () => {
  await using cluster = await InProcessCluster.start(3);
  const dead = ((await cluster.leader()) % 3) + 1;
  const [living = 0, last = 0] = [1, 2, 3].filter((id) => id !== dead);
  const statusesOf = async (lines: Readonly<Record<string, number>>): Promise<object> => {
    const kvorum = runnerOf(cluster.endpoints);
    const ended = Object.keys(lines).map(async (line) => [line, (await kvorum(line)).status]);
    return Object.fromEntries(await Promise.all(ended));
  };
  const one = `--endpoints ${cluster.address(living)}`;
  const lines = {
    status: 0,
    [`status n${living}`]: 0,
    [`status n${dead}`]: 3,
    [`status ${dead} --json`]: 3,
    'endpoint health': 3,
    'endpoint status': 3,
    [`endpoint health ${one}`]: 0,
    [`endpoint health ${one} --cluster`]: 3,
    'operator raft list-peers': 0,
  };
  await until('all checks pass', async () =>
    Object.values(await statusesOf(lines)).every((status) => status === 0),
  );
  await cluster.stop(dead);
  expect(await statusesOf(lines)).toEqual(lines);
  await cluster.stop(last);
  await until(
    'the loss of the quorum',
    async () => (await runnerOf(cluster.endpoints)('status')).status === 3,
  );
  const withoutQuorum = { [`endpoint health ${one}`]: 3, 'operator raft list-peers --timeout 300ms': 3 };
  expect(await statusesOf(withoutQuorum)).toEqual(withoutQuorum);
});

test('watch --wait fails as a timeout, unless the limit is reached first', async () => {
  const { cluster, client } = await setUpNode();
  const kvorum = runnerOf(cluster.endpoints);
  await client.kv.put('ready', 'yes');
  expect(await kvorum('watch ready --with-state --limit 1 --wait 1m')).toMatchObject({ status: 0 });
  for (const line of ['watch ready --limit 1', 'watch ready', 'watch --prefix r --limit 1'])
    expect(await kvorum(`${line} --wait 50ms`)).toMatchObject({
      status: 4,
      stderr: expect.stringContaining('(TIMEOUT)'),
    });
  const bursts = ['watch', '--prefix', 'r', '--wait', '50ms', '--', 'never'];
  expect(await run(bursts, { endpoints: cluster.endpoints })).toMatchObject({ status: 4 });
});

test('the dry run of an import lists exactly the changes of the real one, and no value', async () => {
  const { cluster, client } = await setUpNode();
  const state = fc.dictionary(fc.constantFrom('a', 'b', 'c d'), fc.constantFrom('secret-1', 'secret-2'));
  const read = async (): Promise<Readonly<Record<string, string>>> =>
    Object.fromEntries(
      (await client.kv.range({ prefix: 'p/' })).entries.map((each) => [each.key, each.text()]),
    );
  const sources = ['files --prefix p/', 'files --prefix p/ --prune', 'keys.jsonl', 'keys.jsonl --keep'];
  await fc.assert(
    fc.asyncProperty(state, state, fc.constantFrom(...sources), async (stored, others, source) => {
      const cwd = temporaryDirectory();
      const wanted = Object.entries({ ...others, z: 'secret-1' });
      mkdirSync(join(cwd, 'files'));
      for (const [name, value] of wanted) writeFileSync(join(cwd, 'files', name), value);
      const lines = wanted.map(([name, value]) => `${JSON.stringify({ key: `p/${name}`, value })}\n`);
      writeFileSync(join(cwd, 'keys.jsonl'), lines.join(''));
      await client.kv.deletePrefix('p/');
      for (const [name, value] of Object.entries(stored)) await client.kv.put(`p/${name}`, value);
      const before = await read();
      const kvorum = runnerOf(cluster.endpoints, cwd);
      const { status, stdout } = await kvorum(`import ${source} --dry-run --exit-code --json`);
      expect(await kvorum(`import ${source}`)).toMatchObject({ status: 0 });
      const after = await read();
      const changes = Object.keys({ ...before, ...after })
        .filter((key) => before[key] !== after[key])
        .map((key) => ({ key, action: key in before ? (key in after ? 'change' : 'delete') : 'create' }));
      expect(new Set(JSON.parse(stdout).changes)).toEqual(new Set(changes));
      expect(stdout).not.toContain('secret');
      expect(status).toBe(changes.length === 0 ? 0 : 1);
    }),
    { numRuns: cases(45) },
  );
});

test('--exit-code counts a changed TTL, and leaves other failures their statuses', async () => {
  const { cluster, client } = await setUpNode();
  const cwd = temporaryDirectory();
  const kvorum = runnerOf(cluster.endpoints, cwd);
  const statusOf = async (line: string): Promise<number | null> => (await kvorum(line)).status;
  await client.kv.put('a', '1', { ttlMs: 600_000 });
  await client.kv.put('b', '1', { lease: (await client.leases.grant({ ttlMs: 600_000 })).id });
  await kvorum('export keys.jsonl');
  expect(await statusOf('import keys.jsonl --dry-run --exit-code')).toBe(0);
  await client.kv.put('a', '1');
  expect(await statusOf('import keys.jsonl --dry-run --exit-code')).toBe(1);
  expect(await statusOf('import keys.jsonl --dry-run')).toBe(0);
  expect(await statusOf('import keys.jsonl --exit-code')).toBe(2);
  await client.kv.delete('a');
  await client.quotas.set('', { keysMax: 1 });
  expect(await statusOf('import keys.jsonl --dry-run --exit-code')).toBe(5);
});

test('with --json, no dry run prints a value', async () => {
  const { cluster, client } = await setUpNode();
  const cwd = temporaryDirectory();
  const kvorum = runnerOf(cluster.endpoints, cwd);
  const { id: lease } = await client.leases.grant({ ttlMs: 600_000 });
  await client.kv.put('k/leased', 'secret', { lease });
  const { revision } = await client.kv.put('k/a', 'secret-1');
  await client.kv.put('k/a', 'secret-2');
  const id = await client.queue('mails').send('secret');
  await kvorum('collection put people {"id":"ann","pin":"secret"} --key-field id');
  writeFileSync(
    join(cwd, 'change.txn'),
    'exists("k/a")\n\nput k/new secret\ndelete k/a\n\ndelete k/leased\n',
  );
  writeFileSync(join(cwd, 'people.jsonl'), '{"id":"ann","pin":"secret-2"}\n{"id":"bob","pin":"secret"}\n');
  writeFileSync(
    join(cwd, 'consul.json'),
    JSON.stringify([{ key: 'k/a', flags: 0, value: btoa('secret-3') }]),
  );
  const expected = {
    'delete k/a': ['delete k/a'],
    'delete --prefix k/': ['delete k/a', 'delete k/leased'],
    'txn change.txn': ['put k/new', 'delete k/a'],
    [`history rollback k/a ${revision}`]: ['change k/a'],
    [`history rollback k/a ${revision + 1}`]: [],
    [`lease revoke ${formatLeaseId(lease)}`]: ['delete k/leased'],
    'export out/ --prefix k/': ['create a', 'create leased'],
    'consul import consul.json': ['change k/a'],
    'collection delete people ann': ['delete ann'],
    'collection import people people.jsonl': ['change ann', 'create bob'],
    [`queue delete mails ${id}`]: [`delete ${id}`],
    'queue purge mails --waiting': [`delete ${id}`],
  };
  for (const [line, changes] of Object.entries(expected)) {
    const { stdout, stderr } = await kvorum(`${line} --dry-run --json`);
    expect(stderr, `for ${line}`).toBe('');
    expect(stdout, `for ${line}`).not.toContain('secret');
    const printed: readonly { key: string; action: string }[] = JSON.parse(stdout).changes;
    expect(
      printed.map(({ key, action }) => `${action} ${key}`),
      `for ${line}`,
    ).toEqual(changes);
  }
  expect(existsSync(join(cwd, 'out'))).toBe(false);
});

test('lease list shows the grantee, and the locks that the caller may read', async () => {
  const { cluster, client } = await setUpNode();
  const { auth } = client;
  const tokenOf = async (name: string, permissions?: object): Promise<string> => {
    if (permissions !== undefined) await auth.addRole(name, permissions);
    await auth.addUser(name, { roles: [permissions === undefined ? 'admin' : name] });
    return Object(await auth.createToken(name)).token;
  };
  const root = await tokenOf('root');
  const blind = await tokenOf('blind', { read: ['lease:*'], write: ['lock:*'] });
  const narrow = await tokenOf('narrow', { read: ['lease:*', 'lock:app/', 'lock:app/a', 'lock:one'] });
  await auth.setMode('on');
  const { locks, leases } = clientOf(cluster.endpoints, { token: root });
  const names = Array.from({ length: 1_001 }, (_, at) => `many/${at}`);
  await Promise.all([...names, 'app/a', 'app/b', 'one', 'one-more'].map((name) => locks.mutex(name).lock()));
  const listedFor = async (token: string): Promise<unknown> =>
    JSON.parse((await runnerOf(cluster.endpoints)('lease list --json', token)).stdout).leases;
  expect(await listedFor(narrow)).toMatchObject([{ grantee: 'root', locks: ['app/a', 'app/b', 'one'] }]);
  expect(await listedFor(blind)).toMatchObject([{ grantee: 'root', locks: [] }]);
  expect(await listedFor(root)).toMatchObject([{ locks: { length: 1_005 } }]);
  const lease = await leases.grant({ ttlMs: 60_000, id: -2n });
  await expect(leases.grant({ ttlMs: 60_000, id: -2n })).rejects.toThrow('fffffffffffffffe');
  expect((await runnerOf(cluster.endpoints)('lease list', root)).stdout).toMatch(
    /^fffffffffffffffe .* root +-$/m,
  );
  await lease.revoke();
  expect(lease.signal.reason.message).toContain('fffffffffffffffe');
});

test('queue purge names --waiting, which needs --yes in a script', async () => {
  const { cluster, client } = await setUpNode();
  const kvorum = runnerOf(cluster.endpoints);
  const queue = client.queue('mails');
  await Promise.all(Array.from({ length: 2_001 }, () => queue.send('')));
  await queue.receive();
  expect((await kvorum('queue purge mails')).stderr).toMatch(
    /^0 deleted\n.*2000.*queue purge mails --waiting/,
  );
  expect(await kvorum('queue purge mails --waiting')).toMatchObject({ status: 2 });
  expect((await kvorum('queue purge mails --waiting --yes')).stderr).toBe('2000 deleted\nstill running: 1\n');
});
