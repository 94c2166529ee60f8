import { expect, onTestFinished, test } from 'vitest';
import type { Call } from '../../../src/client/calls/call.ts';
import { explainOldNode } from '../../../src/client/calls/explain-old-node.ts';
import type { Link } from '../../../src/client/connections/link.ts';
import { OrderOperations } from '../../../src/client/shop/order-operations.ts';
import { SHOP_REQUESTS } from '../../../src/core/machine/features/shop/shop-requests.ts';
import type { Requests } from '../../../src/core/machine/framework/requests.ts';
import { BUILT_IN_REQUESTS } from '../../../src/core/machine/root/built-in-requests.ts';
import { TXN } from '../../../src/core/machine/root/txn/txn-requests.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from '../../../src/lib/base/version.ts';
import type { ErrorFrame } from '../../../src/wire/client-frames.ts';

const orders = new OrderOperations();
const txn = (success: unknown, failure: unknown = []) => ({ kind: 'txn', compare: [], success, failure });

/** Declares the shop's command `set-order-meta` and its field `force` as new in this release, until the test ends. */
function declareNewRequests(): void {
  const declared = BUILT_IN_REQUESTS as Map<string, Requests>;
  const { name, commands } = SHOP_REQUESTS;
  declared.set(name, {
    ...SHOP_REQUESTS,
    commands: { ...commands, 'set-order-meta': { ...commands['set-order-meta'], since: PROTOCOL_VERSION } },
    later: { force: PROTOCOL_VERSION },
  });
  onTestFinished(() => void declared.set(name, SHOP_REQUESTS));
}

test.for([
  ['a new command', txn([orders.setMeta(1, {}).request]), 'VERSION_UNSUPPORTED'],
  ['a new field', txn([], [orders.confirm(1, { force: true }).request]), 'VERSION_UNSUPPORTED'],
  ['a nested new command', txn([txn([orders.setMeta(1, {}).request])]), 'VERSION_UNSUPPORTED'],
  ['a known command', txn([orders.confirm(1).request]), 'BAD_REQUEST'],
  ['invalid operations', txn([null, { kind: 'command' }], 7), 'BAD_REQUEST'],
] as const)('an old node that cannot parse a transaction with %s is explained', ([, body, code]) => {
  declareNewRequests();
  const frame = { code: 'BAD_REQUEST', message: 'unknown' } as ErrorFrame;
  const link = { nodeId: 1, protocol: PROTOCOL_VERSION_MIN } as Link;
  expect(explainOldNode(frame, { kind: 'command', machine: TXN, body } as Call, link).code).toBe(code);
});
