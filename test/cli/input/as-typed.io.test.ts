/** Status 0 means that a command did what was typed. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { accepted } from '../../../cli/commands/apps/shop/refusal.ts';
import { EXIT_STATUS } from '../../../cli/output/exit-status.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { ConsulFixture } from '../../apps/consul/consul-fixture.ts';
import { refusingEndpoint, setUp } from '../../client/fixture.ts';
import { until } from '../../support/until.ts';
import { runAtTerminal } from '../at-terminal.ts';
import { type Ended, run, runAsProcess, type RunOptions, start } from '../run-cli.ts';

let fixture: ConsulFixture;
let endpoints: readonly string[];
beforeAll(async () => {
  fixture = await ConsulFixture.start();
  endpoints = [fixture.cluster.address(1)];
  await fixture.client.kv.put('a', 'one');
});
afterAll(() => fixture.close());

function cli(line: string, options: RunOptions = {}): Promise<Ended> {
  return run(line.split(' '), { endpoints, ...options });
}

function ended(status: number, stderr: string): object {
  return { status, stderr: expect.stringContaining(stderr) as string };
}

test('a listing of several pages or keys shows one revision, with whole values', async () => {
  const { client } = fixture;
  const large = 'x'.repeat(900_000);
  for (const key of ['m', 'n', 'o', 'p']) await client.kv.put(`sum/${key}`, large);
  let moved = 0;
  const move = () =>
    client
      .txn()
      .do(op.put('sum/a', `${++moved}`), op.put('sum/z', `${moved}`))
      .commit();
  await move();
  const over = new AbortController();
  const moving = (async () => {
    while (!over.signal.aborted) await move();
  })();
  const listings = [await cli('get --prefix sum/'), await cli('get sum/a sum/m sum/n sum/o sum/p sum/z')];
  over.abort();
  await moving;
  for (const { stdout } of listings) {
    const [, first, second, , , , last] = stdout.split('\n').map((line) => line.split(/ +/)[1]);
    expect([first, second?.length]).toEqual([last, large.length]);
    expect(stdout.length).toBeLessThan(4.1 * large.length);
  }
});

test('a listing whose revision is compacted is repeated twice, unless the revision was typed', async () => {
  const { cluster, client } = await setUp(1);
  await client.kv.put('a', '1');
  let left = 0;
  cluster.fault = ({ kind }) => (kind === 'query' && left-- > 0 ? 'REVISION_COMPACTED' : undefined);
  const list = (failures: number, flags = ''): Promise<Ended> => {
    left = failures;
    return cli(`ls a${flags}`, { endpoints: cluster.endpoints });
  };
  expect(await list(2)).toEqual({ status: 0, stdout: 'a\n', stderr: '' });
  expect(await list(3)).toMatchObject({
    ...ended(EXIT_STATUS.REVISION_COMPACTED, 'history keep'),
    stdout: '',
  });
  expect((await list(1, ' --rev 1')).stderr).toContain('REVISION_COMPACTED');
});

test.each([
  ['get a --limit 1', 2, '--limit has no effect without --prefix'],
  ['get --prefix a --count --reverse', 2, '--reverse has no effect with --count'],
  ['get --prefix b --prefix a', 2, '--prefix takes one value'],
  ['get a --consistency stale --consistency lease', 2, '--consistency takes one value'],
  ['elect scheduler me --watch', 2, 'the value has no effect'],
  ['role add wide --write kv:', 2, 'kv: has an empty name'],
  ['events --since 1h --until 2h', 2, 'swap them'],
  ['kv put /app/x 1', 2, 'leading slash'],
  ['kv put --ttl 1h /app/y 1', 2, 'leading slash'],
  ['keys dir/', 2, 'end the pattern with *'],
  ['get a b --print-value-only', 2, 'reads two keys as a range'],
  ['put piped - --command-timeout 9s', 2, 'stores - literally'],
  ['service list --checks', 2, '--checks has no effect'],
  ['service add x 127.0.0.1:1 --every 1s', 2, '--every has no effect'],
  ['shop order list --user-by id --until now', 2, '--user-by has no effect'],
  ['lock l echo dump -h db', 2, 'write -- before it'],
  ['exec echo --version', 2, 'nothing was run'],
  ['schedule s --every 1h echo -h', 2, 'nothing was run'],
  ['lock l echo --wait 10s --raw', 2, '--wait follows echo'],
  ['put a -Verbose', 2, 'would only print the version'],
  ['put a -Xmx512m', 2, 'write -- before the value'],
  ['put a @ann', 2, '-- @ann'],
  ['kv put a --ttl=1h', 2, 'missing required argument'],
  ['add a', 2, 'the value of "a" is not an integer'],
  ['watch a b', 2, 'too many arguments'],
  ['shop product update x --stock 9', 2, 'give the difference'],
  ['collection delete-many tickets', 2, 'with --where'],
])('"%s" exits with %i, and says "%s"', async (line, status, words) => {
  expect(await cli(line)).toMatchObject(ended(status, words));
});

test.each(['put a --help', 'lock l --help', 'service add y 127.0.0.1:1 --tag a --tag b'])(
  '"%s" does not warn',
  async (line) => {
    expect(await cli(line)).toMatchObject({ status: 0, stderr: '' });
  },
);

test.each([
  ['put deep/x/y 1 && kv get -recurse -keys deep/', 'deep/x/y\n'],
  ['put deep/x/y 1 && kv get -keys --prefix deep/', 'deep/x/y\n'],
  ['SETEX cached 900 - && get cached', '-'],
  ['SET literal - && get literal', '-'],
  ['set author @ann EX 60 && get author', '@ann'],
])('"%s" works as in the other tool', async (lines, stdout) => {
  const [first = '', second = ''] = lines.split(' && ');
  await cli(first, { input: 'input' });
  expect(await cli(second)).toEqual({ status: 0, stdout, stderr: '' });
});

test("Kvorum's own --keys lists all levels after kv too", async () => {
  await fixture.client.kv.put('tree/x/y', '1');
  expect(await cli('kv get --keys --prefix tree/')).toEqual({ status: 0, stdout: 'tree/x/y\n', stderr: '' });
});

test('a transaction refuses operations that cannot run, and keeps its status if the reader leaves', async () => {
  expect(await cli('txn', { input: '\nput b 1\n\nput c 2\n' })).toMatchObject(ended(2, 'never run'));
  expect(await cli('txn', { input: 'put b 1\n' })).toMatchObject(ended(2, 'an empty line must precede'));
  const failed = start(['txn'], { endpoints, input: 'missing(a)\n\n\nget a\n' });
  failed.process.stdout.destroy();
  expect((await failed.ended).status).toBe(1);
});

test('a watch runs a program with arguments up to a limit, and the shell separates values', async () => {
  const words = 'watch a --with-state --limit 1 -- echo x -h'.split(' ');
  expect(await runAsProcess(words, { endpoints })).toMatchObject({ status: 0, stdout: 'x -h\n' });
  expect((await runAsProcess(['shell'], { endpoints, input: 'get a\nget a\n' })).stdout).toBe('one\none');
  const mixed = await runAsProcess(['shell'], { endpoints, input: 'get a\nlock x -- echo x\n' });
  expect(mixed.stdout).toBe('one\nx\n');
});

test('an instance with a check is listed, shown, drained and deleted by the ID that was printed', async () => {
  const [one, two] = [await fixture.agent(), await fixture.agent({ node: 'two' })];
  const at = `--agent ${one.server.url}`;
  const add = `service add api --tag checked --check tcp://${endpoints[0]}`;
  const instances = () => fixture.client.registry.lookup('api');
  const untilStatus = (status: string) =>
    until(status, async () => (await instances())[0]?.status === status);
  expect(await cli(`${add} 127.0.0.1:1 ${at} --ttl 5s`)).toMatchObject(ended(2, '--ttl has no effect'));
  expect(await cli(`${add} 127.0.0.1:1 ${at}`)).toMatchObject({ status: 0, stdout: 'api\n' });
  expect(await cli(`${add} 127.0.0.1:2 ${at}`)).toMatchObject(ended(0, 'replaces api/api at 127.0.0.1:1'));
  await until('the new port', async () => (await cli('service show api api')).stdout.includes('127.0.0.1:2'));
  expect((await cli('service list --tag checked')).stdout).toMatch(/^SERVICE.*\napi .*\n$/);
  expect(await cli('service list --meta a=b --json')).toMatchObject({
    status: 0,
    stdout: '{"services":[]}\n',
  });
  await cli(`service drain api api ${at}`);
  await untilStatus('draining');
  expect((await one.request('/v1/agent/checks')).text).toContain('Maintenance');
  await cli(`service drain api api --undo ${at}`);
  await untilStatus('passing');

  await cli(`${add} 127.0.0.1:2 --agent ${two.server.url}`);
  const other = await until('both', async () => (await instances()).find(({ host }) => host === 'two'));
  expect(await cli('service show api api')).toMatchObject(ended(2, other.id));
  await two.stop();
  const stopped = `--agent http://${await refusingEndpoint()}`;
  expect(await cli(`service delete api api ${stopped}`)).toMatchObject(ended(1, other.id));
  expect(await cli(`service drain api ${other.id} ${at}`)).toMatchObject(
    ended(0, 'does not show this instance'),
  );
  expect(await cli(`service delete api ${other.id} ${stopped}`)).toMatchObject(ended(0, 'may undo'));
  expect(await cli(`service delete api api ${at}`)).toMatchObject({
    status: 0,
    stderr: 'deregistered api/api\n',
  });
  expect([await instances(), (await one.request('/v1/agent/services')).body]).toEqual([[], {}]);
});

test("adding an instance with a check again ends its drain, but not Consul's maintenance mode", async () => {
  const agent = await fixture.agent({ node: 'deployed' });
  const at = `--agent ${agent.server.url}`;
  const add = `service add web 127.0.0.1:1 --check tcp://${endpoints[0]} ${at}`;
  const drain = `service drain web web ${at}`;
  const checks = async () => (await agent.request('/v1/agent/checks')).text;
  const untilStatus = (status: string) =>
    until(status, async () => (await fixture.client.registry.lookup('web'))[0]?.status === status);
  await cli(add);
  await untilStatus('passing');
  await cli(drain);
  await untilStatus('draining');
  await agent.put('/v1/agent/maintenance?enable=false');
  expect(await checks()).toContain('Maintenance');
  // The registry refuses so long a tag.
  await agent.put('/v1/agent/service/register', { Name: 'web', Port: 1, Tags: ['x'.repeat(2_000)] });
  await expect.poll(checks).toContain('Maintenance');
  await cli(add);
  expect(await checks()).not.toContain('Maintenance');
  await untilStatus('passing');

  await agent.put('/v1/agent/service/maintenance/web?enable=true&reason=drained');
  await cli(drain);
  await cli(`${drain} --undo`);
  await cli(add);
  expect(await checks()).toContain('Maintenance');
  await untilStatus('draining');
});

test("the shop's commands name currencies, units and SKUs, and a duplicate payment is not reported as recorded", async () => {
  const { users, products, orders } = fixture.client.shop;
  const { user } = accepted(
    await users.register({ name: 'ann', email: 'ann@example.org', password: 'correct horse' }),
  );
  await products.add({ name: 'Mug', sku: 'mug', priceMinor: 1_250, stock: 3 });
  const { orderId } = accepted(
    await orders.place({ userId: user.userId, lines: [{ sku: 'mug', quantity: 1 }] }),
  ).order;
  const pay = `shop order record-payment ${orderId} bank 7`;
  expect(await cli(`${pay} 12.50`)).toMatchObject(ended(0, 'recorded as captured'));
  for (const again of ['12.50', '99.00 --state authorised'])
    expect(await cli(`${pay} ${again}`)).toMatchObject({
      status: 0,
      stderr: expect.stringMatching(/^warning: .* is unchanged.*\n$/) as string,
    });
  expect(await cli(`${pay} 1.00`)).toMatchObject(ended(0, 'contradicts an earlier report'));
  expect(await cli(`shop order refund ${orderId} 300.00`)).toMatchObject(ended(6, 'holds only 12.50 EUR'));
  expect((await cli('shop order place ann mug:5')).stderr).toMatch(/2 units of product \d+ \(mug\) are left/);
  expect((await cli('shop product update mug --no-active')).stdout).toMatch(/ SKU\n.* mug\n$/);
  expect((await runAtTerminal(['shop', 'product', 'list'], '', { endpoints })).stdout).toContain('inactive');
  expect(
    await cli('shop user add ? a@example.org', { env: { KVORUM_PASSWORD: 'correct horse' } }),
  ).toMatchObject(ended(2, 'error: name must'));
});

test('help prints the page of a command that is followed by a program', async () => {
  const { status, stdout } = await run(['help', 'exec', 'node']);
  expect(status).toBe(0);
  expect(stdout).toContain('Usage: kvorum exec');
});
