import { type Command, Option } from 'commander';
import type { PaymentState } from '../../../../src/core/machine/features/shop/shop-types.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { namedLines, parseId, namingOption } from './named-records.ts';
import { collectLines, type SkuLine } from './order-lines.ts';
import { parsePrice, PRICE_HELP, toMinor, type TypedPrice } from './price.ts';
import { accepted } from './refusal.ts';
import { printMovement } from './rows.ts';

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
    const reply = await work.client.shop.orders.pay(parseId(id), { ...work.call, ...payment });
    const { order } = accepted(reply);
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
      const reply = await work.client.shop.orders.recordPayment(orderId, payment, work.call);
      await printMovement(
        accepted(reply).order,
        { ...payment, what: `recorded as ${flags.state} a payment of` },
        flags,
        work,
      );
    },
  );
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
  onCluster(command, async (work, id: string, amount: TypedPrice, flags: RefundFlags) => {
    const { reason, restock } = flags;
    const { client, call } = work;
    const orderId = parseId(id);
    const refund = {
      amountMinor: await toMinor(work, amount),
      ...(reason !== undefined && { reason }),
      ...(restock !== undefined && { restock: await namedLines(work, restock, flags) }),
    };
    const { order } = accepted(await client.shop.orders.refund(orderId, refund, call));
    await printMovement(order, { ...refund, what: 'recorded a refund of' }, flags, work);
  });
}
