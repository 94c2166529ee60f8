import { isDeepStrictEqual } from 'node:util';
import { type Command, Option } from 'commander';
import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import type { ShopOrders } from '../../../../src/client/shop/shop-orders.ts';
import type { PaymentState, Order } from '../../../../src/core/machine/features/shop/shop-types.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../../connection/data-command.ts';
import { warnIfIgnored } from '../../../input/ignored-flags.ts';
import { printWarning } from '../../../output/output.ts';
import { namedLines, parseId, namingOption } from './named-records.ts';
import { collectLines, type SkuLine } from './order-lines.ts';
import { parsePrice, PRICE_HELP, toMinor, type TypedPrice } from './price.ts';
import { acceptedIn } from './refusal.ts';
import { printMovement, printOrder } from './rows.ts';

/** Adds the commands for payments and refunds of orders. */
export function addPaymentCommands(order: Command): void {
  addPayCommand(order);
  addRecordPaymentCommand(order);
  addRefundCommand(order);
}

interface PayFlags extends DataFlags {
  readonly reference?: string;
}

function addPayCommand(parent: Command): void {
  const command = dataCommand(parent, 'pay <order-id>', 'Record the payment of an order', [
    'npx kvorum shop order pay 31 --reference invoice-8812',
  ]).option('--reference <text>', 'reference of the payment in another system, such as an invoice number');
  onCluster(command, async (work, id: string, flags: PayFlags) => {
    const payment = flags.reference === undefined ? {} : { paymentReference: flags.reference };
    const orderId = parseId(id);
    const order = await recordOnce(work, orderId, flags, () =>
      work.client.shop.orders.pay(orderId, { ...work.call, ...payment }),
    );
    if (order === undefined) return;
    const amountMinor = order.payments?.at(-1)?.amountMinor ?? order.totalMinor;
    await printMovement(order, { what: 'recorded a payment of', amountMinor }, flags, work);
  });
}

const PAYMENT_STATES: readonly PaymentState[] = ['authorised', 'captured', 'voided'];

interface RecordPaymentFlags extends DataFlags {
  readonly state: PaymentState;
}

function addRecordPaymentCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'record-payment <order-id> <provider> <reference>',
    'Record a payment reported by a provider; recording it again has no effect',
    [
      'npx kvorum shop order record-payment 31 bank 2026-8812 25.00',
      'npx kvorum shop order record-payment 31 cards ch_81 2500 --state authorised',
    ],
  )
    .argument('<amount>', `amount, ${PRICE_HELP}`, parsePrice)
    .addOption(
      new Option('--state <state>', 'state of the payment; only captured payments pay an order')
        .choices(PAYMENT_STATES)
        .default('captured'),
    );
  onCluster(
    command,
    async (
      work,
      id: string,
      provider: string,
      reference: string,
      amount: TypedPrice,
      flags: RecordPaymentFlags,
    ) => {
      const orderId = parseId(id);
      const payment = { provider, reference, amountMinor: await toMinor(work, amount), state: flags.state };
      const order = await recordOnce(work, orderId, flags, () =>
        work.client.shop.orders.recordPayment(orderId, payment, work.call),
      );
      if (order === undefined) return;
      await printMovement(
        order,
        { ...payment, what: `recorded as ${flags.state} a payment of` },
        flags,
        work,
      );
    },
  );
}

/** Records a payment, and returns the order. If the shop has ignored the payment, reports that, and returns undefined. */
async function recordOnce(
  work: CliContext,
  orderId: number,
  flags: DataFlags,
  record: () => ReturnType<ShopOrders['pay']>,
): Promise<Order | undefined> {
  // The reply does not say whether the order has changed.
  const before = await ifAllowed(work.client.shop.orders.get(orderId, work.call));
  const { order, revision } = await acceptedIn(work, record());
  if ((order.modRevision ?? revision) === revision && !isDeepStrictEqual(order, before)) return order;
  await printOrder(order, flags, work);
  if (flags.json !== true)
    printWarning(
      `order ${orderId} is unchanged: it already has this payment or a later state of it, or costs nothing`,
    );
  return undefined;
}

interface RefundFlags extends DataFlags {
  readonly reason?: string;
  readonly restock?: readonly SkuLine[];
}

function addRefundCommand(parent: Command): void {
  const command = dataCommand(parent, 'refund <order-id>', 'Record a refund for an order', [
    'npx kvorum shop order refund 31 12.50',
    'npx kvorum shop order refund 31 1250 --reason broken --restock mug-1',
  ])
    .argument('<amount>', `amount, ${PRICE_HELP}`, parsePrice)
    .option('--reason <text>', 'reason for the refund')
    .option(
      '--restock <product:quantity>',
      'items of a confirmed order to return to stock; may be given more than once',
      collectLines,
    );
  command.addOption(namingOption('product'));
  warnIfIgnored<RefundFlags>(
    command,
    'without --restock',
    ['--product-by'],
    ({ restock }) => restock === undefined,
  );
  onCluster(command, async (work, id: string, amount: TypedPrice, flags: RefundFlags) => {
    const { reason, restock } = flags;
    const { client, call } = work;
    const orderId = parseId(id);
    const refund = {
      amountMinor: await toMinor(work, amount),
      ...(reason !== undefined && { reason }),
      ...(restock !== undefined && { restock: await namedLines(work, restock, flags) }),
    };
    const { order } = await acceptedIn(work, client.shop.orders.refund(orderId, refund, call));
    await printMovement(order, { ...refund, what: 'recorded a refund of' }, flags, work);
  });
}
