/** Two requests pass callbacks to one client at the same time. Each callback must see the context of its own request. */

import { AsyncLocalStorage } from 'node:async_hooks';
import { trace } from '@opentelemetry/api';
import { afterAll, expect, test } from 'vitest';
import { z } from 'zod';
import { connect } from '../../src/client/client.ts';
import { defineMigration } from '../../src/client/collection/migrations/define-migration.ts';
import { defineJob } from '../../src/client/jobs/define-job.ts';
import { defineWorkflow } from '../../src/client/workflows/define-workflow.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { startService } from '../service/fixture.ts';
import { captureStderr, captureWarnings } from '../support/capture-output.ts';
import { until } from '../support/until.ts';
import { defineThings } from './collection/fixture.ts';
import { inOwnSpan, registerSdk } from './tracing/fixture.ts';

interface Request {
  readonly user: string;
  /** Wraps a callback, which must then be called at least once. */
  readonly spy: <Callback extends (...given: never[]) => unknown>(callback: Callback) => Callback;
  /** Resolves once all wrapped callbacks were called. */
  readonly called: () => Promise<unknown>;
}

const users = new AsyncLocalStorage<string>();
const elsewhere = <Result>(action: () => Result): Result => users.run('another user', action);
const yes = (): boolean => true;
const same = (thing: Record<string, unknown>) => thing;
const fail = (): never => {
  throw new Error('on purpose');
};

const cluster = await InProcessCluster.start(1);
const client = connect(cluster.address(1));
const things = defineThings(z.any());
const t = client.collection(things);
await elsewhere(() => t.insert({ id: 1, count: 0 }));
const mirror = elsewhere(() => client.mirror('news/', { decode: (entry) => entry.text() || fail() }));
afterAll(async () => {
  users.disable();
  await mirror.close();
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

const observed = ({ spy }: Request) =>
  client.collection(defineThings(z.any().refine(spy(yes)), { derive: spy(() => ({})), derived: [] }));

async function readElsewhere(items: AsyncIterator<unknown>): Promise<void> {
  await elsewhere(() => items.next());
  await items.return?.();
}

const CALLS: Record<string, (request: Request) => Promise<unknown>> = {
  insert: (request) => observed(request).insert({ id: request.user }),
  insertMany: (request) => observed(request).insertMany([{ id: request.user }]),
  upsert: (request) => observed(request).upsert({ id: 1 }),
  increment: (request) => observed(request).increment(1, 'count'),
  update: (request) => observed(request).update(1, request.spy(same)),
  updateMany: ({ spy }) => t.updateMany('id', { filter: spy(yes) }, spy(same)),
  deleteMany: ({ spy }) => t.deleteMany('id', { filter: spy(() => false) }),
  query: ({ spy }) => t.query('id', { filter: spy(yes) }),
  scan: ({ spy }) => readElsewhere(t.scan('id', { filter: spy(yes) })),
  'scan of a snapshot': ({ spy }) => readElsewhere(t.scan('id', { filter: spy(yes), snapshot: true })),
  watch: ({ spy }) => readElsewhere(t.watch('id', { filter: spy(yes) })),
  transact: ({ spy }) =>
    client.transact(async (tx) => {
      spy(yes)();
      const own = tx.collection(things);
      await own.query('id', { filter: spy(yes) });
      await readElsewhere(own.scan('id', { filter: spy(yes) }));
      await own.update(1, spy(same));
      await own.updateMany('id', { filter: spy(yes) }, spy(same));
      await own.deleteMany('id', { filter: spy(() => false) });
    }),
  migrate: ({ spy, user }) =>
    client.migrate([defineMigration(user, { collection: things, rewrite: spy((old: object) => old) })], {
      onProgress: spy(yes),
    }),
  async mirror({ spy, called }) {
    await using own = client.mirror('news/', { decode: spy(yes) });
    const stops = [mirror.onChange(spy(yes)), mirror.onFault(spy(yes))];
    await Promise.all([own.ready, mirror.ready]);
    for (const text of ['text', '']) await elsewhere(() => client.kv.put('news/1', text));
    await called();
    own.forEach(spy(yes));
    for (const stop of stops) stop();
  },
  async connect({ spy }) {
    const resolve = spy(() => Promise.resolve(['127.0.0.1']));
    await using own = connect(cluster.address(1).replace('127.0.0.1', 'localhost'), {
      onConnection: spy(yes),
      resolve,
    });
    await elsewhere(() => own.kv.get('a'));
  },
  async 'work of a job'({ spy, user, called }) {
    const job = client.job(defineJob(`job-${user}`, { attempts: 2 }));
    await using _ = job.work(spy(fail), { signals: false, retryMs: spy(() => 1), onDeadLetter: spy(yes) });
    await elsewhere(() => job.send({}));
    await called();
  },
  async 'work and check of a workflow'({ spy, user, called }) {
    const workflow = client.workflow(defineWorkflow(`work-${user}`));
    const [onRun, action] = [spy(yes), spy(fail)];
    const handler: Parameters<typeof workflow.work>[0] = async (_, run) => {
      onRun();
      await run.step('a', action, { attempts: 2 }).catch(yes);
      await run.sleep('rest', 600_000);
    };
    await using _ = workflow.work(handler, { signals: false, retryMs: spy(() => 1) });
    await elsewhere(() => workflow.start({}));
    await called();
    await workflow.check(spy(handler));
  },
  async 'step and child'({ spy, user, called }) {
    const [parent, child] = [
      client.workflow(defineWorkflow(`parent-${user}`)),
      defineWorkflow(`child-${user}`),
    ];
    const [action, undo, undoChild, retryMs] = [spy(fail), spy(yes), spy(yes), spy(() => 1)];
    await using _children = client.workflow(child).work(() => undefined, { signals: false });
    const handler: Parameters<typeof parent.work>[0] = (_, run) =>
      users.run(user, async () => {
        await run.step('a', yes, { undo });
        await run.child('b', child, {}, { undo: undoChild });
        await run.step('c', action, { attempts: 2, retryMs }).catch(yes);
        throw run.giveUp('on purpose');
      });
    await using _ = elsewhere(() => parent.work(handler, { signals: false }));
    await parent.start({});
    await called();
  },
  async join({ spy, user }) {
    const service = await startService({ service: user, store: client, ready: spy(yes) }, yes);
    service.onDrain(spy(yes));
    await elsewhere(() => service.check().then(() => service.close()));
  },
};

test.each(Object.entries(CALLS))('the callbacks of %s run in the context of their call', async (_, call) => {
  captureWarnings();
  captureStderr();
  const requests = ['ann', 'bob'].map(async (user) => {
    const seen: Set<unknown>[] = [];
    const spy: Request['spy'] = (callback) => {
      const own = new Set();
      seen.push(own);
      return ((...given: never[]) => (own.add(users.getStore()), callback(...given))) as typeof callback;
    };
    const called = () => until('all callbacks', () => seen.every(({ size }) => size > 0));
    await users.run(user, call, { user, spy, called });
    expect(seen).toEqual(seen.map(() => new Set([user])));
  });
  await Promise.all(requests);
});

test('a listener leaves the trace of the request that has added it', async () => {
  using _ = registerSdk(yes);
  const spans: unknown[] = [];
  await inOwnSpan('request', async () => {
    const stop = mirror.onChange(() => spans.push(trace.getActiveSpan()));
    await client.kv.put('news/2', 'text');
    await until('the change', () => spans.length > 0).finally(stop);
  });
  expect(new Set(spans)).toEqual(new Set([undefined]));
});
