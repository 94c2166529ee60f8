/** Each push tests every area of the maturity page on real processes. The areas that no other file covers are here. */

import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { betterAuth } from 'better-auth';
import { expect, test } from 'vitest';
import { kvorumAdapter } from '../../../src/better-auth/better-auth.ts';
import { defineMigration } from '../../../src/client/collection/migrations/define-migration.ts';
import { expectKind } from '../../../src/client/machine-client.ts';
import { defineCollection, defineWorkflow, field } from '../../../src/index.ts';
import { runAsProcess, start } from '../../cli/run-cli.ts';
import { clientOf } from '../../client/fixture.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { DAILY } from '../../support/test-files.ts';
import { until } from '../../support/until.ts';
import { readPage, ROOT } from '../manual/pages.ts';

/** The areas that each file tests, by the first link of their rows. */
const AREAS = {
  'test/system/processes/features.io.test.ts': [
    'Raft and storage',
    'Keys',
    'Service registry',
    'Shop',
    'Gateway',
    'Full backups',
    'Indexes and queries',
  ],
  'test/system/processes/machine-failures.io.test.ts': ['Custom state machines'],
  'test/stress/nemesis/nemesis.ts': ['Locks', 'TLS and RBAC'],
  'test/system/processes/areas.io.test.ts': [
    'etcd API',
    'Consul API',
    'HTTP API',
    'Monitoring',
    'Workflows',
    'SQL',
    'Schemas',
    'Configuration',
    'Imports',
    'Frameworks',
    'Values on disk',
    'Erasure',
    'Shards',
    'Point-in-time restore',
    'Payments and refunds',
    'Spares and the replacement of nodes',
  ],
};

const notes = defineCollection('notes', {
  schema: { id: field.text({ max: 20 }), text: field.text({ max: 2_000 }) },
  key: 'id',
});

/** Starts a cluster of one node. Its processes end with the test. */
async function startCluster(directory: string, ...flags: readonly string[]) {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const isNew = readdirSync(directory).length === 0;
  const identity = isNew
    ? ['--id', '1', '--members', `1=${address}`, '--cluster-id', 'areas']
    : ['--address', address];
  const node = start(['node', '--dir', directory, ...identity, ...flags]);
  const options = { endpoints: [address], env: { KVORUM_TIMEOUT: '60s' } };
  const client = clientOf([address], { timeoutMs: 60_000 });
  await client.kv.get('ready');
  const kvorum = async (...args: readonly string[]): Promise<string> => {
    const { status, stdout, stderr } = await runAsProcess(args, options);
    expect(status, `${args.join(' ')}: ${stderr}`).toBe(0);
    return stdout;
  };
  return { node, address, options, client, kvorum };
}

test('every area except deployment has a test that each push runs', () => {
  const listed = readPage('src/docs/concepts/maturity.md').match(/(?<=^\| \[)[^\]]+/gm);
  expect(new Set([...Object.values(AREAS).flat(), 'Deployment'])).toEqual(new Set(listed));
  expect(Object.keys(AREAS).filter((path) => DAILY.includes(path) || !existsSync(join(ROOT, path)))).toEqual(
    [],
  );
});

test('the HTTP, etcd and Consul APIs share a key, and the node reports metrics', async () => {
  const { address, options } = await startCluster(temporaryDirectory());
  const serve = (...args: readonly string[]): Promise<string> => {
    const server = start(args, options);
    return until(
      `the URL of ${args[0]}`,
      () => /http:\/\/127\.0\.0\.1:\d+(?=\D)/.exec(server.stdout() + server.stderr())?.[0],
    );
  };
  const [api, etcd, consul] = await Promise.all([
    serve('api', '--port', '0'),
    serve('etcd', '--listen', '127.0.0.1:0'),
    serve('consul', '--http', '127.0.0.1:0', '--dir', temporaryDirectory()),
  ]);
  const put = await fetch(`${api}/v1/keys/mode`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: '{"value":"blue"}',
  });
  expect(put.ok).toBe(true);
  const range = await fetch(`${etcd}/v3/kv/range`, {
    method: 'POST',
    body: JSON.stringify({ key: btoa('mode') }),
  });
  expect(await range.json()).toMatchObject({ kvs: [{ value: btoa('blue') }] });
  expect(await (await fetch(`${consul}/v1/kv/mode?raw`)).text()).toBe('blue');
  expect(await (await fetch(`http://${address}/metrics`)).text()).toMatch(/^kvorum_\w*term\S* [1-9]/m);
});

test("a node that replaces another has an order's payment, and accepts its refund", async () => {
  const { node, address, client } = await startCluster(temporaryDirectory());
  const { shop } = client;
  const login = { name: 'ann', email: 'ann@example.com', password: 'correct horse' };
  const { userId } = expectKind(await shop.users.register(login), 'user').user;
  await shop.products.add({ sku: 'mug', name: 'Mug', priceMinor: 900, stock: 1 });
  const { orderId } = expectKind(
    await shop.orders.place({ userId, lines: [{ sku: 'mug', quantity: 1 }] }),
    'order',
  ).order;
  await shop.orders.recordPayment(orderId, {
    provider: 'card',
    reference: 'a',
    amountMinor: 900,
    state: 'captured',
  });

  const successor = `127.0.0.1:${(await freePorts(1))[0]}`;
  start(['node', '--dir', temporaryDirectory(), '--address', successor, '--join', address, '--replace', '1']);
  await node.ended;
  const { orders } = clientOf([successor], { timeoutMs: 60_000 }).shop;
  expect(await orders.refund(orderId, { reference: 'b', amountMinor: 400 })).toMatchObject({
    order: { state: 'paid', refunds: [{ amountMinor: 400, state: 'done' }] },
  });
});

test('a workflow signs a user up, whom SQL then finds', async () => {
  const { client, kvorum } = await startCluster(temporaryDirectory());
  const auth = betterAuth({
    database: kvorumAdapter(client),
    baseURL: 'http://127.0.0.1',
    secret: crypto.randomUUID(),
    emailAndPassword: { enabled: true },
  });
  const body = { name: 'Ann', email: 'ann@example.com', password: 'correct horse' };
  const signUp = client.workflow(defineWorkflow('sign-up', {}));
  signUp.work(
    (_, run) =>
      run.step('create', async () => {
        await auth.api.signUpEmail({ body });
      }),
    {
      signals: false,
    },
  );
  await signUp.result(await signUp.start({}));
  expect(await kvorum('sql', 'SELECT email FROM "auth.user"')).toContain(body.email);
});

test('the shards of a member that leaves move to another', async () => {
  const { address, client } = await startCluster(temporaryDirectory());
  const leaving = clientOf([address], { timeoutMs: 60_000 });
  const serve = (member: typeof client, id: string): Promise<void> =>
    member.locks.shards('tenants', 2).run(({ signal }) => once(signal, 'abort'), { id });
  const owners = async (): Promise<string> =>
    String((await client.locks.shards('tenants', 2).owners()).map(({ id }) => id).toSorted());
  const runs = [serve(client, 'a'), serve(leaving, 'b')];
  await until('even shares', async () => (await owners()) === 'a,b');
  await leaving.close();
  await until('the takeover', async () => (await owners()) === 'a,a');
  await client.close();
  expect(await Promise.all(runs)).toEqual([undefined, undefined]);
});

test('a migration changes a document once', async () => {
  const { client } = await startCluster(temporaryDirectory());
  await client.collection(notes).insert({ id: 'a', text: 'hi' });
  const migration = defineMigration('exclaim', {
    collection: notes,
    rewrite: ({ id, text }) => ({ id, text: `${text}!` }),
  });
  await client.migrate([migration]);
  await client.migrate([migration]);
  expect(await client.collection(notes).get('a')).toEqual({ id: 'a', text: 'hi!' });
});

test('a published directory is rolled back, and a CSV file is imported', async () => {
  const { client, kvorum } = await startCluster(temporaryDirectory());
  const repository = temporaryDirectory();
  await kvorum('history', 'keep', '--prefix', 'config/', '--revisions', '10');
  writeFileSync(join(repository, 'mode'), 'safe');
  await kvorum('import', repository, '--prefix', 'config/');
  const { revision } = await client.kv.put('config/mode', 'fast');
  await kvorum('history', 'rollback', '--prefix', 'config/', String(revision - 1), '--yes');
  expect((await client.kv.get('config/mode'))?.text()).toBe('safe');

  const file = join(temporaryDirectory(), 'notes.csv');
  writeFileSync(file, 'id,text\na,hi\n');
  await client.collection(notes).ready();
  await kvorum('collection', 'import', 'notes', file);
  expect(await client.collection(notes).get('a')).toEqual({ id: 'a', text: 'hi' });
});

test('with values on disk, an erased document is in no file', async () => {
  const directory = temporaryDirectory();
  const { node, client, kvorum } = await startCluster(directory, '--values-on-disk');
  const [kept, erased] = ['kept', 'erased'].map((id) => ({ id, text: crypto.randomUUID().repeat(30) }));
  await client.collection(notes).insertMany([kept!, erased!]);
  await client.collection(notes).delete('erased');
  await kvorum('erase', '--yes');
  expect(await client.collection(notes).get('kept')).toEqual(kept);
  await client.close();
  node.process.kill('SIGTERM');
  await node.ended;
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((each) =>
    each.isFile(),
  );
  const bytes = Buffer.concat(files.map(({ parentPath, name }) => readFileSync(join(parentPath, name))));
  expect([kept, erased].map((note) => bytes.includes(note!.text.slice(0, 36)))).toEqual([true, false]);
});

test('a point-in-time restore returns the state before a mistake', async () => {
  const [backups, restored] = [temporaryDirectory(), join(temporaryDirectory(), 'data')];
  const { client, options, kvorum } = await startCluster(temporaryDirectory());
  const shipper = start(['backup', 'run', '--to', backups, '--continuous'], options);
  await until('the first full backup', async () =>
    (await kvorum('backup', 'list', '--json')).includes('"lastGood":{'),
  );
  const { revision } = await client.kv.put('price', '12');
  await client.kv.put('price', '0');
  shipper.process.kill('SIGTERM');
  expect(await shipper.ended).toMatchObject({ status: 0 });

  await kvorum('backup', 'restore', backups, restored, '--revision', String(revision));
  expect(await (await startCluster(restored)).kvorum('get', 'price')).toBe('12');
});
