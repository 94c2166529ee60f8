import { expect, test } from 'vitest';
import { setUp } from '../../../client/fixture.ts';
import type { ScriptedCluster } from '../../../client/scripted-cluster.ts';
import { until } from '../../../support/until.ts';
import { runAtTerminal } from '../../at-terminal.ts';
import { killParent } from '../../kill-parent.ts';
import { run, start } from '../../run-cli.ts';

/** Returns the number of lock requests that the nodes have received. */
function requests({ seen }: ScriptedCluster): number {
  return seen.filter(
    ({ frame }) => frame.kind === 'command' && (frame.body as { readonly kind: string }).kind === 'acquire',
  ).length;
}

const TOKEN = 'console.log(process.env.KVORUM_LOCK_TOKEN); process.exit(7)';

test('a command runs while it holds a lock, and its exit status is passed on', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const held = await client.locks.mutex('m').lock();
  const words = ['lock', 'm', '--', process.execPath, '-e', TOKEN];
  expect(await run(['lock', 'm', '--wait', '50ms', '--', 'true'], { endpoints })).toMatchObject({
    status: 4,
  });
  const before = requests(cluster);
  const waiting = start(words, { endpoints });
  await until('the request', () => requests(cluster) > before);
  expect(waiting.stdout()).toBe('');
  await held.release();
  const { status, stdout } = await waiting.ended;
  expect(status).toBe(7);
  expect(Number(stdout)).toBeGreaterThan(held.token);
  expect(await client.locks.list()).toEqual([]);
});

test('lock and exec have the documented status for a program that cannot start, and no lock stays held', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  // For the last two, `spawn` throws instead of emitting an error.
  const statuses = {
    'no-such-program': 127,
    [import.meta.dirname]: 126,
    '': 2,
    [`${process.execPath}/x`]: 2,
  };
  for (const [program, status] of Object.entries(statuses)) {
    for (const words of [['lock', 'm', '--ttl', '10m'], ['exec']])
      expect(await run([...words, '--', program], { endpoints })).toMatchObject({ status });
    expect(await client.locks.list()).toEqual([]);
  }
});

test('a lock with the name of a subcommand needs `lock hold`', async () => {
  const { cluster } = await setUp(1);
  const lock = (words: string) => run(['lock', ...words.split(' ')], { endpoints: cluster.endpoints });
  for (const name of ['show', 'delete', 'remove', 'rm']) {
    expect((await lock(`hold ${name} -- echo ran`)).stdout).toBe('ran\n');
    for (const words of ['-- echo', '-- echo ran', 'echo ran', '--wait 1s echo'])
      expect(await lock(`${name} ${words}`)).toMatchObject({ status: 2, stdout: '' });
    expect((await lock(`${name} -- echo`)).stderr).toContain(`lock hold ${name} -- COMMAND`);
    expect((await lock(`${name} --timeout 30s echo`)).stderr).toContain('no process holds');
  }
});

test('a command that does not wait for its lock exits immediately if the lock is held', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const words = ['lock', 'm', '--wait', '0s', '--', process.execPath, '-e', 'console.log("ran")'];
  const held = await client.locks.mutex('m').lock();
  const refused = await run(words, { endpoints });
  expect(refused).toMatchObject({ status: 1, stdout: '' });
  expect(refused.stderr).toContain('the lock "m" is already held');
  await held.release();
  expect(await run(words, { endpoints })).toEqual({ status: 0, stdout: 'ran\n', stderr: '' });
});

test('a script writes with --if-locked only while its lock is held', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const held = await client.locks.mutex('ü').lock();
  const env = { KVORUM_LOCK: 'ü', KVORUM_LOCK_TOKEN: String(held.token) };
  expect(await run(['put', 'a', '1', '--if-locked'], { endpoints, env })).toMatchObject({ status: 0 });
  await held.release();
  for (const words of [
    ['put', 'a', '2'],
    ['put', 'a', '2', '--if-rev', '2'],
    ['delete', 'a'],
  ]) {
    const refused = await run([...words, '--if-locked'], { endpoints, env });
    expect([refused.status, refused.stderr]).toEqual([6, expect.stringContaining('(LOCK_GONE)')]);
  }
  expect((await client.kv.get('a'))?.text()).toBe('1');
  for (const words of [
    ['put', 'a', '2'],
    ['delete', 'a'],
  ]) {
    const alone = await run([...words, '--if-locked'], { endpoints });
    expect([alone.status, alone.stderr]).toEqual([2, expect.stringContaining('kvorum lock NAME -- COMMAND')]);
  }
  const wide = await run(['delete', '--all', '--if-locked'], { endpoints, env });
  expect([wide.status, wide.stderr]).toEqual([2, expect.stringContaining('work with a single key')]);
});

// Consul#2022: only the script was stopped, and its child processes kept running alongside the next lock holder.
test('when a script is stopped, its child processes exit before another client gets the lock', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const script = 'sleep 60 & echo started; wait';
  for (const stop of ['SIGTERM', 'break'] as const) {
    const running = start(['lock', 'm', '--', 'sh', '-c', script], { endpoints });
    await until('the script', () => running.stdout() === 'started\n');
    if (stop === 'break') await client.locks.break('m');
    else running.process.kill(stop);
    // The output stays open as long as any process holds it.
    expect((await running.ended).status).toBe(stop === 'break' ? 6 : 143);
    expect(await client.locks.list()).toEqual([]);
  }
});

test('a command is stopped when the `kvorum lock` that runs it is killed', async () => {
  const { cluster } = await setUp(1);
  const script = "trap 'echo stopped; exit' TERM; echo started; sleep 60 & wait";
  const held = start(['lock', 'm', '--', 'sh', '-c', script], { endpoints: cluster.endpoints });
  await until('the start', () => held.stdout() === 'started\n');
  await killParent(held);
  await until('the end', () => held.stdout() === 'started\nstopped\n');
});

test('a command is stopped when its lock is broken', async () => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  const running = start(['lock', 'm', '--', 'sleep', '1000'], { endpoints });
  await until('the lock', () =>
    cluster.seen.some(({ frame }) => 'machine' in frame && frame.machine === 'kvorum-lock'),
  );
  const list = await run(['lock', 'list', '--json'], { endpoints });
  expect(JSON.parse(list.stdout)).toMatchObject({
    locks: [{ name: 'm', holders: [{ program: 'sleep 1000' }] }],
  });
  expect((await run(['lock', 'list'], { endpoints })).stdout).toMatch(/^LOCK .*\nm .*sleep 1000/);
  expect(await run(['lock', 'break', 'm'], { endpoints })).toMatchObject({ status: 0 });
  const { status, stderr } = await running.ended;
  expect(status).toBe(6);
  expect(stderr).toContain('(LOCK_GONE)');
  expect(await run(['lock', 'break', 'm'], { endpoints })).toMatchObject({ status: 1 });
});

test.for(['SIGINT', 'SIGTERM'] as const)(
  '`kvorum elect` leads until %s, and other clients can see the leader',
  async (signal) => {
    const { cluster, client } = await setUp(1);
    const { endpoints } = cluster;
    const leading = start(['elect', 'e', 'one:80'], { endpoints });
    await until('the leader', () => leading.stdout().startsWith('leading token='));
    expect(await client.locks.election('e').leader()).toMatchObject({ value: 'one:80' });
    leading.process.kill(signal);
    await leading.ended;
    expect(await client.locks.election('e').leader()).toBeUndefined();
  },
);

test('messages can be sent, received and acknowledged from a shell', async () => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  const { stdout: id } = await run(['queue', 'send', 'mails', 'hello'], { endpoints });
  const received = await run(['queue', 'receive', 'mails'], { endpoints });
  expect(received.stdout).toMatch(new RegExp(`^${id.trim()} \\d+ hello\n$`));
  expect(await run(['queue', 'receive', 'mails'], { endpoints })).toMatchObject({ status: 1 });
  expect((await run(['queue', 'list'], { endpoints })).stdout).toMatch(/^QUEUE .*\nmails +0 +1 +0 +0 +0\n$/);
  const [, receipt = ''] = received.stdout.split(' ');
  expect(await run(['queue', 'ack', 'mails', id.trim(), receipt], { endpoints })).toMatchObject({
    status: 0,
  });
  expect(await run(['queue', 'ack', 'mails', id.trim(), receipt], { endpoints })).toMatchObject({
    status: 1,
  });
});

test('a user is asked to confirm before a lock is broken, and a script is not', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const held = await client.locks.mutex('m').lock({ program: 'backup.sh' });
  for (const input of ['n\n', '']) {
    const { status, stderr } = await runAtTerminal(['lock', 'break', 'm'], input, { endpoints });
    expect(stderr).toMatch(/backup\.sh on .* must stop.*\n.*Force-release m\? \[y\/N\]/);
    expect([status, held.signal.aborted]).toEqual([1, false]);
  }
  const dry = await run(['lock', 'break', 'm', '--dry-run'], { endpoints });
  expect([dry.status, dry.stdout]).toEqual([0, expect.stringContaining('backup.sh')]);
  expect(await client.locks.get('m')).toMatchObject({ name: 'm', held: 1, waiting: 0 });
  expect(await runAtTerminal(['lock', 'break', 'm'], 'yes\n', { endpoints })).toMatchObject({ status: 0 });
  await until('the loss', () => held.signal.aborted);
  const gone = await runAtTerminal(['lock', 'break', 'm'], '', { endpoints });
  expect([gone.status, gone.stderr]).toEqual([1, expect.stringContaining('no process holds the lock "m"')]);
});

test('elections are listed with their leaders, and an election may be named like a subcommand', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  await client.locks.mutex('no-election').lock();
  await client.locks.election('e').campaign('one:80');
  const leader = start(['elect', 'lead', 'list'], { endpoints });
  await until('the leader', () => leader.stdout().startsWith('leading token='));
  const { stdout } = await run(['elect', 'list'], { endpoints });
  expect(stdout).toMatch(/^ELECTION .*\ne +one:80 .*Z +0\nlist +- .*Z +0\n$/);
  const shown = await run(['elect', 'show', 'e', '--json'], { endpoints });
  expect(JSON.parse(shown.stdout)).toMatchObject({ name: 'e', leader: { value: 'one:80' }, waiting: 0 });
  expect(await run(['elect', 'show', 'other'], { endpoints })).toMatchObject({ status: 1 });
  expect(await run(['elect', 'rm', 'list'], { endpoints })).toMatchObject({ status: 0 });
  expect(await leader.ended).toMatchObject({ status: 6 });
});

test('a user sees a message before it is deleted or redriven', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const mails = client.queue('mails');
  const id = await mails.send('welcome ann', { attempts: 1 });
  const other = await mails.send('welcome bob'.repeat(100));
  const [received] = await mails.receive();
  await received?.giveBack();
  const ask = (words: string, typed: string) => runAtTerminal(words.split(' '), typed, { endpoints });
  const deletion = await ask(`queue delete mails ${id}`, 'no\n');
  expect(deletion.stderr).toMatch(/\(failed\): welcome ann\n.*Delete this message\?/);
  const returning = await ask('queue return mails', '');
  expect(returning.stderr).toContain('Redeliver this message to consumers?');
  expect([deletion.status, returning.status]).toEqual([1, 1]);
  expect((await ask('queue list mails', '')).stdout.trimEnd().split('\n')).toHaveLength(5);
  const shown = await run(['queue', 'show', 'mails', String(id), '--json'], { endpoints });
  expect(JSON.parse(shown.stdout)).toMatchObject({ id, state: 'failed', attempts: 1, body: 'welcome ann' });
  expect(await ask('queue return mails', 'y\n')).toMatchObject({ status: 0 });
  expect(await ask(`queue rm mails ${id}`, 'y\n')).toMatchObject({ status: 0 });
  const removed = await run(['queue', 'remove', 'mails', String(other)], { endpoints });
  expect(removed).toMatchObject({ status: 0, stdout: '', stderr: `deleted message ${other}\n` });
  expect(await mails.get(other)).toBeUndefined();
});

test('queue work promises a retry only if the message has an attempt left', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const last = Number((await run(['queue', 'send', 'mails', 'a', '--attempts', '1'], { endpoints })).stdout);
  const other = await client.queue('mails').send('b');
  const worker = start(['queue', 'work', 'mails', '--', 'false'], { endpoints });
  await until('both failures', () => [last, other].every((id) => worker.stderr().includes(`mails ${id}: `)));
  expect(worker.stderr()).toContain(`mails ${last}: That was its last attempt`);
  expect(worker.stderr()).toContain(`mails ${other}: It is retried in`);
});
