/** The calls of the partition schedules. */

import { ok } from 'node:assert';
import * as fc from 'fast-check';
import type { Product, User } from '../../../../src/core/machine/features/shop/shop-types.ts';
import type { SimulatedCall } from '../../../../src/testing/simulation/calls.ts';
import { PASSWORD_HASH } from '../../../../src/testing/simulation/workloads/shop/login-traffic.ts';
import type { ReadKind } from '../../../../src/testing/simulation/workloads/workload.ts';
import type { World } from '../../../../src/testing/simulation/world.ts';

/** Completes a generated call with what only the run knows, such as the ID of a product. */
export type CompleteCall = (call: SimulatedCall) => SimulatedCall;

export const STOCK = 8;

const key = fc.constantFrom('k1', 'k2', 'k3');
const value = fc.nat(999).map((number) => new TextEncoder().encode(`v${number}`));
const put = fc.record({ key, value }).map((fields) => command('kv', { kind: 'put', ...fields }));
const write = fc.oneof(
  put,
  key.map((key) => command('kv', { kind: 'delete', key, previous: true })),
  fc
    .record({ key, value, expect: fc.nat(2).map((version) => ({ version })) })
    .map((fields) => command('kv', { kind: 'compare-and-set', ...fields })),
);

const instance = fc.constantFrom('a', 'b').map((id) => ({ service: 'web', id }));
const REGISTRATION = {
  address: '10.0.0.1',
  port: 80,
  tags: [],
  meta: {},
  ttlMs: 3000,
  deregisterAfterMs: 60_000,
};
const LOOKUP = { service: 'web', tags: [], meta: {}, passingOnly: false, after: '', limit: 10 };
const registryCall = fc.oneof(
  instance.map((named) => command('registry', { kind: 'register', ...named, ...REGISTRATION })),
  instance.map((named) => command('registry', { kind: 'heartbeat', ...named })),
  instance.map((named) => command('registry', { kind: 'deregister', ...named })),
);
const order = fc
  .integer({ min: 1, max: 3 })
  .map((quantity) => command('shop', { kind: 'create-order', quantity }));

export const writes: fc.Arbitrary<SimulatedCall> = fc.oneof(put, write, order, registryCall);

const level = fc.oneof(
  {
    arbitrary: fc.constantFrom<ReadKind>({ consistency: 'linearizable' }, { consistency: 'lease' }),
    weight: 3,
  },
  fc.constantFrom<ReadKind>({ consistency: 'stale' }, { consistency: 'stale', maxStaleMs: 200 }),
);
const question = fc.oneof(
  { arbitrary: key.map((key) => ({ machine: 'kv', body: { kind: 'get', key } })), weight: 3 },
  fc.constant({ machine: 'registry', body: { kind: 'lookup', ...LOOKUP } }),
);
export const reads: fc.Arbitrary<SimulatedCall> = level.chain(readsAt);

export function readsAt(kind: ReadKind): fc.Arbitrary<SimulatedCall> {
  return question.map((query) => ({ kind: 'query', ...query, ...kind }));
}

/** Adds the customer and the product of the orders. */
export function openShop(world: World): CompleteCall {
  const ada = { name: 'ada', email: 'ada@example.org', passwordHash: PASSWORD_HASH };
  const mug = { name: 'Mug', description: '', priceMinor: 1250, stock: STOCK };
  const { user } = resultOf(world, command('shop', { kind: 'register-user', ...ada })) as { user: User };
  const { product } = resultOf(world, command('shop', { kind: 'add-product', ...mug })) as {
    product: Product;
  };
  const ids = { userId: user.userId, productId: product.productId };
  return (call) => (call.machine === 'shop' ? command('shop', { ...(call.body as object), ...ids }) : call);
}

/** Makes a call, which must succeed, and returns its result. */
export function resultOf(world: World, call: SimulatedCall): unknown {
  const results: unknown[] = [];
  world.clients[0]!.submit(call, (response) => response.kind === 'ok' && results.push(response.result));
  ok(
    world.runUntil(() => results.length > 0, 60_000),
    `a ${call.kind} failed without a partition`,
  );
  return results[0];
}

export function command(machine: string, body: object): SimulatedCall {
  return { kind: 'command', machine, body };
}
