import { expect, test, onTestFinished } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { GuardedCluster, headersOf, tokenOf } from '../../node/guarded-cluster.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { refusingPorts } from '../../support/refusing-ports.ts';
import { until } from '../../support/until.ts';
import { APP, ITEMS, startApi } from './api-fixture.ts';

test("the nodes authorize each request by its caller's token, and records belong to its user", async () => {
  await using guarded = await GuardedCluster.start(1, {
    newcomer: [],
    bob: [{ machine: 'kv', may: 'read', from: 'a', to: 'b' }],
  });
  await using api = await startApi(guarded.cluster.address(1), { token: tokenOf('root') });
  const { auth } = api.client;
  const resources = ['collection:items', 'kv:kvorum/api/ann/', 'queue:rare'];
  await auth.addRole('items', { read: resources, write: resources });
  await auth.addUser('ann', { roles: ['items'] });
  const newToken = async () => ({
    authorization: `Bearer ${((await auth.createToken('ann')) as { token: string }).token}`,
  });
  const insert = async (headers: object) =>
    (await api.request(`POST ${ITEMS}`, {}, { ...headers, 'idempotency-key': 'k' })).body;
  const ann = await newToken();
  const first = await insert(ann);
  expect(await insert(await newToken())).toEqual(first);
  expect((await insert(headersOf('root'))).key).not.toBe(first.key);
  await api.request('POST /v1/jobs/rare', { id: 'a' }, ann);
  expect((await api.request('GET /v1/jobs/rare/runs/a', undefined, ann)).body.state).toBe('ready');
  expect((await api.request('GET /v1/watch', undefined, ann)).status).toBe(403);
  expect((await insert(headersOf('newcomer'))).status).toBe(403);
  expect(await insert(headersOf('bob'))).toMatchObject({
    status: 403,
    advice: expect.stringContaining('kv:kvorum/api/bob/.'),
  });
  for (const headers of [{}, headersOf('nobody')]) expect((await insert(headers)).status).toBe(401);
  await auth.deleteUser('ann');
  expect((await insert(ann)).status).toBe(401);
});

test('a signal needs only write permission, and only a reader learns of an unknown or ended run', async () => {
  await using guarded = await GuardedCluster.start(1, { sender: [], reader: [] });
  await using api = await startApi(guarded.cluster.address(1), { token: tokenOf('root') });
  const { auth } = api.client;
  await auth.setRole('sender', { write: ['queue:approval'] });
  await auth.setRole('reader', { read: ['queue:approval'] });
  const runs = api.client.workflow(APP.approval);
  for (const id of ['open', 'ended']) await runs.start({ n: 1 }, { id });
  await runs.cancel('ended');
  const signal = async (user: string, id: string) => {
    const line = `POST /v1/workflows/approval/runs/${id}/signals/decided`;
    return (await api.request(line, { data: { by: user } }, headersOf(user))).status;
  };
  for (const id of ['open', 'ended', 'unknown']) expect(await signal('sender', id)).toBe(202);
  expect(await signal('reader', 'open')).toBe(403);
  expect(await signal('root', 'unknown')).toBe(404);
  await until('the end of the run', async () => (await signal('root', 'ended')) === 409);
});

test('a watch whose token is revoked advises a valid token', async () => {
  await using guarded = await GuardedCluster.start(1, { ann: [{ machine: 'kv', may: 'read', from: '' }] });
  await using api = await startApi(guarded.cluster.address(1), { token: tokenOf('root') });
  const watch = await fetch(`${api.server.url}/v1/watch`, { headers: headersOf('ann') });
  await api.client.auth.deleteUser('ann');
  expect(await watch.text()).toContain('Resume the watch with a valid token');
});

test('the pool refuses a token only while all its clients are busy', async () => {
  await using guarded = await GuardedCluster.start(1, { reader: [{ machine: 'kv', may: 'read', from: '' }] });
  await using api = await startApi(guarded.cluster.address(1), {
    token: tokenOf('root'),
    limits: { callersMax: 1 },
  });
  const read = async () => (await api.request('GET /v1/keys/a', undefined, headersOf('reader'))).body.code;
  const watch = await fetch(`${api.server.url}/v1/watch`, { headers: headersOf('root') });
  expect(await read()).toBe('too-busy');
  await watch.body!.cancel();
  await expect.poll(read).toBe('not-found');
});

test('in an outage, only a write with a key has an unknown outcome', async () => {
  await using cluster = await InProcessCluster.start(1);
  const away = await refusingPorts(1);
  onTestFinished(() => away.release());
  const address = `127.0.0.1:${away.ports[0]}`;
  await using api = await startApi(cluster.address(1), {
    connect: (access) => connect(address, { ...access, onConnection: () => undefined }),
  });
  const key = { 'idempotency-key': 'k' };
  expect((await api.request(`POST ${ITEMS}`)).body).toMatchObject({ status: 503, outcome: 'not-applied' });
  expect((await api.request(`POST ${ITEMS}`, {}, key)).body).toMatchObject({
    status: 503,
    outcome: 'unknown',
  });
  expect((await api.request('POST /v1/collections/items/query', {}, key)).body.outcome).toBe('not-applied');
});

test("a throttled user's requests do not hold up another user's write of the same document", async () => {
  await using guarded = await GuardedCluster.start(1, { importer: [] });
  await using api = await startApi(guarded.cluster.address(1), { token: tokenOf('root') });
  await api.client.auth.setRole('importer', { read: ['collection:items'], write: ['collection:items'] });
  await api.request(`PUT ${ITEMS}/a`, {}, headersOf('importer'));
  await api.client.quotas.setRequests({ user: 'importer' }, 1);
  const increment = (user: string) =>
    api.request(`PATCH ${ITEMS}/a`, { increment: { stock: 1 } }, headersOf(user));
  let imported = 0;
  const imports = Array.from({ length: 40 }, () => increment('importer').then(() => imported++));
  await until('the first import', () => imported > 0);
  expect([(await increment('root')).status, imported < 30]).toEqual([200, true]);
  await api.client.quotas.setRequests({ user: 'importer' }, 100_000);
  await Promise.all(imports);
  expect((await api.request(`GET ${ITEMS}/a`, undefined, headersOf('root'))).body.stock).toBe(41);
});
