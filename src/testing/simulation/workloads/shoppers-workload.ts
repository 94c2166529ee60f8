import type {
  Order,
  ShopQueryResult,
  ShopCommand,
  ShopQuery,
  ShopResult,
} from '../../../core/machine/features/shop/shop-types.ts';
import type { Random } from '../../../lib/base/random.ts';
import { checkSale, type SaleStatistics } from '../checkers/sale.ts';
import { checkShopHistory } from '../checkers/shop-history.ts';
import { PASSWORD_HASH } from './shop/login-traffic.ts';
import type { FinishedRun, Submit, Workload } from './workload.ts';

type PaymentHabit = 'at once' | 'twice' | 'late' | 'never';

const HABITS: readonly PaymentHabit[] = ['at once', 'at once', 'at once', 'twice', 'late', 'never'];
/** Fraction of the shoppers who arrive last and pay immediately, so that they buy the units that others left unpaid. */
const LAST_SHARE = 0.4;
/** Fraction of the shoppers who also arrive long after the last unpaid reservation has expired. */
const CERTAIN_SHARE = LAST_SHARE / 2;
const RESERVE_MS = 1_000;
const PRICE_MINOR = 4_900;

/**
 * Many shoppers who each want one unit of the same product. Each command has an idempotency key, and is retried through
 * any client until it succeeds. The payment provider reports each payment up to three times.
 */
export class ShoppersWorkload implements Workload {
  readonly name = 'shoppers';
  readonly #shoppers: number;
  readonly #units: number;
  /** Number of shoppers who have not finished yet. */
  #open = 0;
  #came = 0;
  #productId = 0;
  /** Delayed payments of shoppers who pay late. Each runs once `next` has been called `after` times (see `#turns`). */
  readonly #waiting: { readonly after: number; readonly action: () => void }[] = [];
  #turns = 0;
  #isClosed = false;
  /** Statistics of the sale, set by `check`. */
  statistics: SaleStatistics | undefined;

  constructor(shoppers: number, units: number) {
    this.#shoppers = shoppers;
    this.#units = units;
  }

  get came(): number {
    return this.#came;
  }

  get isFinished(): boolean {
    return this.#came === this.#shoppers && this.#open === 0;
  }

  /** Puts the product on sale. */
  open(submit: Submit): void {
    const product = { name: 'Concert ticket', description: '', priceMinor: PRICE_MINOR, stock: this.#units };
    this.#retryUntilDone(submit, { kind: 'add-product', ...product, idempotencyKey: 'product' }, (result) => {
      if (result.kind === 'product') this.#productId = result.product.productId;
    });
  }

  /** Starts the next shopper. */
  next(random: Random, submit: Submit): void {
    if (this.#productId === 0) return;
    this.#turns++;
    while ((this.#waiting[0]?.after ?? Infinity) <= this.#turns) this.#waiting.shift()?.action();
    if (this.#came === this.#shoppers) return;
    const name = `shopper-${++this.#came}`;
    const isLast = this.#came > this.#shoppers * (1 - LAST_SHARE);
    const habit = isLast ? 'at once' : random.pick(HABITS);
    this.#open++;
    const account = { name, email: `${name}@example.com`, passwordHash: PASSWORD_HASH };
    this.#retryUntilDone(
      submit,
      { kind: 'register-user', ...account, idempotencyKey: `user ${name}` },
      (result) => {
        if (result.kind === 'user') this.#order(random, submit, { name, habit, userId: result.user.userId });
      },
    );
  }

  /** Stops all retries. */
  close(): void {
    this.#isClosed = true;
  }

  check({ calls, reference }: FinishedRun): void {
    checkShopHistory(calls, reference);
    const demand = Math.floor(this.#shoppers * CERTAIN_SHARE);
    this.statistics = checkSale(reference.tree, { units: this.#units, demand });
  }

  #order(random: Random, submit: Submit, shopper: Shopper): void {
    const lines = [{ productId: this.#productId, quantity: 1 }];
    const { userId, name } = shopper;
    const command = { kind: 'place-order', userId, lines, reserveMs: RESERVE_MS } as const;
    this.#retryUntilDone(submit, { ...command, idempotencyKey: `order ${name}` }, (result) => {
      if (result.kind !== 'order' || shopper.habit === 'never') {
        this.#open--;
        return;
      }
      const pay = (): void => this.#pay(random, submit, shopper, result.order);
      if (shopper.habit !== 'late') pay();
      // Delays the payment so long that the reservation often expires, and another shopper may take the unit.
      else this.#waiting.push({ after: this.#turns + Math.ceil(this.#shoppers / 20), action: pay });
    });
  }

  /** Pays, sends the provider's reports, and then completes the order. */
  #pay(random: Random, submit: Submit, { name, habit }: Shopper, { orderId }: Order): void {
    const references = habit === 'twice' ? [`${name}-a`, `${name}-b`] : [name];
    const reports = references.flatMap((reference) =>
      Array.from({ length: random.integer(1, 3) }, () => reference),
    );
    let left = reports.length;
    for (const reference of reports) {
      const payment = { provider: 'card', reference, amountMinor: PRICE_MINOR, state: 'captured' } as const;
      this.#retryUntilDone(submit, { kind: 'record-payment', orderId, ...payment }, () => {
        if (--left === 0) this.#completeOrder(submit, name, orderId);
      });
    }
  }

  /** Confirms the order if it is paid, and refunds any amount that is due. */
  #completeOrder(submit: Submit, name: string, orderId: number): void {
    const confirm = { kind: 'confirm-order', orderId, idempotencyKey: `confirm ${name}` } as const;
    this.#retryUntilDone(submit, confirm, () => {
      this.#read(submit, orderId, ({ refundDueMinor: amountMinor }) => {
        if (amountMinor === undefined) {
          this.#open--;
          return;
        }
        const refund = { kind: 'refund-order', orderId, amountMinor } as const;
        this.#retryUntilDone(submit, { ...refund, idempotencyKey: `refund ${name}` }, () => this.#open--);
      });
    });
  }

  #read(submit: Submit, orderId: number, done: (order: Order) => void): void {
    const body: ShopQuery = { kind: 'read-order', orderId };
    submit({ kind: 'query', machine: 'shop', body, consistency: 'linearizable' }, (response) => {
      const found = response.kind === 'ok' ? (response.result as ShopQueryResult) : undefined;
      if (found?.kind === 'order' && found.order !== undefined) done(found.order);
      else if (!this.#isClosed) this.#read(submit, orderId, done);
    });
  }

  #retryUntilDone(submit: Submit, body: ShopCommand, done: (result: ShopResult) => void): void {
    submit({ kind: 'command', machine: 'shop', body }, (response) => {
      if (response.kind === 'ok') done(response.result as ShopResult);
      else if (!this.#isClosed) this.#retryUntilDone(submit, body, done);
    });
  }
}

interface Shopper {
  readonly name: string;
  readonly userId: number;
  readonly habit: PaymentHabit;
}
