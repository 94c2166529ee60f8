import type { Order, OrderState, Product } from '../../../../core/machine/features/shop/shop-types.ts';
import { archivedIn, claimAt, unitsOf, type ShopRule, type ShopStep } from './shop-step.ts';

interface Held {
  reserved: number;
  sold: number;
}

const RESERVING: readonly OrderState[] = ['created', 'paid'];

/**
 * Rule: no unit of stock is lost, created or sold twice. After each log entry, a product's counts must match both
 * its units in orders and the stock that commands have added.
 */
export class StockIsConserved implements ShopRule {
  /** Units held by orders, by product. */
  readonly #heldUnits = new Map<number, Held>();
  /** Units supplied by commands, by product. */
  readonly #supplied = new Map<number, number>();

  check(step: ShopStep): void {
    const touched = new Set<number>();
    for (const { before, after } of step.orders) {
      this.#count(before, -1, touched);
      this.#count(after, 1, touched);
    }
    // The units of an archived order stay sold.
    for (const order of archivedIn(step)) this.#count(order, 1, touched);
    for (const { before, after } of step.products) {
      const { productId = 0 } = after ?? before ?? {};
      touched.add(productId);
    }
    this.#supply(step);
    for (const productId of touched) this.#compare(step, productId, step.shop.products.get(productId));
  }

  #count(order: Order | undefined, sign: 1 | -1, touched: Set<number>): void {
    if (order === undefined) return;
    for (const { productId, quantity, returned } of unitsOf(order)) {
      touched.add(productId);
      const held = this.#heldOf(productId);
      if (RESERVING.includes(order.state)) held.reserved += sign * quantity;
      if (order.state === 'confirmed') held.sold += sign * (quantity - returned);
    }
  }

  #heldOf(productId: number): Held {
    return this.#heldUnits.getOrInsertComputed(productId, () => ({ reserved: 0, sold: 0 }));
  }

  #supply({ applied, first }: ShopStep): void {
    if (applied === undefined || first !== undefined || applied.result.kind !== 'product') return;
    const { command, result } = applied;
    if (command.kind === 'add-product') this.#supplied.set(result.product.productId, command.stock);
    if (command.kind !== 'update-product') return;
    const { productId, restock = 0 } = command;
    this.#supplied.set(productId, (this.#supplied.get(productId) ?? 0) + restock);
  }

  #compare(step: ShopStep, productId: number, product: Product | undefined): void {
    const held = this.#heldOf(productId);
    if (product === undefined) {
      const what = (): string =>
        `product ${productId} is gone, but open orders hold ${held.reserved} pieces of it`;
      claimAt(held.reserved === 0, step, what);
      return;
    }
    const { stock, reserved, sold, supplied } = product;
    const what = `product ${productId}: stock ${stock}, reserved ${reserved}, sold ${sold} of ${supplied}`;
    claimAt(stock >= 0 && supplied === stock + reserved + sold, step, () => what);
    claimAt(held.reserved === reserved, step, () => `${what}, but open orders hold ${held.reserved}`);
    claimAt(held.sold === sold, step, () => `${what}, but confirmed orders hold ${held.sold}`);
    const came = this.#supplied.get(productId);
    claimAt(came === supplied, step, () => `${what}, but ${came} came in`);
  }
}
