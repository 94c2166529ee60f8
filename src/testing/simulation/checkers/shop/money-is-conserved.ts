import type { Order, OrderState } from '../../../../core/machine/features/shop/shop-types.ts';
import { creditsIn, exceededIn } from './money-balances.ts';
import { archivedIn, claimAt, type ShopRule, type ShopStep } from './shop-step.ts';

/** Order states in which the order's total is owed to the shop, whether or not it has been paid yet. */
const OWING: readonly OrderState[] = ['created', 'paid', 'confirmed'];
const PAID: readonly (OrderState | undefined)[] = ['paid', 'confirmed'];
const REFUND_STATES: readonly string[] = ['pending', 'done', 'failed'];

interface Money {
  readonly captured: number;
  /** Captures that the provider has taken back. */
  readonly failed: number;
  readonly refunded: number;
  readonly due: number;
  /** The order's total while the customer owes it, otherwise 0. */
  readonly price: number;
}

/**
 * Rule: every captured cent pays for an order, was refunded, or is due to be refunded. No order counts as paid with
 * less than its total, and only a provider's report can refund more than was ever captured.
 */
export class MoneyIsConserved implements ShopRule {
  /** Amounts that providers reported as captured, by order and by payment name; 0 once a capture has failed. */
  readonly #reported = new Map<number, Map<string, number>>();

  check(step: ShopStep): void {
    for (const { orderId } of archivedIn(step)) this.#reported.delete(orderId);
    const paidId = this.#report(step);
    if (paidId !== undefined) this.#compare(step, paidId);
    for (const { before, after } of step.orders) {
      this.#compare(step, (after ?? before)?.orderId ?? 0);
      if (after === undefined) continue;
      checkMoney(step, before, after);
      checkRefunds(step, before, after);
    }
  }

  /** Records a payment that this entry captured, or reported as failed. Returns the id of its order. */
  #report({ applied, first }: ShopStep): number | undefined {
    if (applied === undefined || first !== undefined || applied.result.kind === 'refused') return undefined;
    const { command } = applied;
    if (command.kind !== 'record-payment') return undefined;
    const { orderId, provider, reference, amountMinor, state } = command;
    if (state !== 'captured' && state !== 'failed') return undefined;
    const ofOrder = this.#reported.get(orderId) ?? new Map<string, number>();
    const name = `${provider}/${reference}`;
    if (state === 'failed') ofOrder.set(name, 0);
    else if (!ofOrder.has(name)) ofOrder.set(name, amountMinor);
    this.#reported.set(orderId, ofOrder);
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
  const { captured, failed, refunded, due, price } = moneyOf(after);
  const retained = captured - refunded;
  const what = (): string =>
    `order ${after.orderId} is ${after.state} and costs ${price}; ${captured} captured, ${refunded} refunded, ${due} due`;
  const isRefundedMore = refunded > (before === undefined ? 0 : moneyOf(before).refunded);
  const exceeded = exceededIn(after);
  const isWithinLimit =
    refunded - exceeded <= captured ||
    (failed > 0 && (!isRefundedMore || refunded - exceeded <= captured + failed));
  claimAt(isWithinLimit, step, () => `${what()}: more was refunded than captured`);
  claimAt(due >= 0 && due <= Math.max(0, retained), step, () => `${what()}: more is due than the shop holds`);
  claimAt(retained - due <= price, step, () => `${what()}: the shop keeps money that nothing was sold for`);
  // The refund for returned items stays due if it fails.
  const surplus = Math.max(0, captured - price + failedReturnsIn(after));
  claimAt(due <= surplus, step, () => `${what()}: money is due that pays the order`);
  claimAt(after.state !== 'paid' || captured >= price, step, () => `${what()}: its capture has failed`);
  const references = (after.refunds ?? []).flatMap(({ reference }) => reference ?? []);
  claimAt(new Set(references).size === references.length, step, () => `${what()}: a refund counts twice`);
  const isNewlyPaid = PAID.includes(after.state) && !PAID.includes(before?.state);
  claimAt(
    !isNewlyPaid || retained + exceeded >= price - creditsIn(after),
    step,
    () => `${what()}: it is not paid`,
  );
  const isNew = before === undefined || before.state === 'cart';
  const isCovered = (captured > 0 || isNew) && retained + exceeded >= price - creditsIn(after);
  claimAt(after.state !== 'created' || !isCovered, step, () => `${what()}: it is paid`);
}

/** Checks that a refund's state only advances, and that the refund due is what the shop holds above the price. */
function checkRefunds(step: ShopStep, before: Order | undefined, after: Order): void {
  const { orderId, refunds = [] } = after;
  let credits = 0;
  for (const { refundId, state, amountMinor, reference, restocked, creditMinor } of refunds) {
    // A refund has no `creditMinor` if no report has reached its order since the upgrade.
    if (creditMinor === undefined) return;
    const earlier = before?.refunds?.[refundId - 1];
    const what = (): string =>
      `refund ${refundId} of order ${orderId} is ${state}, and credits ${creditMinor}`;
    const isAdvancing = REFUND_STATES.indexOf(state) >= REFUND_STATES.indexOf(earlier?.state ?? 'pending');
    claimAt(isAdvancing, step, () => `${what()}: it was ${earlier?.state}`);
    const isPlainReport = earlier === undefined && reference !== undefined && restocked !== true;
    claimAt(creditMinor <= (isPlainReport ? 0 : amountMinor), step, () => `${what()}: that is too much`);
    if (state !== 'failed' || restocked === true) credits += creditMinor;
  }
  const { captured, refunded, due, price } = moneyOf(after);
  const expected = Math.max(0, captured - refunded - Math.max(0, price - credits));
  claimAt(due === expected, step, () => `order ${orderId} has ${due} due, and not ${expected}`);
}

function moneyOf({ payments, refunds = [], refundDueMinor = 0, ...order }: Order): Money {
  const price = OWING.includes(order.state) ? order.totalMinor : 0;
  let captured = 0;
  let failed = 0;
  for (const { state, amountMinor } of payments ?? [])
    if (state === 'captured') captured += amountMinor;
    else if (state === 'failed') failed += amountMinor;
  let refunded = 0;
  for (const { state, amountMinor } of refunds) if (state !== 'failed') refunded += amountMinor;
  return { captured, failed, refunded, due: refundDueMinor, price };
}

function failedReturnsIn({ refunds = [] }: Order): number {
  let sum = 0;
  for (const { state, restocked, amountMinor } of refunds)
    if (state === 'failed' && restocked === true) sum += amountMinor;
  return sum;
}
