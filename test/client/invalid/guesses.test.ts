/** A natural guess works if it has one meaning. Any other fails with an error that shows the right call. */

import { expect, test } from 'vitest';
import {
  defineCollection,
  defineJob,
  defineMigration,
  defineWorkflow,
  field,
  op,
  StoreError,
} from '../../../src/index.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';

// oxlint-disable-next-line typescript/no-explicit-any -- these calls are wrong
type Call = (client: any) => unknown;

const fields = { to: field.text() };

test('watch(key) watches that key alone, with the options that follow', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const { revision } = await client.kv.put('greeting', 'hi');
  const [live, replayed] = [client.watch('greeting'), client.watch('greeting', { fromRevision: revision })];
  const untyped = client.machine('kv').watch(Buffer.from('greeting'));
  await client.kv.put('greetings', 'other');
  await client.kv.put('greeting', 'hello');
  expect((await live.next()).value?.text()).toBe('hello');
  expect((await replayed.next()).value?.text()).toBe('hi');
  expect((await untyped.next()).value?.key).toBe('greeting');
  expect((await client.watch('greeting', { withState: true }).next()).value?.text()).toBe('hello');
});

test.each([false, null, 0, ''])(
  'migrate() takes onProgress: %j for an absent callback',
  async (onProgress) => {
    await using client = memoryStore({ time: 'virtual' });
    const options: object = { onProgress };
    expect(await client.migrate([], options)).toEqual([]);
    const collection = defineCollection('mails', { schema: fields, key: 'to' });
    await client.collection(collection).insert({ to: 'ann' });
    const migration = defineMigration('001-same', { collection, rewrite: (mail) => mail });
    expect(await client.migrate([migration], options)).toMatchObject([{ state: 'applied' }]);
  },
);

test('migrate() refuses any other onProgress that is no function', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const options: object = { onProgress: true };
  await expect(client.migrate([], options)).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    message: 'the option onProgress must be a function, not a boolean',
  });
});

test('watch(key) takes an undefined bound for an absent one', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const unset: object = { key: undefined, prefix: undefined, from: undefined, to: undefined };
  const watch = client.watch('greeting', unset);
  await client.kv.put('greetings', 'other');
  await client.kv.put('greeting', 'hello');
  expect((await watch.next()).value?.key).toBe('greeting');
});

test('a job or a run that was sent with a null signal can be awaited with it', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const options: object = { signal: null };
  const job = client.job(defineJob('a', { result: fields }));
  const workflow = client.workflow(defineWorkflow('b'));
  job.work(async () => ({ to: 'ann' }));
  workflow.work(async () => 'done');
  expect(await job.result(await job.send({}, options), options)).toEqual({ to: 'ann' });
  expect(await workflow.result(await workflow.start({}, options), options)).toBe('done');
});

test('ifRevisions may be a set, and an error tells a set from a list', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const { products, orders } = client.shop;
  const added = await products.add({ name: 'Mug', priceMinor: 100, stock: 1 });
  if (added.kind !== 'product') throw new Error(added.message);
  const rename = (revision: unknown) =>
    products.update(added.product.productId, { name: 'Cup' }, { ifRevisions: new Set([revision]) as never });
  expect(await rename(999)).toMatchObject({ reason: 'changed' });
  expect(await rename(added.product.modRevision)).toMatchObject({ product: { name: 'Cup' } });
  await expect(orders.archive({} as never, new Set() as never)).rejects.toThrow('must be a list, not a Set');
});

test('fields need no limits, and choices may be a list', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const all = { text: field.text(), tags: field.list(field.key()), size: field.oneOf(['s', 'm']) };
  const job = client.job(defineJob('a', { fields: all }));
  await job.send({ text: 'x'.repeat(100_000), tags: ['a'], size: 'm' });
  await expect(job.send({ text: 1 as never, tags: [], size: 'm' })).rejects.toThrow('must be a string');
});

test('a transaction takes its operations as a list, and the comparators of JavaScript', async () => {
  await using client = memoryStore({ time: 'virtual' });
  await client.transact(async (tx) => tx.do([op.put('a', '1'), op.put('b', '2')]));
  const read = (is: string) =>
    client
      .txn()
      .if('a', 'value', is as '=', '1')
      .do([op.get('a')])
      .else([op.get('b')])
      .commit();
  const texts: unknown[] = [];
  for (const is of ['==', '===', '!==']) {
    const outcome = await read(is);
    if (outcome.kind !== 'refused') texts.push(outcome.results[0]?.text());
  }
  expect(texts).toEqual(['1', '1', '2']);
});

test('the decimal text of an id names the same message as its number', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const queue = client.queue('q');
  const send = async (options = {}): Promise<number> => String(await queue.send('x', options)) as never;
  const id = await send({ attempts: 1 });
  await (await queue.receive())[0]!.giveBack();
  await send({ delayMs: 60_000 });
  expect(await queue.get(id)).toMatchObject({ state: 'failed' });
  expect(await queue.returnFailed(id)).toBe(1);
  const { receipt } = (await queue.receive())[0]!;
  expect(await queue.acknowledge({ id, receipt })).toBe(true);
  const delayed = await send({ delayMs: 60_000 });
  expect([await queue.promote(delayed), await queue.remove(delayed)]).toEqual([true, true]);

  const workflow = client.workflow(defineWorkflow('w', { signals: { go: true } }));
  workflow.work((_, run) => run.waitFor('go'));
  const run = String(await workflow.start({}));
  expect(await workflow.signal(run, 'go', true)).toBe(true);
  expect(await workflow.result(run)).toBe(true);
});

test.each(['', '0', '-1', '01'])('the text %j is no id of a message', async (text) => {
  await using client = memoryStore({ time: 'virtual' });
  await expect(client.queue('q').get(text as never)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
});

test('null counts as no options', async () => {
  await using client = memoryStore({ time: 'virtual' });
  await client.kv.put('a', '1', null as never);
  expect((await client.kv.get('a', null as never))?.text()).toBe('1');
});

test.each<[string, Call]>([
  ["{ prefix: 'user/' } or { from: 'a', to: 'n' }", ({ kv }) => kv.range('greet')],
  ["{ prefix: 'user/' }", ({ kv }) => kv.scan('greet').next()],
  ["{ prefix: 'user/' }", ({ kv }) => kv.deleteRange('greet')],
  ["watch({ prefix: 'user/' })", (client) => client.watch('user/', { prefix: true })],
  ['transact(async (tx)', (client) => client.txn(async () => 1)],
  ['for await', (client) => client.watch('greeting', () => 1)],
  ['JSON.stringify(value)', ({ kv }) => kv.put('user/ann', { name: 'Ann' })],
  ['must be a string or bytes, not a number', ({ kv }) => kv.put('visits', 1)],
  ['JSON.stringify(value)', (client) => client.queue('q').send({ to: 'Ann' })],
  ['not a function', ({ kv }) => kv.compareAndSet('a', { value: () => '1' }, '2')],
  ['runs outside the transaction', (client) => client.txn().do(client.kv.put('a', '1'))],
  ['runs outside the transaction', (client) => client.txn().else([client.kv.put('a', '1')])],
  ["if(key, 'value', '=', 'on')", (client) => client.txn().if('a', '=', '1')],
  ["no comparator '>='", (client) => client.txn().if('a', 'version', '>=', 1)],
  ['leases.grant({ ttlMs: 10_000 })', ({ leases }) => leases.grant(10)],
  ["alerts.silence({ name: 'node-down' })", ({ alerts }) => alerts.silence(null)],
  ['must be a number, not a string', (client) => client.queue('q').remove('order-42')],
  ['To return all dead letters, omit the id', (client) => client.queue('q').returnFailed(null)],
  ["client.job(defineJob('welcome'))", (client) => client.job('welcome')],
  ['field.text()', () => defineJob('a', { fields: { to: String as never } })],
  ['the argument of field.optional()', () => field.optional(field.text as never)],
  [
    'at least 3 characters',
    (client) => client.job(defineJob('a', { fields: { to: field.text({ min: 3 }) } })).send({ to: 'A' }),
  ],
  ['did you mean "input"?', () => defineWorkflow('a', { fields } as never)],
  ['did you mean "input"?', () => defineWorkflow('a', { schema: fields } as never)],
  ['did you mean "fields"?', () => defineJob('a', { schema: fields } as never)],
  ['did you mean "schema"?', () => defineCollection('a', { fields, key: 'to' } as never)],
])('the error of a wrong guess says %s', async (text, call) => {
  await using client = memoryStore({ time: 'virtual' });
  const error = await (async () => call(client))().catch((thrown: StoreError) => thrown);
  expect(error).toBeInstanceOf(StoreError);
  const { code, message, advice } = error as StoreError;
  expect(`${code} ${message} ${advice}`).toMatch(/^BAD_REQUEST/);
  expect(`${message} ${advice}`).toContain(text);
});
