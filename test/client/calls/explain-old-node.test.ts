import { expect, test } from 'vitest';
import type { Call } from '../../../src/client/calls/call.ts';
import { explainOldNode } from '../../../src/client/calls/explain-old-node.ts';
import type { Link } from '../../../src/client/connections/link.ts';
import { OrderOperations } from '../../../src/client/shop/order-operations.ts';
import { SINCE } from '../../../src/core/machine/framework/since.ts';
import { TXN } from '../../../src/core/machine/root/txn/txn-requests.ts';
import type { ErrorFrame } from '../../../src/wire/client-frames.ts';

const orders = new OrderOperations();
const txn = (success: unknown, failure: unknown = []) => ({ kind: 'txn', compare: [], success, failure });

test.for([
  ['a new command', txn([orders.cartOf(1).request]), 'VERSION_UNSUPPORTED'],
  ['a new field', txn([], [orders.confirm(1, { force: true }).request]), 'VERSION_UNSUPPORTED'],
  ['a nested new command', txn([txn([orders.setMeta(1, {}).request])]), 'VERSION_UNSUPPORTED'],
  ['a known command', txn([orders.confirm(1).request]), 'BAD_REQUEST'],
  ['invalid operations', txn([null, { kind: 'command' }], 7), 'BAD_REQUEST'],
] as const)('an old node that cannot parse a transaction with %s is explained', ([, body, code]) => {
  const frame = { code: 'BAD_REQUEST', message: 'unknown' } as ErrorFrame;
  const link = { nodeId: 1, protocol: SINCE.orderServices - 1 } as Link;
  expect(explainOldNode(frame, { kind: 'command', machine: TXN, body } as Call, link).code).toBe(code);
});
