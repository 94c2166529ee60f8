import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { resolve } from 'node:path';
import { context, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { type Client, connect, defineCollection, defineJob, defineWorkflow } from '../../../src/index.ts';
import { memoryStore } from '../../../src/testing/simulation/simulate.ts';
import { startNode } from '../../cli/run-cli.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { cases } from '../../support/cases.ts';
import { inOwnSpan, pathsOf, registerSdk, type SeenSpan } from './fixture.ts';

const WORKER = resolve(import.meta.dirname, '../../../test/client/tracing/traced-worker.ts');
const orders = defineCollection('orders', { schema: z.object({ id: z.string() }), key: 'id' });
const INPUT = z.object({ text: z.string() });
const order = defineWorkflow('order', { input: INPUT });
const mail = defineJob('mail', { fields: INPUT, result: z.string(), attempts: 2 });

function collectSpans(): SeenSpan[] {
  const spans: SeenSpan[] = [];
  const sdk = registerSdk((span) => spans.push(span));
  onTestFinished(() => sdk[Symbol.dispose]());
  return spans;
}

test("one trace leads from a request through its transaction to a workflow's step in another process", async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  const own = collectSpans();
  const worker = startNode([WORKER], { endpoints: [cluster.address(1)] });
  const createOrder = () =>
    client.transact(async (tx) => {
      await tx.collection(orders).upsert({ id: 'secret-key' });
      tx.do(client.workflow(order).op.start({ text: 'secret-input' }));
    });
  const server = createServer(
    (_, response) => void inOwnSpan('POST /orders', createOrder).then(() => response.end()),
  );
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/orders`, { method: 'POST' });

  const spans = () => [
    ...own,
    ...worker
      .stdout()
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line)),
  ];
  const sent = 'POST /orders > transact > txn';
  await expect
    .poll(() => pathsOf(spans()))
    .toEqual(
      expect.arrayContaining([
        'POST /orders > transact > get orders',
        `${sent} > process order > step charge > POST /payments > put kv`,
        `${sent} > process parcel > step print`,
        `${sent} > process order > step notify`,
      ]),
    );
  expect(new Set(spans().map(({ traceId }) => traceId)).size).toBe(1);
  expect(spans().filter(({ name }) => name === 'step charge')).toHaveLength(1);
  expect(JSON.stringify(spans())).not.toContain('secret');
});

test('a call has the attributes of the database conventions and its error code, but no key or message', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  const spans = collectSpans();
  const insert = () => client.collection(orders).insert({ id: 'secret' });
  await insert();
  await expect(insert()).rejects.toThrow('secret');
  await client.kv.get('secret', { from: 'any' });
  await expect(client.kv.put('secret', 'secret', { signal: AbortSignal.abort() })).rejects.toThrow('secret');
  await expect(client.transact(() => Promise.reject(new RangeError('secret')))).rejects.toThrow('secret');
  await expect(client.machine('cart').command({ kind: 'add', queue: 'secret' })).rejects.toThrow('cart');
  expect(spans.map(({ name, attributes }) => [name, attributes['error.type']])).toEqual([
    ['write orders', undefined],
    ['describe orders', undefined],
    ['publish orders', undefined],
    ['write orders', 'DUPLICATE'],
    ['get kv', undefined],
    ['put kv', 'ABORTED'],
    ['transact', 'RangeError'],
    ['add cart', 'UNKNOWN_MACHINE'],
  ]);
  expect(spans[3]).toMatchObject({ kind: SpanKind.CLIENT, status: { code: SpanStatusCode.ERROR } });
  expect(spans[3]?.attributes).toEqual({
    'db.system.name': 'kvorum',
    'db.namespace': 'collection',
    'db.operation.name': 'write',
    'db.collection.name': 'orders',
    'db.response.status_code': 'DUPLICATE',
    'error.type': 'DUPLICATE',
  });
  expect(JSON.stringify(spans)).not.toContain('secret');
});

const SENDERS: readonly ((client: Client, input: { text: string }) => Promise<unknown>)[] = [
  (client, input) => client.job(mail).send(input),
  (client, input) => client.queue('mail').send(JSON.stringify(input)),
  (client, input) => client.txn().do(client.job(mail).op.send(input)).commit(),
  (client, input) =>
    client
      .txn()
      .if('none', 'exists')
      .else(client.txn().do(client.job(mail).op.send(input)))
      .commit(),
  (client, input) => client.transact((tx) => Promise.resolve(tx.do(client.job(mail).op.send(input)))),
];

test("each job runs in its own sender's trace, however it is sent, and keeps that trace's sampling", async () => {
  const spans = collectSpans();
  const sends = fc.array(fc.record({ send: fc.constantFrom(...SENDERS), traceFlags: fc.nat(1) }));
  const property = fc.property(sends, async (calls) => {
    await using store = memoryStore();
    const seen = new Map<string, unknown>();
    const traceIds = calls.map((_, at) => String(at + 1).padStart(32, 'a'));
    const sending = calls.map(({ send, traceFlags }, at) => {
      const parent = { traceId: traceIds[at] ?? '', spanId: 'b'.repeat(16), traceFlags };
      return context.with(trace.setSpanContext(context.active(), parent), () =>
        send(store, { text: parent.traceId }),
      );
    });
    await Promise.all(sending);
    store.job(mail).work((input) => (seen.set(input.text, trace.getActiveSpan()?.spanContext()), ''));
    await store.runAllJobs();
    expect(traceIds.map((id) => seen.get(id))).toMatchObject(
      calls.map(({ traceFlags }, at) => ({ traceId: traceIds[at], traceFlags })),
    );
  });
  await fc.assert(property, { numRuns: cases(30) });
  expect(spans.filter(({ name }) => name.startsWith('receive'))).toEqual([]);
});

const fail = () => Promise.reject(new TypeError('secret'));

test('failed attempts, undos and dead letters show in the trace', async () => {
  const spans = collectSpans();
  await using store = memoryStore({ time: 'virtual' });
  store.job(mail).work((_, run) => (run.attempt === 1 ? fail() : 'sent'));
  store.workflow(order).work(async (input, run) => {
    await run.step('charge', ({ attempt }) => (attempt === 1 ? fail() : 1), { undo: () => undefined });
    throw input.text === 'gives up' ? run.giveUp('secret') : new SyntaxError('secret');
  });
  await store.job(mail).send({ text: '' });
  for (const text of ['gives up', 'throws']) await store.workflow(order).start({ text });
  await store.runAllJobs();
  const outcomes = () =>
    pathsOf(spans).map((path, at) => `${path}: ${String(spans[at]?.attributes['error.type'] ?? 'ok')}`);
  await expect
    .poll(outcomes)
    .toEqual(
      expect.arrayContaining([
        'send mail > process mail: TypeError',
        'send mail > process mail: ok',
        'send order > process order > step charge: TypeError',
        'send order > process order > step charge: ok',
        'send order > process order > undo charge: ok',
        'send order > process order: SyntaxError',
      ]),
    );
  expect(JSON.stringify(spans)).not.toContain('secret');
});

test('a message gets a traceparent only with an SDK, and beside its body', async () => {
  await using store = memoryStore();
  await store.queue('plain').send('first');
  const spans = collectSpans();
  await store.queue('plain').send('second');
  const messages = await store.queue('plain').receive({ max: 2 });
  expect(messages.map((message) => [message.text(), message.traceparent])).toEqual([
    ['first', undefined],
    ['second', `00-${spans[0]?.traceId}-${spans[0]?.spanId}-01`],
  ]);
});

test('each scheduled run has its own trace, even if the worker starts within a span', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  collectSpans();
  const traceIds: unknown[] = [];
  const record = (): void => void traceIds.push(trace.getActiveSpan()?.spanContext().traceId);
  await inOwnSpan('startup', async () => {
    record();
    client.job(defineJob('tick', { everyMs: 200 })).work(record, { signals: false });
  });
  await expect.poll(() => traceIds.length).toBeGreaterThan(2);
  expect(new Set(traceIds).size).toBe(traceIds.length);
});
