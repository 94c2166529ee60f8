import { get } from 'node:http';
import { afterAll, expect, test } from 'vitest';
import { Definitions } from '../../../src/apps/api/definitions.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { until } from '../../support/until.ts';
import { undocumentedFields } from '../shared/undocumented-fields.ts';
import { APP, ITEMS, startApi } from './api-fixture.ts';

const cluster = await InProcessCluster.start(1);
const [api, second] = [
  await startApi(cluster.address(1), { names: ['Api.Internal', '*.site.example'] }),
  await startApi(cluster.address(1)),
];
const { request, client } = api;
afterAll(async () => {
  for (const each of [api, second, cluster]) await each[Symbol.asyncDispose]();
});

const statusOf = async (...given: Parameters<typeof request>) => (await request(...given)).status;
await request(`PUT ${ITEMS}/fixed`, { name: 'fixed', size: { x: 1 }, extra: [1] });

test.each<[string, unknown, string, Record<string, string>?]>([
  ['PUT /v1/keys/a', {}, 'body /value'],
  ['PUT /v1/keys/a', { value: 1 }, 'body /value'],
  ['PUT /v1/keys/a', { value: '', ttl: 1 }, 'body /ttl'],
  ['PUT /v1/keys/a', { value: '', key: 'b' }, 'body '],
  ['PUT /v1/keys/a', '[]', 'body '],
  ['PUT /v1/keys/a', '{"value":"\\ud800"}', 'body /value'],
  ['PUT /v1/keys/a', '{"value":{"$bytes":"A"}}', 'body /value/$bytes'],
  ['PUT /v1/keys/a?ttlMs=1', { value: '' }, 'query /ttlMs'],
  ['PUT /v1/keys/a', { value: '' }, 'headers /if-match', { 'if-match': '7' }],
  ['PUT /v1/keys/a', { value: '' }, 'headers /idempotency-key', { 'idempotency-key': '' }],
  ['GET /v1/keys/%FF', undefined, 'path /key'],
  ['GET /v1/keys?prefix=%FF', undefined, 'query '],
  ['GET /v1/keys?cursor=x', undefined, 'query /cursor'],
  ['GET /v1/collections/numbered/documents/0x1', undefined, 'path /key'],
  [`POST ${ITEMS}`, { size: { x: 'wide' } }, 'body /size/x'],
  [`POST ${ITEMS}`, {}, 'headers /if-match', { 'if-match': '*' }],
  [`POST ${ITEMS}`, '{"at":{"$date":"2030-01-31T12:00:00"}}', 'body /at/$date'],
  [`POST ${ITEMS}`, '{"at":{"$date":"2030-02-31T12:00:00Z"}}', 'body /at/$date'],
  [`POST ${ITEMS}`, '{"extra":[1e30,9007199254740993]}', 'body /extra/1'],
  [`POST ${ITEMS}`, '{"extra":1e999}', 'body /extra'],
  [`POST ${ITEMS}`, '['.repeat(100) + ']'.repeat(100), `body ${'/0'.repeat(64)}`],
  [`PUT ${ITEMS}/fixed`, undefined, 'body '],
  [`PUT ${ITEMS}/fixed`, { id: 'other' }, 'body /id'],
  [`PATCH ${ITEMS}/fixed`, { name: 'plain' }, 'body /name'],
  [`PATCH ${ITEMS}/fixed`, { set: { 'size.x': 1 } }, 'body /set/size.x'],
  [`PATCH ${ITEMS}/fixed`, { set: { name: null } }, 'body /set/name'],
  [`PATCH ${ITEMS}/fixed`, { set: { size: { x: 1 } }, unset: ['size'] }, 'body /unset/0'],
  [`PATCH ${ITEMS}/fixed`, { unset: ['extra.0'] }, 'body /unset/0'],
  [`PATCH ${ITEMS}/fixed`, { increment: { stock: -1 } }, 'body /increment/stock'],
  [`PATCH ${ITEMS}/fixed`, { increment: { 'name.x': 1 } }, 'body /increment/name.x'],
  [`PATCH ${ITEMS}/fixed`, { increment: { '__proto__.x': 1 } }, 'body /increment/__proto__.x'],
  ['POST /v1/collections/items/query', { index: 'none' }, 'body /index'],
  ['POST /v1/collections/items/query', { equal: [['a', 'b']] }, 'body /equal/0'],
  ['POST /v1/collections/items/query', { equal: [{ anyOf: ['a'] }] }, 'body /equal/0'],
  ['POST /v1/collections/items/query', { equal: ['a', 'b'] }, 'body /equal'],
  ['POST /v1/collections/items/query', { anyOf: ['a'] }, 'body /anyOf/0'],
  ['POST /v1/collections/items/query', { startsWithIgnoreCase: 'a' }, 'body /startsWithIgnoreCase'],
  ['POST /v1/collections/items/count', { index: 'byStock', gt: 1, lt: '7' }, 'body /lt'],
  ['POST /v1/workflows/approval/runs/a/signals/none', {}, 'body '],
  ['POST /v1/transactions', { operations: [{ op: 'toString' }] }, 'body /operations/0/op'],
  ['POST /v1/transactions', { operations: Array.from({ length: 1_001 }, () => ({})) }, 'body /operations'],
  [
    'POST /v1/transactions',
    {
      operations: [
        { op: 'deleteKey', key: 'a' },
        { op: 'send', job: 'double' },
      ],
    },
    'body /operations/1/input/n',
  ],
  ['POST /v1/jobs/rare', { at: '2030-01-31' }, 'body /at'],
  ['POST /v1/jobs/rare', { id: '12' }, 'body /id'],
  ['POST /v1/jobs/rare/receive', { waitMs: 60_001 }, 'body /waitMs'],
  ['POST /v1/jobs/rare/receive', {}, 'headers /idempotency-key', { 'idempotency-key': 'a' }],
  ['POST /v1/jobs/nightly/receive', {}, 'path /job'],
  ['POST /v1/jobs/rare/complete', { receipt: 'x' }, 'body /receipt'],
])(
  'bad input %#, to %s, gets the field, the code and the outcome',
  async (what, sent, field, headers = {}) => {
    const { body } = await request(what, sent, headers);
    expect(body).toMatchObject({ status: 400, code: 'invalid', outcome: 'not-applied' });
    expect(`${body.errors[0].in} ${body.errors[0].pointer}`).toBe(field);
    expect(body.advice).not.toMatch(/\w\(|npm ls/);
  },
);

test.each<[string, string, unknown?, Record<string, string>?]>([
  ['malformed-json', 'PUT /v1/keys/a', '{'],
  ['wrong-content-type', 'PUT /v1/keys/a', '{}', { 'content-type': 'text/plain' }],
  ['body-too-large', 'PUT /v1/keys/a', { value: 'x'.repeat(2 << 20) }],
  ['body-too-large', 'PUT /v1/keys/a', { value: 'x'.repeat(5 << 20) }],
  ['headers-too-large', `GET /${'x'.repeat(20_000)}`],
  ['unknown-path', 'POST /v1/jobs/none'],
  ['wrong-method', 'POST /v1/keys/a'],
  ['not-found', 'GET /v1/keys/none'],
  ['not-found', 'GET /v1/jobs/double/runs/999'],
  ['revision-gone', 'GET /v1/watch?after=999999'],
  ['token-needed', 'GET /v1/keys/a', undefined, { authorization: 'Basic YTpi' }],
  ['origin-not-allowed', 'GET /v1/keys/a', undefined, { origin: 'http://127.0.0.1:1' }],
])('the problem %s states its outcome', async (code, what, ...[sent, headers]) => {
  expect((await request(what, sent, headers)).body).toMatchObject({ code, outcome: 'not-applied' });
});

test.each([
  ['api.internal:80', 200],
  ['[::1]:80', 200],
  ['a.site.example', 200],
  ['other.example', 403],
])('the host %s gets %i', async (host, status) => {
  const options = { headers: { host, origin: `http://${host}` }, agent: false };
  expect(
    await new Promise((done) =>
      get(`${api.server.url}/docs`, options, (response) => done(response.resume().statusCode)),
    ),
  ).toBe(status);
});

test("Python's dates and None are understood, and one update combines its changes", async () => {
  await request(`PUT ${ITEMS}/python`, '{"at":{"$date":"2030-01-31T13:00:00.123999+01:00"},"size":{"x":1}}');
  const patch = {
    set: { extra: null },
    unset: ['size.x', 'name'],
    increment: { 'size.y': 2 },
    ttlMs: null,
  };
  expect((await request(`PATCH ${ITEMS}/python`, patch)).body.sums).toEqual({ 'size.y': 2 });
  const at = new Date('2030-01-31T12:00:00.123Z');
  expect((await request(`GET ${ITEMS}/python`)).body).toEqual({
    id: 'python',
    stock: 0,
    at,
    extra: null,
    size: { y: 2 },
  });
});

test.each([
  ['numbered/documents/7', 7],
  ['mixed/documents/7', '7'],
  ['mixed/documents/7?keyType=number', 7],
])('%s has the key %j', async (path, key) => {
  expect(await request(`PUT /v1/collections/${path}`, {})).toMatchObject({ status: 201, body: { key } });
});

test.each([
  ['/v1/keys/conditional', { value: '1' }, { value: '2' }],
  [`${ITEMS}/conditional`, { stock: 1 }, { stock: 2 }],
])('conditions guard %s, and a replay comes before them', async (path, first, next) => {
  const etag = (await request(`PUT ${path}`, first, { 'if-none-match': '*' })).headers.get('etag')!;
  expect(await statusOf(`PUT ${path}`, next, { 'if-none-match': '*' })).toBe(412);
  expect(await statusOf(`GET ${path}`, undefined, { 'if-none-match': `W/${etag}` })).toBe(304);
  const headers = { 'if-match': etag, 'idempotency-key': path };
  const { text } = await request(`PUT ${path}`, next, headers);
  const replay = await second.request(`PUT ${path}`, next, headers);
  expect([replay.status, replay.text, replay.headers.get('idempotent-replayed')]).toEqual([
    200,
    text,
    'true',
  ]);
  expect(await statusOf(`PUT ${path}`, first, headers)).toBe(422);
  expect(await statusOf(`DELETE ${path}`, undefined, { 'if-match': etag })).toBe(412);
  expect(await statusOf(`DELETE ${path}`, undefined, { 'if-match': replay.headers.get('etag')! })).toBe(200);
});

test('an idempotency record expires, and holds no content of a document', async () => {
  const { key } = (await request(`POST ${ITEMS}`, { name: 'secret' }, { 'idempotency-key': 'private' })).body;
  const record = (await client.kv.range({ prefix: 'kvorum/api/anonymous/' })).entries.find((each) =>
    each.text().includes(key),
  )!;
  expect([record.expires, record.text().includes('secret')]).toEqual([true, false]);
});

test('a sum is normalized by the schema, as by the client', async () => {
  const path = '/v1/collections/numbered/documents/1';
  await request(`PUT ${path}`, { cents: 100 });
  expect((await request(`PATCH ${path}`, { increment: { cents: 0.9 } })).body.sums).toEqual({ cents: 101 });
  expect(
    (await request('POST /v1/collections/numbered/query', { gte: null, lte: 1 })).body.documents,
  ).toEqual([{ id: 1, cents: 101 }]);
});

test('an increment below a missing parent starts from its default', async () => {
  const path = '/v1/collections/numbered/documents/2';
  await request(`PUT ${path}`, {});
  const { body } = await request(`PATCH ${path}`, { increment: { 'quota.credits': -1 } });
  expect(body.sums).toEqual({ 'quota.credits': 99 });
  const change = { set: { plan: { name: 'pro' } }, increment: { 'plan.seats': 1 } };
  expect((await request(`PATCH ${path}`, change)).body.sums).toEqual({ 'plan.seats': 6 });
});

test('a refusal at the commit names its operation', async () => {
  const inserts = [{}, { name: 'fixed' }, {}].map((document) => ({
    op: 'insert',
    collection: 'items',
    document,
  }));
  const { body } = await request('POST /v1/transactions', {
    operations: [{ op: 'deleteKey', key: 'a' }, ...inserts],
  });
  expect(body).toMatchObject({ code: 'duplicate', indexName: 'byName', operation: 2 });
});

test('a small request cannot make the server read a large document without limit', async () => {
  await request(`PUT ${ITEMS}/large`, { extra: 'x'.repeat(1_000_000) });
  const operations = Array.from({ length: 1_000 }, () => ({
    op: 'check',
    collection: 'items',
    key: 'large',
    ifMatch: '*',
  }));
  expect((await request('POST /v1/transactions', { operations })).body).toMatchObject({
    status: 413,
    operation: 16,
  });
});

test('a value of the wrong kind gets one error, which says what is allowed', async () => {
  expect((await request('PUT /v1/keys/a', { value: { a: 1 } })).body.detail).toBe(
    'value must be a text, or {"$bytes":"BASE64"}',
  );
});

test('a TTL can be removed', async () => {
  const operations = [
    ...['kept', 'lost'].map((id) => ({ op: 'insert', collection: 'items', document: { id }, ttlMs: 1 })),
    { op: 'update', collection: 'items', key: 'kept', ttlMs: 'never' },
  ];
  await request('POST /v1/transactions', { operations });
  await expect.poll(() => statusOf(`GET ${ITEMS}/lost`)).toBe(404);
  expect(await statusOf(`GET ${ITEMS}/kept`)).toBe(200);
});

test('the pages of a list are at one revision', async () => {
  for (const key of ['page/1', 'page/2']) await client.kv.put(key, 'old');
  const { cursor, revision } = (await request('GET /v1/keys?prefix=page/&limit=1')).body;
  await client.kv.put('page/2', 'new');
  expect((await request(`GET /v1/keys?prefix=page/&cursor=${cursor}`)).body).toMatchObject({
    revision,
    entries: [{ value: 'old' }],
    cursor: null,
  });
  expect(await statusOf(`GET /v1/keys?cursor=${cursor}`)).toBe(400);
});

test('any process settles a job, but not with a superseded receipt', async () => {
  const receive = async () =>
    (await request('POST /v1/jobs/double/receive', { waitMs: 60_000, finishMs: 600_000 })).body.jobs[0];
  const { id } = (await request('POST /v1/jobs/double', { input: { n: 2 }, at: '2020-01-01T00:00:00Z' }))
    .body;
  const { receipt } = await receive();
  await second.request('POST /v1/jobs/double/extend', { receipt, progress: 'half' });
  await second.request('POST /v1/jobs/double/fail', { receipt, reason: 'two\nlines', delayMs: 0 });
  const again = await receive();
  expect(again).toMatchObject({ id, attempt: 2, progress: 'half', input: { n: 2 } });
  const result = { n: 4n };
  expect((await request('POST /v1/jobs/double/complete', { receipt, result })).body.code).toBe('job-gone');
  expect(await statusOf('POST /v1/jobs/rare/complete', { receipt: again.receipt })).toBe(400);
  await second.request('POST /v1/jobs/double/complete', { receipt: again.receipt, result });
  expect(await client.job(APP.double).result(id)).toEqual(result);
  expect((await client.queue('double').getRun(id))?.result).toContain('"4"');
  expect((await request(`GET /v1/jobs/double/runs/${id}`)).body).toEqual({ state: 'completed', result });
});

test('`receive` applies the rate, and fails a job whose input is invalid', async () => {
  for (const id of ['a', 'b']) await request('POST /v1/jobs/rare', { id });
  const { jobs } = (await request('POST /v1/jobs/rare/receive', { max: 2 })).body;
  expect(jobs).toMatchObject([{ id: 'a' }]);
  await request('POST /v1/jobs/rare/fail', { receipt: jobs[0].receipt, isFinal: true });
  expect((await request('GET /v1/jobs/rare/runs/a')).body.state).toBe('failed');
  const id = await client.queue('double').send('{}');
  expect((await request('POST /v1/jobs/double/receive')).body).toEqual({ jobs: [] });
  expect((await request(`GET /v1/jobs/double/runs/${id}`)).body.reason).toContain('expected number');
});

test('a signal needs an open run, or its start in the same transaction', async () => {
  const [path, data, address] = [
    '/v1/workflows/approval/runs/one',
    { by: 'ann' },
    { workflow: 'approval', id: 'one' },
  ];
  expect(await statusOf(`POST ${path}/signals/decided`, { data })).toBe(404);
  const operations = [
    { op: 'start', ...address, input: { n: 1 } },
    { op: 'signal', ...address, name: 'decided', data },
  ];
  expect(await statusOf('POST /v1/transactions', { operations })).toBe(200);
  const runs = client.workflow(APP.approval);
  await using _ = runs.work((_input, run) => run.waitFor('decided' as never));
  await runs.result('one');
  expect((await request(`GET ${path}`)).body).toEqual({ state: 'completed', result: data });
  expect(await statusOf(`POST ${path}/signals/decided`, { data })).toBe(409);
});

test.each(['/v1/jobs/double', '/v1/workflows/approval'])('a run of %s is cancelled once', async (path) => {
  const { id } = (await request(`POST ${path}`, { input: { n: 1 } })).body;
  for (const accepted of [true, false])
    expect((await request(`POST ${path}/runs/${id}/cancel`, { reason: 'late' })).body).toEqual({ accepted });
  expect((await request(`GET ${path}/runs/${id}`)).body.state).toBe('cancelled');
  expect(await statusOf(`POST ${path}/runs/none/cancel`)).toBe(404);
});

test('a transaction checks a key', async () => {
  const ifMatch = (await request('PUT /v1/keys/guard', { value: '' })).headers.get('etag');
  const operations = [
    { op: 'checkKey', key: 'guard', ifMatch },
    { op: 'deleteKey', key: 'guard' },
  ];
  for (const status of [200, 412])
    expect(await statusOf('POST /v1/transactions', { operations })).toBe(status);
});

test.each(['ifMatch', 'ifNoneMatch'])('a null %s does not make a write unconditional', async (name) => {
  const operations = [{ op: 'putKey', key: 'unconditional', value: '', [name]: null }];
  expect(await statusOf('POST /v1/transactions', { operations })).toBe(400);
  expect(await statusOf('GET /v1/keys/unconditional')).toBe(404);
});

test.each([8, '8', 'a/b ?ä'])('the Location of an insert leads to the document %j', async (id) => {
  const path = '/v1/collections/mixed/documents';
  const location = (await request(`POST ${path}`, { id })).headers.get('location')!;
  expect(await (await fetch(new URL(location, api.server.url + path))).json()).toEqual({ id });
});

test.each([
  ['/data', [{ url: '/data' }]],
  ['//other.example', undefined],
  ['', undefined],
])('behind the prefix %j, the servers of the document are %j', async (prefix, servers) => {
  const response = await fetch(`${api.server.url}/openapi.json`, {
    headers: { 'x-forwarded-prefix': prefix },
  });
  expect(JSON.parse(await response.text()).servers).toEqual(servers);
});

test('a watch has one event for each revision, resumes, is limited, and ends with its server', async () => {
  await using own = await startApi(cluster.address(1), { limits: { eventStreamsMax: 1 } });
  const operations = [
    { op: 'putKey', key: 'w/a', value: 'Å\u2028' },
    { op: 'putKey', key: 'w/b', value: Uint8Array.of(255) },
  ];
  const { revision } = (
    await request('POST /v1/transactions', { operations }, { 'idempotency-key': 'hidden' })
  ).body;
  const response = await fetch(`${own.server.url}/v1/watch?after=0`, {
    headers: { 'last-event-id': String(revision - 1) },
  });
  expect(response.headers.get('content-type')).toBe('text/event-stream; charset=utf-8');
  let text = '';
  const ended = response
    .body!.pipeThrough(new TextDecoderStream())
    .pipeTo(new WritableStream({ write: (chunk) => void (text += chunk) }));
  const changes = [
    { kind: 'put', key: 'w/a', value: 'Å\u2028' },
    { kind: 'put', key: 'w/b', value: { $bytes: '/w==' } },
  ];
  expect(JSON.parse(await until('an event', () => /^data: (.*)\nid: /m.exec(text)?.[1]))).toEqual({
    revision,
    changes,
  });
  expect((await own.request('GET /v1/watch')).body.code).toBe('too-many-streams');
  await own.server.close();
  await ended;
  expect(text).toMatch(/^event: heartbeat\nid: \d+\n\n/);
  expect(text).not.toContain('problem');
});

test('compaction ends a watch with a problem', async () => {
  await client.past.compact((await client.kv.put('last', '')).revision);
  expect(await (await fetch(`${api.server.url}/v1/watch?after=1`)).text()).toMatch(
    /event: problem\ndata: .*"revision-gone"/,
  );
});

test("the documentation has the application's schemas", async () => {
  const { paths, components } = JSON.parse(await (await fetch(`${api.server.url}/openapi.json`)).text());
  expect(paths[ITEMS].post.operationId).toBe('insert.items');
  expect(components.schemas).toMatchObject({
    'items.NewDocument': { required: [] },
    'items.Document': { required: ['id', 'stock'], properties: { at: { required: ['$date'] } } },
    'double.Input': { properties: { n: { type: 'number' } } },
    'approval.decided.Data': { required: ['by'] },
  });
  expect(paths[ITEMS].post.responses[201].headers).toHaveProperty('etag');
  expect(components.schemas.insertOperation.properties.document.anyOf).toHaveLength(3);
  expect(await (await fetch(`${api.server.url}/docs`)).text()).toContain('/v1/jobs/double/receive');
  expect(await undocumentedFields(api.server.url)).toEqual([]);
});

test('definitions are found in a default export, and must have distinct names', () => {
  expect(new Definitions({ default: { jobs: [APP.rare] }, rare: APP.rare }).all('job')).toEqual([APP.rare]);
  expect(() => new Definitions([APP.rare, defineJob('rare')])).toThrow('two definitions');
});

test.each([
  ['/v1/jobs/double', ['input']],
  ['/v1/jobs/rare', undefined],
  ['/v1/workflows/approval', ['input']],
  ['/v1/workflows/approval/runs/{id}/signals/decided', ['data']],
])('the document says that %s requires %j', async (path, fields) => {
  const { paths } = JSON.parse(await (await fetch(`${api.server.url}/openapi.json`)).text());
  const { required, content } = paths[path].post.requestBody;
  expect(content['application/json'].schema.required).toEqual(fields);
  expect(required).toBe((await statusOf(`POST ${path.replace('{id}', 'a')}`)) === 400);
});
