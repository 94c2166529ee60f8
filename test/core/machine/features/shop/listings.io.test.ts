import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type {
  Order,
  OrderFilter,
  OrderPosition,
  Product,
} from '../../../../../src/core/machine/features/shop/shop-types.ts';
import { PROTOCOL_2, PROTOCOL_6, PROTOCOL_11 } from '../../../../support/protocols.ts';
import { ShopStore } from './shop-store.ts';

/** More items than one round of maintenance adds to the indexes. */
const ITEMS = 300;

const CHANGES = ['add', 'sell', 'stop', 'delete', 'order', 'pay', 'confirm', 'cancel'] as const;

interface Change {
  readonly kind: (typeof CHANGES)[number];
  /** Selects the product or the order. */
  readonly at: number;
}

/** A shop with many products and orders, which are read both through indexes and by a full scan. */
class FullShop {
  readonly store: ShopStore;
  readonly #userId: number;

  constructor(clusterVersion: number) {
    this.store = new ShopStore(clusterVersion);
    this.#userId = this.store.register('ada');
    for (let at = 1; at <= ITEMS; at++) {
      this.change({ kind: 'add', at });
      this.change({ kind: 'order', at });
      if (at % 3 === 0) this.change({ kind: 'pay', at });
    }
  }

  get products(): readonly Product[] {
    return this.#scan('p');
  }

  get orders(): readonly Order[] {
    return this.#scan('o');
  }

  get refundsDue(): number {
    return this.orders.filter(({ refundDueMinor }) => refundDueMinor !== undefined).length;
  }

  /** Whether maintenance is still adding products or orders to an index. */
  get isFilling(): boolean {
    return ['x', 'y', 'z'].some((letter) => this.store.tree.space('shop').get(letter) !== undefined);
  }

  /** Applies a change, which the shop may reject. */
  change({ kind, at }: Change): void {
    const { productId = 1 } = pick(this.products, at) ?? {};
    const { orderId = 1 } = pick(this.orders, at) ?? {};
    switch (kind) {
      case 'add': {
        const sale = at % 4 === 0 ? { active: false } : {};
        this.store.do({ kind: 'add-product', name: `Mug ${at % 7}`, priceMinor: 100, stock: 9, ...sale });
        break;
      }
      case 'sell':
      case 'stop':
        this.store.do({ kind: 'update-product', productId, active: kind === 'sell' });
        break;
      case 'delete':
        this.store.do({ kind: 'delete-product', productId });
        break;
      case 'order':
        this.store.do({ kind: 'create-order', userId: this.#userId, productId, quantity: 1 });
        break;
      default:
        this.store.do({ kind: `${kind}-order`, orderId });
    }
  }

  /** Compares the lists with the results of a full scan. */
  check(): void {
    const { products, orders } = this;
    for (const active of [undefined, true, false]) {
      for (const namePrefix of [undefined, 'mug 3']) {
        const wanted = products.filter(
          ({ name, active: isOn = true }) =>
            (active ?? isOn) === isOn && name.toLowerCase().startsWith(namePrefix ?? ''),
        );
        const filter = { ...(active !== undefined && { active }), ...(namePrefix && { namePrefix }) };
        expect([filter, this.#listProducts(filter)]).toEqual([filter, wanted]);
      }
    }
    for (const state of ['created', 'paid', 'confirmed', 'cancelled'] as const) {
      const wanted = orders.filter((order) => order.state === state).map(({ orderId }) => orderId);
      for (const filter of [{ state }, { state, userId: this.#userId }])
        expect([filter, this.#listOrders(filter)]).toEqual([filter, wanted]);
    }
  }

  /** Returns the number of records whose keys start with the name and a slash. */
  count(name: string): number {
    return this.#scan(name).length;
  }

  #listProducts(filter: { readonly active?: boolean; readonly namePrefix?: string }): readonly Product[] {
    const found: Product[] = [];
    for (let more = true; more;) {
      const after = found.at(-1)?.productId ?? 0;
      const page = this.store.find('products', { kind: 'list-products', ...filter, after, limit: 50 });
      found.push(...page.products);
      ({ more } = page);
    }
    return found;
  }

  #listOrders(filter: OrderFilter): readonly number[] {
    const found: number[] = [];
    let after: OrderPosition | undefined;
    do {
      const query = { kind: 'find-orders', ...filter, limit: 50, ...(after && { after }) } as const;
      const { orders, next } = this.store.find('orders', query);
      found.push(...orders.map(({ orderId }) => orderId));
      after = next;
    } while (after !== undefined);
    return found.toSorted((one, other) => one - other);
  }

  #scan<Item>(name: string): readonly Item[] {
    return [...this.store.tree.space('shop').range<Item>(`${name}/`, `${name}0`)].map(([, item]) => item);
  }
}

function pick<Item>(items: readonly Item[], at: number): Item | undefined {
  return items[at % items.length];
}

/**
 * Applies changes to a shop of an older version while it is upgraded to the current version, and checks its lists
 * throughout.
 */
function raise(version: number, changes: readonly Change[]): void {
  const shop = new FullShop(version);
  const left = [...changes];
  const goOn = (count: number): void => {
    for (const change of left.splice(0, count)) shop.change(change);
    shop.check();
  };
  goOn(10);
  expect(shop.count('pl')).toBe(0);
  shop.store.raise(PROTOCOL_11);
  goOn(5);
  let rounds = 0;
  for (; shop.isFilling; rounds++) {
    shop.store.wait(1);
    shop.store.applyRaw('clock', null, undefined);
    goOn(3);
  }
  expect(rounds).toBeGreaterThan(1);
  goOn(left.length);
  expect(shop.count('pl')).toBe(shop.products.length);
  expect(shop.count('ot')).toBe(2 * (shop.orders.length + shop.refundsDue));
}

test('lists contain the same items as a full scan, even while their indexes are being built', async () => {
  const change = fc.record({ kind: fc.constantFrom(...CHANGES), at: fc.nat({ max: 9_999 }) });
  const changes = fc.array(change, { minLength: 30, maxLength: 60 });
  await fc.assert(fc.property(fc.constantFrom(PROTOCOL_2, PROTOCOL_6), changes, raise), { numRuns: 10 });
});

test('a list of products on sale reads few more records than it returns', () => {
  const shop = new FullShop(PROTOCOL_11);
  for (const [at, { productId }] of shop.products.entries()) {
    const active = at === 0 || at === ITEMS - 1;
    shop.store.do({ kind: 'update-product', productId, active });
  }
  const records = shop.store.tree.space('shop');
  const before = records.reads;
  const { products } = shop.store.find('products', { kind: 'list-products', active: true });
  expect(products.length).toBe(2);
  expect(records.reads - before).toBeLessThan(10);
});
