import { type EtcdCall, refused, stream, unary } from '../../../src/apps/etcd/calls/etcd-call.ts';

/** RPCs that need no store: `Range` responds with the key as its value. */
export const TEST_CALLS: readonly EtcdCall[] = [
  unary({
    name: 'etcdserverpb.KV/Range',
    path: '/v3/kv/range',
    request: 'RangeRequest',
    response: 'RangeResponse',
    handle: async ({ key }, { header }) => ({ header: header(7), kvs: [{ key, value: key }], count: 1 }),
  }),
  stream({
    name: 'etcdserverpb.Lease/LeaseKeepAlive',
    path: '/v3/lease/keepalive',
    request: 'LeaseNamed',
    response: 'LeaseKeepAliveResponse',
    handle: async (requests, send, { header }) => {
      for await (const { ID } of requests) await send({ header: header(7), ID, TTL: 10 });
    },
  }),
  refused({
    name: 'etcdserverpb.Maintenance/Snapshot',
    path: '/v3/maintenance/snapshot',
    instead: 'use `npx kvorum backup`',
  }),
];
