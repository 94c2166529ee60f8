import { type EtcdCall, unary } from '../calls/etcd-call.ts';
import { checkLinearizableRead, isHealthProbe } from '../health/member-checks.ts';
import { compact, deleteRange, put } from './change-keys.ts';
import { range } from './range.ts';
import { transact } from './transaction.ts';

export const KEY_CALLS: readonly EtcdCall[] = [
  unary({
    name: 'etcdserverpb.KV/Range',
    path: '/v3/kv/range',
    request: 'RangeRequest',
    response: 'RangeResponse',
    handle: (request, context) =>
      isHealthProbe(request)
        ? checkLinearizableRead(context.node, context.timeoutMs).then(() => range(request, context))
        : range(request, context),
  }),
  unary({
    name: 'etcdserverpb.KV/Put',
    path: '/v3/kv/put',
    request: 'PutRequest',
    response: 'PutResponse',
    handle: put,
  }),
  unary({
    name: 'etcdserverpb.KV/DeleteRange',
    path: '/v3/kv/deleterange',
    request: 'DeleteRangeRequest',
    response: 'DeleteRangeResponse',
    handle: deleteRange,
  }),
  unary({
    name: 'etcdserverpb.KV/Txn',
    path: '/v3/kv/txn',
    request: 'TxnRequest',
    response: 'TxnResponse',
    handle: transact,
  }),
  unary({
    name: 'etcdserverpb.KV/Compact',
    path: '/v3/kv/compaction',
    request: 'CompactionRequest',
    response: 'EmptyResponse',
    handle: compact,
  }),
];
