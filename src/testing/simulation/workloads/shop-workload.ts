import type { Order, ShopCommand, ShopQuery } from '../../../core/machine/features/shop/shop-types.ts';
import type { Random } from '../../../lib/base/random.ts';
import type { CallRecord } from '../calls.ts';
import { checkEventsMatchChanges } from '../checkers/events-match-changes.ts';
import { checkShopHistory } from '../checkers/shop-history.ts';
import type { CommittedHistory } from '../monitors/reference.ts';
import { archive } from './shop/archiving.ts';
import { buy, checkOut, drawSku, setLine } from './shop/buying.ts';
import { LoginTraffic } from './shop/login-traffic.ts';
import { refund, repeatReport, reportPayment, settleRefund } from './shop/paying.ts';
import { RegistrationTraffic } from './shop/registration-traffic.ts';
import { ShopChannel } from './shop/shop-channel.ts';
import { addProduct, changeProduct } from './shop/stocking.ts';
import { drawSubscriptionCommand } from './shop/subscribing.ts';
import { drawReadKind, type Submit, type Workload } from './workload.ts';

const USERS_MIN = 3;
const PRODUCTS_MIN = 3;

interface ShopRun {
  readonly calls: readonly CallRecord[];
  readonly reference: CommittedHistory;
}

/**
 * Clients of the shop: customers, staff, and a payment provider that reports payments. They use commands from both
 * the first and later releases, and all compete for a few units of stock.
 */
export class ShopWorkload implements Workload {
  readonly name = 'shop';
  readonly #channel = new ShopChannel();
  readonly #registering = new RegistrationTraffic(this.#channel);
  readonly #loggingIn = new LoginTraffic(this.#channel);

  next(random: Random, submit: Submit): void {
    const { users, products, orders } = this.#channel;
    if (users.length < USERS_MIN) this.#registering.register(random, submit);
    else if (products.length < PRODUCTS_MIN) addProduct(this.#channel, random, submit);
    else if (random.chance(0.2)) this.#query(random, submit);
    else if (orders.length === 0) buy(this.#channel, random, submit);
    else this.#command(random, submit, random.pick(orders));
  }

  check({ calls, reference }: ShopRun): void {
    checkShopHistory(calls, reference);
    checkEventsMatchChanges(reference, 'shop');
  }

  #command(random: Random, submit: Submit, order: Order): void {
    const channel = this.#channel;
    const choice = random.integer(1, 32);
    if (choice <= 5) buy(channel, random, submit);
    else if (choice === 6) setLine(channel, random, submit, order);
    else if (choice <= 8) checkOut(channel, random, submit, order);
    else if (choice <= 10) reportPayment(channel, random, submit, order);
    else if (choice <= 12) repeatReport(channel, random, submit, order);
    else if (choice === 13) refund(channel, random, submit, order);
    else if (choice === 14 && (order.unplaced !== undefined || order.orderId % 4 === 0))
      channel.send(random, submit, { kind: 'write-off', orderId: order.orderId });
    else if (choice === 14) settleRefund(channel, random, submit, order);
    else if (choice <= 18) channel.send(random, submit, this.#step(random, order));
    else if (choice <= 21) changeProduct(channel, random, submit);
    else if (choice <= 23) this.#registering.next(random, submit);
    else if (choice <= 25) this.#loggingIn.next(random, submit);
    else if (choice === 26) archive(channel, random, submit, order);
    else if (choice <= 28) channel.send(random, submit, this.#amend(random, order));
    else if (choice <= 30) channel.send(random, submit, drawSubscriptionCommand(random));
    else if (choice === 31) channel.send(random, submit, this.#extend(random, order));
    else channel.repeat(random, submit);
  }

  /** Draws an order transition. */
  #step(random: Random, { orderId }: Order): ShopCommand {
    return random.pick<ShopCommand>([
      { kind: 'pay-order', orderId, paymentReference: `p${this.#channel.fresh()}` },
      { kind: 'pay-order', orderId },
      { kind: 'confirm-order', orderId },
      { kind: 'confirm-order', orderId },
      { kind: 'cancel-order', orderId },
      { kind: 'cancel-order', orderId, by: 'customer' },
    ]);
  }

  /** Draws a command that moves neither stock nor money. */
  #amend(random: Random, { orderId }: Order): ShopCommand {
    return random.pick<ShopCommand>([
      { kind: 'change-address', orderId, address: { street: `${this.#channel.fresh()} Side Street` } },
      { kind: 'confirm-receipt', orderId },
      { kind: 'set-currency', currency: random.pick(['EUR', 'USD']) },
    ]);
  }

  /** Draws a command of an application that keeps a cart for each user, and its own data on orders. */
  #extend(random: Random, { orderId, userId }: Order): ShopCommand {
    return random.pick<ShopCommand>([
      { kind: 'ensure-cart', userId },
      { kind: 'set-order-meta', orderId, meta: { note: `gift note ${this.#channel.fresh()}` } },
    ]);
  }

  #query(random: Random, submit: Submit): void {
    const { userId } = random.pick(this.#channel.users);
    const body = random.pick<ShopQuery>([
      { kind: 'list-products', after: 0, limit: 1000 },
      { kind: 'list-orders', userId, after: 0, limit: 1000 },
      { kind: 'list-orders', userId, after: 0, limit: 1000, carts: true },
      { kind: 'find-orders', limit: 1000, state: random.pick(['created', 'paid', 'cancelled']) },
      { kind: 'find-orders', limit: 1000, refundDue: true },
      { kind: 'find-product', sku: drawSku(random) },
    ]);
    submit({ kind: 'query', machine: 'shop', body, ...drawReadKind(random) });
  }
}
