/**
 * Reports that the shop cannot turn into amounts without a guess. They stay on their order, which is unsettled until
 * staff write them off.
 */

import type { Records } from '../../../records/records.ts';
import type { Applied, At } from '../../framework/machine.ts';
import { applyMoneyChange } from './money-change.ts';
import { lostMinor } from './money.ts';
import { unchanged } from './order-change.ts';
import { createRefusal } from './refusal.ts';
import { ORDER_PAYMENTS_MAX } from './shop-limits.ts';
import type { Order, Refund, ShopResult, UnplacedReport } from './shop-types.ts';

type Report = Omit<UnplacedReport, 'recordedWallMs'>;

/** Records a report that contradicts its payment or refund. A duplicate changes nothing. */
export function keepContradiction(
  records: Records,
  order: Order,
  report: Report,
  at: At,
): Applied<ShopResult> {
  const { unplaced = [] } = order;
  const fields = ['of', 'reference', 'state', 'amountMinor'] as const;
  if (unplaced.some((each) => fields.every((name) => each[name] === report[name]))) return unchanged(order);
  if (unplaced.length >= ORDER_PAYMENTS_MAX)
    return createRefusal('order-limit', `an order has at most ${ORDER_PAYMENTS_MAX} unplaced reports`);
  const after = withUnplaced(order, [...unplaced, { ...report, recordedWallMs: at.wallMs }]);
  return applyMoneyChange(records, { before: order, after }, at);
}

/**
 * Lists a refund that has failed, since the amounts cannot show whether the customer is still owed it. A new refund of
 * the same amount takes its place. A won dispute is not listed, nor a refund that is certainly due again.
 */
export function withFailedRefund(order: Order, before: Refund | undefined, refund: Refund, at: At): Order {
  const { refundId, reference, state, amountMinor, dispute, restocked, creditMinor = 0 } = refund;
  const { unplaced = [] } = order;
  const isDueAgain =
    restocked === true ? creditMinor === amountMinor : reference === undefined && creditMinor === 0;
  if (state === 'failed' && dispute !== true && !isDueAgain) {
    if (before?.state === 'failed') return order;
    const named = reference === undefined ? {} : { reference };
    const failure = {
      of: 'refund',
      refundId,
      ...named,
      state,
      amountMinor,
      recordedWallMs: at.wallMs,
    } as const;
    return withUnplaced(order, [...unplaced, failure]);
  }
  const isReplacement = before === undefined && state !== 'failed' && dispute !== true;
  const settled = unplaced.find(
    (each) =>
      each.refundId !== undefined &&
      (isReplacement ? each.amountMinor === amountMinor : each.refundId === refundId),
  );
  return withUnplaced(
    order,
    unplaced.filter((each) => each !== settled),
  );
}

/** Gives up what the customer owes after failed captures and disputes, and closes the unplaced reports. */
export function writeOff(records: Records, order: Order, at: At): Applied<ShopResult> {
  const unpaidMinor = lostMinor(order);
  if (unpaidMinor === 0 && order.unplaced === undefined) return unchanged(order);
  const loss = unpaidMinor === 0 ? {} : { writtenOffMinor: (order.writtenOffMinor ?? 0) + unpaidMinor };
  return applyMoneyChange(records, { before: order, after: withUnplaced({ ...order, ...loss }, []) }, at);
}

function withUnplaced({ unplaced: _, ...order }: Order, unplaced: readonly UnplacedReport[]): Order {
  return unplaced.length === 0 ? order : { ...order, unplaced };
}
