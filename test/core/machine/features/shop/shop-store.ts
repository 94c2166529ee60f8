import { jobQueues } from '../../../../../src/core/machine/features/queue/job-queues.ts';
import type {
  Order,
  Product,
  ShopQueryResult,
  ShopCommandRequest,
  ShopQueryRequest,
  ShopResult,
} from '../../../../../src/core/machine/features/shop/shop-types.ts';
import { createShop } from '../../../../../src/core/machine/features/shop/shop.ts';
import { present } from '../../../../../src/lib/base/assert.ts';
import type { PasswordHash } from '../../../../../src/lib/base/password-hash.ts';
import { eventsFrom } from '../../../../support/events-from.ts';
import { PROTOCOL_6 } from '../../../../support/protocols.ts';
import { Store } from '../../store.ts';

type QueryResultOf<Kind> = Extract<ShopQueryResult, { kind: Kind }>;

/** A shop without Raft. Each method applies one command, or sends one query. */
export class ShopStore extends Store {
  constructor(clusterVersion: number = PROTOCOL_6) {
    super([createShop(jobQueues)]);
    if (clusterVersion > 1) this.raise(clusterVersion);
  }

  /** Raises the version of the cluster. */
  raise(clusterVersion: number): void {
    this.applyRaw('clock', { raiseTo: clusterVersion }, undefined);
  }

  /** Advances log time. The next command processes everything that is due by then. */
  wait(ms: number): void {
    this.timeMs += ms;
  }

  /** Advances log time, and processes everything that is due. */
  pass(ms: number): void {
    this.wait(ms);
    for (let round = 0; round < 100; round++) {
      this.applyRaw('clock', null, undefined);
      if ((this.root.nextDeadlineMs(this.tree) ?? Infinity) > this.timeMs) return;
      this.timeMs++;
    }
  }

  do(command: ShopCommandRequest): ShopResult {
    return this.run('shop', command);
  }

  /** Applies a command that must succeed, and returns the order. */
  order(command: ShopCommandRequest): Order {
    const result = this.do(command);
    if (result.kind !== 'order') throw new Error(`no order: ${JSON.stringify(result)}`);
    return result.order;
  }

  /** Reason of a refusal, or the kind of the result. */
  reason(command: ShopCommandRequest): string {
    const result = this.do(command);
    return result.kind === 'refused' ? result.reason : result.kind;
  }

  find<Kind extends ShopQueryResult['kind']>(kind: Kind, query: ShopQueryRequest): QueryResultOf<Kind> {
    const result = this.ask<ShopQueryResult>('shop', query);
    if (result.kind !== kind) throw new Error(`another answer: ${result.kind}`);
    return result as QueryResultOf<Kind>;
  }

  register(name: string): number {
    const email = `${name}@example.org`;
    const result = this.do({ kind: 'register-user', name, email, passwordHash });
    return result.kind === 'user' ? result.user.userId : 0;
  }

  add(sku: string, stock: number, priceMinor = 100): number {
    const result = this.do({ kind: 'add-product', name: `Product ${sku}`, priceMinor, stock, sku });
    return result.kind === 'product' ? result.product.productId : 0;
  }

  product(sku: string): Product {
    return present(this.find('product', { kind: 'find-product', sku }).product, 'the product exists');
  }

  /** Returns the stock, reserved and sold quantities of a product. */
  quantities(sku: string): readonly number[] {
    const { stock, reserved, sold } = this.product(sku);
    return [stock, reserved, sold];
  }

  readOrder(orderId: number): Order | undefined {
    return this.find('order', { kind: 'read-order', orderId, carts: true }).order;
  }

  /** Returns the kinds and keys of the events after a revision. */
  eventsAfter(after: number): readonly string[] {
    return eventsFrom(this.tree, after + 1, Infinity).map(({ kind, key }) => `${kind} ${key}`);
  }
}

export const passwordHash: PasswordHash = {
  algorithm: 'scrypt',
  cost: 32_768,
  blockSize: 8,
  parallelization: 1,
  salt: new Uint8Array(16).fill(1),
  hash: new Uint8Array(64).fill(2),
};
