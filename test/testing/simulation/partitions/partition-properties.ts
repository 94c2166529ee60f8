/**
 * The guarantees that must survive partitions. Each property has the calls that put it at risk, and a check of its own.
 * In addition, the simulator checks Raft's invariants after every turn of a node, and that all nodes converge.
 */

import { deepStrictEqual, ok } from 'node:assert';
import fc from 'fast-check';
import type { Product, ShopResult, User } from '../../../../src/core/machine/features/shop/shop-types.ts';
import type { SimulatedCall } from '../../../../src/testing/simulation/calls.ts';
import { checkEventsMatchChanges } from '../../../../src/testing/simulation/checkers/events-match-changes.ts';
import { checkKvHistory } from '../../../../src/testing/simulation/checkers/kv-history.ts';
import { checkRegistryHistory } from '../../../../src/testing/simulation/checkers/registry-history.ts';
import { checkShopHistory } from '../../../../src/testing/simulation/checkers/shop-history.ts';
import { PASSWORD_HASH } from '../../../../src/testing/simulation/workloads/shop/login-traffic.ts';
import type { World } from '../../../../src/testing/simulation/world.ts';
import type { CompleteCall } from './partition-schedule.ts';

export interface PartitionProperty {
  readonly name: string;
  /** Runs before the first split. */
  readonly setup?: (world: World) => CompleteCall;
  readonly call: fc.Arbitrary<SimulatedCall>;
  /** Checks the healed cluster, and throws on a violation. Returns how many `observations` the case had. */
  readonly check: (world: World) => number;
  readonly observations: string;
}

const STOCK = 8;

const key = fc.constantFrom('k1', 'k2', 'k3');
const value = fc.noShrink(fc.nat(999)).map((number) => new TextEncoder().encode(`v${number}`));
const put = fc.record({ key, value }).map((fields) => command('kv', { kind: 'put', ...fields }));
const write = fc.oneof(
  put,
  key.map((key) => command('kv', { kind: 'delete', key, previous: true })),
  fc
    .record({ key, value, expect: fc.nat(2).map((version) => ({ version })) })
    .map((fields) => command('kv', { kind: 'compare-and-set', ...fields })),
);
const get = key.map((key) => query('kv', { kind: 'get', key }));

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
  fc.constant(query('registry', { kind: 'lookup', ...LOOKUP })),
);
const order = fc
  .integer({ min: 1, max: 3 })
  .map((quantity) => command('shop', { kind: 'create-order', quantity }));

export const PROPERTIES: readonly PartitionProperty[] = [
  {
    name: 'one leader per term',
    call: put,
    observations: 'terms',
    // Only a check after every turn can see this one: src/testing/simulation/properties/election-safety.ts.
    check: ({ leader }) => leader!.replica!.status().term,
  },
  {
    name: 'no acknowledged write is lost',
    call: put,
    observations: 'writes',
    check(world) {
      const written = acknowledged(world, 'kv');
      for (const { body, revision } of written) {
        const { key, value } = body as { key: string; value: Uint8Array };
        const { entry } = resultOf(world, query('kv', { kind: 'get', key, revision })) as {
          entry?: { value: Uint8Array; modRevision: number };
        };
        deepStrictEqual([entry?.modRevision, entry?.value.join()], [revision, value.join()]);
      }
      return written.length;
    },
  },
  {
    name: 'keys are linearizable',
    call: fc.oneof(write, get),
    observations: 'responses',
    check(world) {
      // The simulator has compared the order of the log with real time. A model checks the contents in that order.
      checkKvHistory(world.calls, world.safety.reference);
      return acknowledged(world, 'kv').length;
    },
  },
  {
    name: 'watches have no gaps',
    call: write,
    observations: 'events',
    check({ watchers, safety: { reference } }) {
      // The simulator has compared each watch with the events of the log. Those must also cover every change.
      checkEventsMatchChanges(reference, 'kv');
      return watchers.flatMap((each) => each.records(reference.revision)).flatMap(({ events }) => events)
        .length;
    },
  },
  {
    name: 'registry and orders converge, with no stock oversold',
    setup(world) {
      const ada = { name: 'ada', email: 'ada@example.org', passwordHash: PASSWORD_HASH };
      const mug = { name: 'Mug', description: '', priceMinor: 1250, stock: STOCK };
      const { user } = resultOf(world, command('shop', { kind: 'register-user', ...ada })) as { user: User };
      const { product } = resultOf(world, command('shop', { kind: 'add-product', ...mug })) as {
        product: Product;
      };
      const ids = { userId: user.userId, productId: product.productId };
      return (call) =>
        call.machine === 'shop' ? command('shop', { ...(call.body as object), ...ids }) : call;
    },
    call: fc.oneof(order, registryCall),
    observations: 'orders',
    check(world) {
      checkRegistryHistory(world.calls, world.safety.reference);
      checkShopHistory(world.calls, world.safety.reference);
      const results = acknowledged(world, 'shop').map(({ result }) => result as ShopResult);
      const orders = results.filter((result) => result.kind === 'order');
      const sold = orders.reduce((sum, { order }) => sum + order.quantity, 0);
      ok(sold <= STOCK, `${sold} of ${STOCK} mugs were sold`);
      return orders.length;
    },
  },
];

/** Makes a call, which must succeed, and returns its result. */
function resultOf(world: World, call: SimulatedCall): unknown {
  const results: unknown[] = [];
  world.clients[0]!.submit(call, (answer) => answer.kind === 'ok' && results.push(answer.result));
  ok(
    world.runUntil(() => results.length > 0, 60_000),
    `a ${call.kind} failed without a partition`,
  );
  return results[0];
}

function acknowledged(
  { calls }: World,
  machine: string,
): readonly { body: unknown; result: unknown; revision: number }[] {
  return calls.flatMap(({ call, answer }) =>
    call.machine === machine && answer.kind === 'ok' ? [{ ...answer, body: call.body }] : [],
  );
}

function command(machine: string, body: object): SimulatedCall {
  return { kind: 'command', machine, body };
}

function query(machine: string, body: object): SimulatedCall {
  return { kind: 'query', machine, body, consistency: 'linearizable' };
}
