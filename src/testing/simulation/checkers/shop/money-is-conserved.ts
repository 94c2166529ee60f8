import type { Order, OrderState } from '../../../../core/machine/features/shop/shop-types.ts';
import { SINCE } from '../../../../lib/base/version.ts';
import { archivedIn, claimAt, type ShopRule, type ShopStep } from './shop-step.ts';

/** Order states in which the order's total is owed to the shop, whether or not it has been paid yet. */
const OWING: readonly OrderState[] = ['created', 'paid', 'confirmed'];
const PAID: readonly (OrderState | undefined)[] = ['paid', 'confirmed'];

interface Money {
  readonly captured: number;
  readonly refunded: number;
  readonly due: number;
  /** The order's total while the customer owes it, otherwise 0. */
  readonly price: number;
}

/**
 * Rule: every captured cent pays for an order, was refunded, or is due to be refunded. No order counts as paid with
 * less than its total, and refunds never exceed the captured amount.
 */
export class MoneyIsConserved implements ShopRule {
  /** Amounts that providers reported as captured, by order and by payment name. */
  readonly #reported = new Map<number, Map<string, number>>();

  check(step: ShopStep): void {
    if (step.version < SINCE.payments) return;
    for (const { orderId } of archivedIn(step)) this.#reported.delete(orderId);
    const paidId = this.#report(step);
    if (paidId !== undefined) this.#compare(step, paidId);
    for (const { before, after } of step.orders) {
      this.#compare(step, (after ?? before)?.orderId ?? 0);
      if (after !== undefined) checkMoney(step, before, after);
    }
  }

  /** Records a payment that this entry captured. Returns the id of its order. */
  #report({ asked, first }: ShopStep): number | undefined {
    if (asked === undefined || first !== undefined || asked.result.kind === 'refused') return undefined;
    const { command } = asked;
    if (command.kind !== 'record-payment' || command.state !== 'captured') return undefined;
    const { orderId, provider, reference, amountMinor } = command;
    const ofOrder = this.#reported.get(orderId) ?? new Map<string, number>();
    this.#reported.set(orderId, ofOrder.set(`${provider}/${reference}`, amountMinor));
    return orderId;
  }

  /** Checks that an order lists every payment that was captured for it. */
  #compare(step: ShopStep, orderId: number): void {
    const order = step.shop.orders.get(orderId);
    const known = order === undefined ? 0 : reportedIn(order);
    let reported = 0;
    for (const amountMinor of this.#reported.get(orderId)?.values() ?? []) reported += amountMinor;
    const what = (): string =>
      `order ${orderId} knows ${known} of ${reported} that providers captured for it`;
    claimAt(known === reported, step, what);
  }
}

function reportedIn({ payments = [] }: Order): number {
  let sum = 0;
  for (const { provider, state, amountMinor } of payments)
    if (provider !== 'manual' && state === 'captured') sum += amountMinor;
  return sum;
}

function checkMoney(step: ShopStep, before: Order | undefined, after: Order): void {
  const { captured, refunded, due, price } = moneyOf(after);
  const retained = captured - refunded;
  const what = (): string =>
    `order ${after.orderId} is ${after.state} and costs ${price}; ${captured} captured, ${refunded} refunded, ${due} due`;
  claimAt(refunded <= captured, step, () => `${what()}: more was refunded than captured`);
  claimAt(due >= 0 && due <= retained, step, () => `${what()}: more is due than the shop holds`);
  claimAt(retained - due <= price, step, () => `${what()}: the shop keeps money that nothing was sold for`);
  claimAt(due <= Math.max(0, captured - price), step, () => `${what()}: money is due that pays the order`);
  const references = (after.refunds ?? []).flatMap(({ reference }) => reference ?? []);
  claimAt(new Set(references).size === references.length, step, () => `${what()}: a refund counts twice`);
  const isNewlyPaid = PAID.includes(after.state) && !PAID.includes(before?.state);
  claimAt(!isNewlyPaid || retained >= price, step, () => `${what()}: it is not paid`);
  const isNew = before === undefined || before.state === 'cart';
  const isCovered = (captured > 0 || (isNew && step.version >= SINCE.freeOrders)) && retained >= price;
  claimAt(after.state !== 'created' || !isCovered, step, () => `${what()}: it is paid`);
}

function moneyOf({ payments, refunds = [], refundDueMinor = 0, paidWallMs, ...order }: Order): Money {
  const price = OWING.includes(order.state) ? order.totalMinor : 0;
  let captured = 0;
  for (const { state, amountMinor } of payments ?? []) if (state === 'captured') captured += amountMinor;
  // Orders paid under an older release have no payment records, and count as paid in full.
  if (payments === undefined && paidWallMs !== undefined) captured = order.totalMinor;
  let refunded = 0;
  for (const { state, amountMinor } of refunds) if (state !== 'failed') refunded += amountMinor;
  return { captured, refunded, due: refundDueMinor, price };
}
