import type { Order, ShopCommand } from '../../../../core/machine/features/shop/shop-types.ts';
import type { Random } from '../../../../lib/base/random.ts';
import type { Submit } from '../workload.ts';
import type { ShopChannel } from './shop-channel.ts';

const PROVIDER = 'bank';

type Report = Extract<ShopCommand, { readonly kind: 'record-payment' }>;
type Outcome = Pick<Report, 'state'> & Partial<Report>;

/** Reports the payment of an order. Some payments are partial, too large or manual, and some are captured in parts, or fail. */
export function reportPayment(channel: ShopChannel, random: Random, submit: Submit, order: Order): void {
  const { orderId, totalMinor } = order;
  if (random.chance(0.2)) {
    channel.send(random, submit, { kind: 'pay-order', orderId });
    return;
  }
  const amountMinor = random.pick([
    totalMinor,
    totalMinor,
    totalMinor,
    Math.ceil(totalMinor / 2),
    totalMinor + 100,
  ]);
  const reference = `r${channel.fresh()}`;
  const report = { kind: 'record-payment', orderId, provider: PROVIDER, reference, amountMinor } as const;
  const captured = { state: 'captured' } as const;
  const authorised = { state: 'authorised' } as const;
  const parcel = (part: number): Outcome => ({
    ...captured,
    reference: `${reference}-${part}`,
    authorisation: reference,
    amountMinor: Math.ceil(amountMinor / 2),
  });
  const outcomes = random.pick<readonly Outcome[]>([
    [captured],
    [captured],
    [captured, captured],
    [authorised, captured],
    [captured, authorised],
    [authorised, { state: 'voided' }],
    [captured, { state: 'failed' }],
    [authorised, { ...authorised, amountMinor: amountMinor + 50 }, parcel(1)],
    [parcel(1), authorised, parcel(2)],
  ]);
  for (const outcome of outcomes) channel.send(random, submit, { ...report, ...outcome });
}

/** Repeats a payment report that the shop has already seen, possibly altered or assigned to another order. */
export function repeatReport(channel: ShopChannel, random: Random, submit: Submit, order: Order): void {
  const known = order.payments?.findLast(({ provider }) => provider === PROVIDER);
  if (known === undefined) {
    reportPayment(channel, random, submit, order);
    return;
  }
  const { provider, reference, amountMinor, state } = known;
  const report: Report = {
    kind: 'record-payment',
    orderId: order.orderId,
    provider,
    reference,
    amountMinor,
    state,
  };
  const change = random.pick<Partial<Report>>([
    {},
    {},
    { state: 'captured' },
    { state: 'voided' },
    { state: 'failed' },
    { amountMinor: amountMinor + 1 },
    { orderId: random.pick(channel.orders).orderId },
  ]);
  channel.send(random, submit, { ...report, ...change });
}

/** Refunds an order. Some refunds are asynchronous, some restock units, some repeat a reference, and some fail later. */
export function refund(channel: ShopChannel, random: Random, submit: Submit, order: Order): void {
  const { orderId, totalMinor, refundDueMinor = totalMinor, lines = [] } = order;
  const pending = random.chance(0.5);
  const [line] = lines;
  const back =
    line === undefined || random.chance(0.5) ? {} : { restock: [{ productId: line.productId, quantity: 1 }] };
  const amountMinor = random.pick([
    refundDueMinor,
    refundDueMinor,
    Math.ceil(refundDueMinor / 3),
    totalMinor,
  ]);
  const named = orderId % 2 === 0 ? { reference: `re${amountMinor}` } : {};
  const command = { kind: 'refund-order', orderId, amountMinor, pending, ...back, ...named } as const;
  channel.send(random, submit, command, (result) => {
    if (result.kind !== 'order') return;
    if ('reference' in named && random.chance(0.4))
      channel.send(random, submit, { ...command, failed: true });
    else if (pending) settleRefund(channel, random, submit, result.order);
  });
}

/** Reports the outcome of a refund. Some reports are duplicates, or contradict an earlier one. */
export function settleRefund(channel: ShopChannel, random: Random, submit: Submit, order: Order): void {
  const { orderId, refunds = [] } = order;
  const refundId = random.integer(1, Math.max(1, refunds.length));
  channel.send(random, submit, { kind: 'settle-refund', orderId, refundId, succeeded: random.chance(0.6) });
}
