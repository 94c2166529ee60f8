import { expect, onTestFinished, test } from 'vitest';
import { serveEtcd } from '../../../src/apps/etcd/serve-etcd.ts';
import { connect } from '../../../src/client/client.ts';
import { GuardedCluster, tokenOf } from '../../node/guarded-cluster.ts';
import { RawCaller, request } from './raw-caller.ts';

test("the nodes authorize each call by its caller's token", async () => {
  await using guarded = await GuardedCluster.start(1, {
    reader: [{ machine: 'kv', may: 'read', from: 'app/', to: 'app0' }],
    newcomer: [],
  });
  const address = guarded.cluster.address(1);
  const client = connect(address, { token: tokenOf('root') });
  const server = await serveEtcd({
    client,
    connect: ({ token }) => connect(address, token === '' ? { anonymous: true } : { token }),
    signals: false,
  });
  onTestFinished(async () => {
    await server.close();
    await client.close();
  });
  const caller = new RawCaller(server.url);
  const read = async (key: string, user?: string): Promise<string> => {
    const headers = user === undefined ? {} : { token: tokenOf(user) };
    const { code, text } = await caller.send(
      'KV/Range',
      request('RangeRequest', { key: Buffer.from(key) }),
      headers,
    );
    return `${code} ${text}`;
  };
  expect(await read('app/one', 'root')).toBe('0 ');
  expect(await read('app/one', 'reader')).toBe('0 ');
  expect(await read('other', 'reader')).toBe('7 etcdserver: permission denied');
  expect(await read('app/one', 'newcomer')).toBe('7 etcdserver: permission denied');
  expect(await read('app/one', 'nobody')).toBe('16 etcdserver: invalid auth token');
  const { text: refusal } = await caller.send(
    'KV/Range',
    request('RangeRequest', { key: Buffer.from('a') }),
    { token: 'two words' },
  );
  expect(refusal).toBe('etcdserver: invalid auth token');
  expect(await read('app/one')).toBe('3 etcdserver: user name is empty');
  for (const call of ['Maintenance/Snapshot', 'Maintenance/HashKV']) {
    const codeFor = async (headers: Readonly<Record<string, string>>): Promise<number> =>
      (await caller.send(call, request('EmptyRequest', {}), headers)).code;
    expect(await codeFor({ token: tokenOf('root') })).toBe(0);
    expect(await codeFor({ token: tokenOf('reader') })).toBe(7);
    expect(await codeFor({})).toBe(3);
  }
});
