import { Socket } from 'node:net';
import { expect, test } from 'vitest';
import { unary } from '../../../src/apps/etcd/calls/etcd-call.ts';
import { Callers, type ConnectCaller } from '../../../src/apps/etcd/server/callers.ts';
import { ETCD_LIMITS } from '../../../src/apps/etcd/server/etcd-limits.ts';
import { CallerGuard } from '../../../src/apps/shared/caller-guard.ts';
import type { Client } from '../../../src/client/client.ts';
import { until } from '../../support/until.ts';
import { TEST_CALLS } from './calls.ts';
import { EtcdFixture } from './etcd-fixture.ts';
import { RawCaller, request } from './raw-caller.ts';

const QUESTION = request('RangeRequest', { key: Buffer.from('a') });
const GUARD = new CallerGuard({ trustedNetwork: true });

function callWith(token: string) {
  return { token, timeoutMs: undefined, wantsLeader: false, socket: new Socket(), headers: {} };
}

test('calls with the same token share a client, whichever header carries it', async () => {
  const tokens: string[] = [];
  const etcd: EtcdFixture = await EtcdFixture.start({
    calls: TEST_CALLS,
    connect: ({ token }) => {
      tokens.push(token);
      return etcd.store;
    },
  });
  const caller = new RawCaller(etcd.server.url);
  await caller.send('KV/Range', QUESTION);
  await caller.send('KV/Range', QUESTION, { token: 'one' });
  await caller.send('KV/Range', QUESTION, { authorization: 'one' });
  await caller.send('KV/Range', QUESTION, { authorization: 'Bearer one' });
  await etcd.json('/v3/kv/range', {}, { authorization: 'one' });
  await caller.send('KV/Range', QUESTION, { token: 'two' });
  expect(tokens).toEqual(['', 'one', 'two']);
});

test("a token's client is evicted when the pool is full, unless it has a call in flight", async () => {
  const closed: string[] = [];
  const connect: ConnectCaller = ({ token }): Client =>
    ({ close: async () => void closed.push(token) }) as unknown as Client;
  const callers = new Callers(connect, GUARD, { ...ETCD_LIMITS, callersMax: 2 });
  const one = callers.enter(callWith('one'));
  callers.leave(callers.enter(callWith('two')));
  callers.leave(callers.enter(callWith('three')));
  expect(closed).toEqual(['two']);
  callers.enter(callWith('three'));
  expect(() => callers.enter(callWith('four'))).toThrow('etcdserver: too many requests');
  callers.leave(one);
  callers.enter(callWith('four'));
  expect(closed).toEqual(['two', 'one']);
  await callers.close();
  expect(closed).toEqual(['two', 'one', 'three', 'four']);
});

test('a call fails at its deadline, and its handler is aborted', async () => {
  let aborted = 0;
  const endless = unary({
    name: 'etcdserverpb.KV/Put',
    path: '/v3/kv/put',
    request: 'PutRequest',
    response: 'PutResponse',
    handle: (_, { signal }) =>
      new Promise((_resolve, reject) => {
        signal.addEventListener('abort', () => {
          aborted++;
          reject(new Error('this is no bug'));
        });
      }),
  });
  const { server, bugs } = await EtcdFixture.start({ calls: [endless], limits: { callMs: 50 } });
  const caller = new RawCaller(server.url);
  const question = request('PutRequest', {});
  expect(await caller.send('KV/Put', question, { 'grpc-timeout': '20m' })).toMatchObject({
    code: 4,
    text: 'context deadline exceeded',
  });
  expect(await caller.send('KV/Put', question)).toMatchObject({
    code: 14,
    text: 'etcdserver: request timed out',
  });
  await until('both', () => aborted === 2);
  expect(bugs).toEqual([]);
});

test('a thousand clients with their own tokens have calls in flight at once', async () => {
  const callers = new Callers(
    () => ({ close: async () => undefined }) as unknown as Client,
    GUARD,
    ETCD_LIMITS,
  );
  const entered = Array.from({ length: 1_100 }, (_, at) => callers.enter(callWith(`token ${at}`)));
  expect(new Set(entered).size).toBe(1_100);
  await callers.close();
});

test('a call may name any authority', async () => {
  const { server } = await EtcdFixture.start({ calls: TEST_CALLS });
  const caller = new RawCaller(server.url);
  for (const authority of ['a:1,b:2', '[http://a:1;http://b:2]'])
    expect(await caller.send('KV/Range', QUESTION, { ':authority': authority })).toMatchObject({ code: 0 });
});

test('the JSON gateway accepts 64-bit integers, with or without quotes', async () => {
  const etcd = await EtcdFixture.start();
  const granted = await etcd.json('/v3/lease/grant', '{"TTL": 60, "ID": 7587862072907194119}');
  expect(granted.body.ID).toBe('7587862072907194119');
  const compare = [{ key: 'YQ==', target: 'MOD', result: 'LESS', mod_revision: '9223372036854775807' }];
  expect((await etcd.json('/v3/kv/txn', { compare })).body.succeeded).toBe(true);
});
