import { expect, test } from 'vitest';
import type {
  Order,
  OrderFilter,
  OrderPosition,
} from '../../../../../src/core/machine/features/shop/shop-types.ts';
import { PROTOCOL_6, PROTOCOL_11 } from '../../../../support/protocols.ts';
import { ShopStore } from './shop-store.ts';

/** A shop with orders in every state. Some of them started as carts. */
class BusyShop {
  readonly store: ShopStore;
  readonly users: readonly number[];
  readonly ids: number[] = [];

  constructor(clusterVersion: number, orders: number) {
    this.store = new ShopStore(clusterVersion);
    this.users = ['ada', 'bob', 'eve'].map((name) => this.store.register(name));
    this.store.add('mug', 100_000);
    const carts: number[] = [];
    for (let count = 0; count < orders; count++) {
      if (count % 3 === 0) this.store.wait(1);
      const userId = this.users[count % 7 === 0 ? 1 : 0] ?? 0;
      const lines = [{ sku: 'mug', quantity: 1 }];
      const kind = count % 5 === 0 ? 'open-cart' : 'place-order';
      const { orderId } = this.store.order({ kind, userId, lines });
      this.ids.push(orderId);
      if (kind === 'open-cart') carts.push(orderId);
      else this.#move(orderId, count % 4);
      if (carts.length > 3) this.store.order({ kind: 'checkout', orderId: carts.shift() ?? 0 });
    }
  }

  /** Reads a list page by page. */
  list(filter: OrderFilter, newest: boolean, limit = 4): readonly number[] {
    const found: number[] = [];
    let after: OrderPosition | undefined;
    do {
      const query = { kind: 'find-orders', ...filter, newest, limit, ...(after && { after }) } as const;
      const { orders, next } = this.store.find('orders', query);
      found.push(...orders.map(({ orderId }) => orderId));
      after = next;
    } while (after !== undefined);
    return found;
  }

  /** Computes the expected list by scanning all orders. */
  expected(filter: OrderFilter, newest: boolean): readonly number[] {
    const { state, userId, fromWallMs = 0, untilWallMs = Infinity, refundDue } = filter;
    const isOnlyState = state !== undefined && Object.keys(filter).length === 1 && !newest;
    const sortKey = (order: Order): number =>
      isOnlyState ? (order.stateIndex ?? 0) : order.createdWallMs * 1_000_000 + order.orderId;
    const orders = this.ids
      .map((id) => this.store.readOrder(id))
      .filter((order) => order !== undefined)
      .filter((order) => (state === undefined ? order.state !== 'cart' : order.state === state))
      .filter((order) => userId === undefined || order.userId === userId)
      .filter(({ createdWallMs }) => createdWallMs >= fromWallMs && createdWallMs < untilWallMs)
      .filter((order) => refundDue === undefined || refundDue === (order.refundDueMinor !== undefined))
      .toSorted((one, other) => sortKey(one) - sortKey(other))
      .map(({ orderId }) => orderId);
    return newest ? orders.toReversed() : orders;
  }

  #move(orderId: number, steps: number): void {
    if (steps > 0) this.store.order({ kind: 'pay-order', orderId });
    if (steps === 2) this.store.order({ kind: 'confirm-order', orderId });
    if (steps === 3) this.store.order({ kind: 'cancel-order', orderId });
  }
}

function sorted(ids: readonly number[]): readonly number[] {
  return ids.toSorted((one, other) => one - other);
}

/** Returns every combination of filters. */
function filters({ users, store }: BusyShop): readonly OrderFilter[] {
  const middle = 5_000_000 + store.timeMs - 8;
  const states = [undefined, 'cart', 'created', 'paid', 'confirmed', 'cancelled'] as const;
  const times = [
    {},
    { fromWallMs: middle },
    { untilWallMs: middle },
    { fromWallMs: middle, untilWallMs: middle + 3 },
  ];
  return states.flatMap((state) =>
    [undefined, users[0]].flatMap((userId) =>
      [undefined, true, false].flatMap((refundDue) =>
        times.map((time) => ({
          ...(state !== undefined && { state }),
          ...(userId !== undefined && { userId }),
          ...(refundDue !== undefined && { refundDue }),
          ...time,
        })),
      ),
    ),
  );
}

test('every list of orders is complete and in order, from either end', () => {
  const shop = new BusyShop(PROTOCOL_11, 60);
  for (const filter of filters(shop)) {
    for (const newest of [false, true])
      expect([filter, newest, shop.list(filter, newest)]).toEqual([
        filter,
        newest,
        shop.expected(filter, newest),
      ]);
  }
});

test('orders from cluster version 6 are indexed by time in steps, and can be found meanwhile', () => {
  const shop = new BusyShop(PROTOCOL_6, 300);
  const check = (isOrdered: boolean): void => {
    for (const filter of filters(shop).filter((_, at) => at % 7 === 0)) {
      for (const newest of [false, true]) {
        const [found, expected] = [shop.list(filter, newest, 100), shop.expected(filter, newest)];
        expect([filter, newest, isOrdered ? found : sorted(found)]).toEqual([
          filter,
          newest,
          isOrdered ? expected : sorted(expected),
        ]);
      }
    }
  };
  const times = (): number => [...shop.store.tree.range('shop/ot/', 'shop/ot0')].length;
  check(false);
  expect(times()).toBe(0);
  shop.store.raise(PROTOCOL_11);
  shop.store.wait(1);
  shop.store.applyRaw('clock', null, undefined);
  const before = times();
  expect(before).toBeGreaterThan(0);
  check(false);
  shop.store.pass(1);
  expect(times()).toBeGreaterThan(before);
  check(true);
  const { size } = shop.store.tree;
  shop.store.restart();
  expect(shop.store.tree.size).toBe(size);
});

test('a list of orders reads few more records than it returns, however many orders exist', () => {
  const shop = new BusyShop(PROTOCOL_11, 400);
  const records = shop.store.tree.space('shop');
  const [userId = 0] = shop.users;
  const fromWallMs = 5_000_000 + shop.store.timeMs - 5;
  const limit = 4;
  const page = (filter: OrderFilter, newest: boolean): number => {
    const before = records.reads;
    const { orders } = shop.store.find('orders', { kind: 'find-orders', ...filter, newest, limit });
    expect(orders.length).toBeGreaterThan(0);
    return records.reads - before;
  };
  for (const filter of [
    {},
    { userId },
    { state: 'paid' },
    { userId, state: 'paid' },
    { refundDue: true },
  ] as const) {
    for (const time of [{}, { fromWallMs }, { untilWallMs: fromWallMs }]) {
      for (const newest of [false, true])
        expect([filter, time, newest, page({ ...filter, ...time }, newest) < 5 * limit]).toEqual([
          filter,
          time,
          newest,
          true,
        ]);
    }
  }
});
