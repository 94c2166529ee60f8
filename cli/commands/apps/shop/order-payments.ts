import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { type Command, Option } from 'commander';
import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import type { ShopOrders } from '../../../../src/client/shop/shop-orders.ts';
import {
  PAYMENT_STATES,
  REFUND_STATES,
  unplacedOf,
} from '../../../../src/core/machine/features/shop/money.ts';
import type { NewRefund } from '../../../../src/core/machine/features/shop/order-types.ts';
import type { PaymentState, Order, Refund } from '../../../../src/core/machine/features/shop/shop-types.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../../connection/data-command.ts';
import { refuseIfUnused } from '../../../input/unused-input.ts';
import { badUsage } from '../../../output/failure.ts';
import { printWarning } from '../../../output/output.ts';
import { namedLines, parseId, namingOption } from './named-records.ts';
import { collectLines, type SkuLine } from './order-lines.ts';
import { parsePrice, PRICE_HELP, toMinor } from './price.ts';
import { acceptedIn } from './refusal.ts';
import { printMovement, printOrder, printOrderDetails } from './rows.ts';

/** Adds the commands for payments and refunds of orders. */
export function addPaymentCommands(order: Command): void {
  addPayCommand(order);
  addRecordPaymentCommand(order);
  addRefundCommand(order);
  addWriteOffCommand(order);
}

interface PayFlags extends DataFlags {
  readonly reference?: string;
}

function addPayCommand(parent: Command): void {
  const command = dataCommand(parent, 'pay <order-id>', 'Record the payment of an order', [
    'npx kvorum shop order pay 31 --reference invoice-8812',
  ]).option('--reference <text>', 'reference of the payment in another system, such as an invoice number');
  onCluster(command, async (cli, id: string, flags: PayFlags) => {
    const payment = flags.reference === undefined ? {} : { paymentReference: flags.reference };
    const orderId = parseId(id);
    const order = await recordOnce(cli, orderId, flags, () =>
      cli.client.shop.orders.pay(orderId, { ...cli.call, ...payment }),
    );
    if (order === undefined) return;
    const amountMinor = order.payments?.at(-1)?.amountMinor ?? order.totalMinor;
    await printMovement(order, { what: 'recorded a payment of', amountMinor }, flags, cli);
  });
}

interface RecordPaymentFlags extends DataFlags {
  readonly state: PaymentState;
  readonly authorisation?: string;
}

function addRecordPaymentCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'record-payment <order-id> <provider> <reference>',
    'Record a payment reported by a provider; recording it again has no effect',
    [
      'npx kvorum shop order record-payment 31 bank 2026-8812 25.00',
      'npx kvorum shop order record-payment 31 cards ch_81 25.00 --state authorised',
      'npx kvorum shop order record-payment 31 cards cp_82 10.00 --authorisation ch_81',
    ],
  )
    .argument('<amount>', `amount, ${PRICE_HELP}`, parsePrice)
    .addOption(
      new Option('--state <state>', 'state of the payment; only captured payments pay an order')
        .choices(PAYMENT_STATES)
        .default('captured'),
    )
    .option('--authorisation <reference>', 'reference of the authorisation that this capture uses up');
  onCluster(
    command,
    async (
      cli,
      id: string,
      provider: string,
      reference: string,
      amount: string,
      flags: RecordPaymentFlags,
    ) => {
      const orderId = parseId(id);
      const { state, authorisation } = flags;
      const amountMinor = await toMinor(cli, amount);
      const payment = { provider, reference, amountMinor, state, ...withoutUndefined({ authorisation }) };
      const order = await recordOnce(cli, orderId, flags, () =>
        cli.client.shop.orders.recordPayment(orderId, payment, cli.call),
      );
      if (order === undefined) return;
      await printMovement(order, { ...payment, what: `recorded as ${state} a payment of` }, flags, cli);
    },
  );
}

/** Records a payment or refund, and returns the order. If the shop has ignored it, reports that, and returns undefined. */
async function recordOnce(
  cli: CliContext,
  orderId: number,
  flags: DataFlags,
  record: () => ReturnType<ShopOrders['pay']>,
  whyIgnored = 'it already has this payment or a later state of it, or costs nothing',
): Promise<Order | undefined> {
  // Read the order first for comparison, because the reply does not say whether the order has changed.
  const before = await ifAllowed(cli.client.shop.orders.get(orderId, cli.call));
  const { order, revision } = await acceptedIn(cli, record());
  const isChanged = (order.modRevision ?? revision) === revision && !isDeepStrictEqual(order, before);
  const isUnplaced = isChanged && before !== undefined && contradictionsIn(order) > contradictionsIn(before);
  if (isChanged && !isUnplaced) return order;
  await printOrder(order, flags, cli);
  if (isUnplaced)
    printWarning(
      `this contradicts an earlier report, so it changes no amount, and order ${orderId} is unsettled until \`npx kvorum shop order write-off ${orderId}\``,
    );
  else if (flags.json !== true) printWarning(`order ${orderId} is unchanged: ${whyIgnored}`);
  return undefined;
}

function contradictionsIn(order: Order): number {
  return unplacedOf(order).filter(({ refundId }) => refundId === undefined).length;
}

interface RefundFlags extends PayFlags {
  readonly providerReference?: string;
  readonly state: Refund['state'];
  readonly dispute?: boolean;
  readonly reason?: string;
  readonly restock?: readonly SkuLine[];
}

function addRefundCommand(parent: Command): void {
  const command = dataCommand(parent, 'refund <order-id>', 'Record a refund for an order', [
    'npx kvorum shop order refund 31 12.50 --reference credit-204',
    'npx kvorum shop order refund 31 12.50 --reason broken --restock mug-1',
    'npx kvorum shop order refund 31 12.50 --provider-reference re_91 --restock mug-1',
  ])
    .argument('<amount>', `amount, ${PRICE_HELP}`, parsePrice)
    .option(
      '--reference <text>',
      'your own name for the refund, so that repeating the command within 24 hours has no effect; it is not stored',
    )
    .option(
      '--provider-reference <id>',
      "the provider's ID of the refund, so that it counts once if the provider reports it too",
    )
    .addOption(
      new Option('--state <state>', 'state of the refund; pending and failed need --provider-reference')
        .choices(REFUND_STATES)
        .default('done'),
    )
    .option('--dispute', 'with --provider-reference: it is a dispute or chargeback, which is won if it fails')
    .option('--reason <text>', 'reason for the refund')
    .option(
      '--restock <product:quantity>',
      'items of a confirmed order to return to stock; may be given more than once',
      collectLines,
    );
  command.addOption(namingOption('product'));
  refuseIfUnused<RefundFlags>(
    command,
    'without --restock',
    ['--product-by'],
    ({ restock }) => restock === undefined,
  );
  onCluster(command, async (cli, id: string, amount: string, flags: RefundFlags) => {
    const { reason, restock, reference, providerReference, state, dispute } = flags;
    if (state !== 'done' && providerReference === undefined)
      throw badUsage(`--state ${state} needs --provider-reference, which identifies the refund`);
    if (dispute === true && providerReference === undefined)
      throw badUsage('--dispute needs --provider-reference, which identifies the dispute');
    const orderId = parseId(id);
    const refund = {
      amountMinor: await toMinor(cli, amount),
      ...withoutUndefined({ reason, reference: providerReference, dispute }),
      ...(state === 'pending' && { pending: true }),
      ...(state === 'failed' && { failed: true }),
      ...(restock !== undefined && { restock: await namedLines(cli, restock, flags) }),
    };
    const record = () => refundOnce(cli, orderId, refund, reference);
    const order = await recordOnce(cli, orderId, flags, record, 'it already has this refund');
    // Print the stored state of the refund, because the provider may already have reported a later one.
    const stored = order?.refunds?.find(
      (each) => providerReference !== undefined && each.reference === providerReference,
    );
    const recorded = stored?.state ?? state;
    const what = recorded === 'done' ? 'recorded a refund of' : `recorded as ${recorded} a refund of`;
    if (order !== undefined) await printMovement(order, { ...refund, what }, flags, cli);
  });
}

function addWriteOffCommand(parent: Command): void {
  const summary = "Give up what a customer owes, and close the order's unplaced reports";
  const command = dataCommand(parent, 'write-off <order-id>', summary, [
    'npx kvorum shop order write-off 31 --reason "lost dispute"',
  ]).option('--reason <text>', 'reason for the write-off');
  onCluster(command, async (cli, id: string, flags: DataFlags & { readonly reason?: string }) => {
    const orderId = parseId(id);
    const options = { ...cli.call, ...withoutUndefined({ reason: flags.reason }) };
    const record = () => cli.client.shop.orders.writeOff(orderId, options);
    const order = await recordOnce(cli, orderId, flags, record, 'it has nothing to write off');
    if (order === undefined) return;
    await printOrder(order, flags, cli);
    if (flags.json !== true) await printOrderDetails(order, cli);
  });
}

async function refundOnce(
  { client, call }: CliContext,
  orderId: number,
  refund: NewRefund,
  reference: string | undefined,
): ReturnType<ShopOrders['refund']> {
  if (reference === undefined) return client.shop.orders.refund(orderId, refund, call);
  if (reference === '') throw badUsage('--reference is empty');
  // Hash the reference, because an idempotency key must be short and ASCII.
  const idempotencyKey = hash('sha256', `refund/${orderId}/${reference}`);
  const reply = await client.shop.orders.refund(orderId, refund, { ...call, idempotencyKey });
  if (reply.kind !== 'refused' || reply.reason !== 'key-reused') return reply;
  return {
    ...reply,
    message: `order ${orderId} has a different refund with this reference; use another one`,
  };
}
