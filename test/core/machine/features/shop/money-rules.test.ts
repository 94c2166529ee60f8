/** The five rules of the shop's guide, and the orders that earlier cluster versions stored. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  heldMinor,
  isSettled,
  lostMinor,
  unsettledAmounts,
} from '../../../../../src/core/machine/features/shop/money.ts';
import type {
  Order,
  PaymentState,
  ShopCommandRequest,
} from '../../../../../src/core/machine/features/shop/shop-types.ts';
import { PROTOCOL_VERSION } from '../../../../../src/lib/base/version.ts';
import { cases } from '../../../../support/cases.ts';
import { PROTOCOL_20 } from '../../../../support/protocols.ts';
import { ShopStore } from './shop-store.ts';

const MINUTE_MS = 60_000;

/** Creates a shop with an order for ten mugs, which costs 100. */
function prepare(version = PROTOCOL_VERSION) {
  const shop = new ShopStore(version);
  const userId = shop.register('ada');
  shop.add('mug', 10, 10);
  const { orderId } = shop.order({ kind: 'place-order', userId, lines: [{ sku: 'mug', quantity: 10 }] });
  const send = (command: object): string => shop.reason({ ...command, orderId } as ShopCommandRequest);
  return { shop, send, read: (): Order => shop.readOrder(orderId)! };
}

function payment(reference: string, state: PaymentState, amountMinor = 100, authorisation?: string): object {
  return { kind: 'record-payment', provider: 'card', reference, state, amountMinor, authorisation };
}

function refund(reference: string | undefined, state: string, amountMinor = 100, quantity = 0): object {
  const restock = quantity === 0 ? [] : [{ sku: 'mug', quantity }];
  const outcome = state === 'failed' ? { failed: true } : { pending: state === 'pending' };
  return { kind: 'refund-order', reference, amountMinor, restock, ...outcome };
}

const a = payment('a', 'captured');
const b = payment('b', 'captured');
const confirm = { kind: 'confirm-order' };
const writeOff = { kind: 'write-off' };
const cancel = { kind: 'cancel-order' };
const part = (reference: string, amountMinor: number) => payment(reference, 'captured', amountMinor);

function describe(order: Order): string {
  const open = unsettledAmounts(order).filter(([kind]) => kind === 'authorised');
  const openMinor = open.reduce((sum, [, amountMinor]) => sum + amountMinor, 0);
  return [order.state, heldMinor(order), order.refundDueMinor ?? 0, openMinor, lostMinor(order)].join(' ');
}

// oxfmt-ignore
test.each<[string, string, ...object[]]>([
  ['duplicates', 'paid 100 0 0 0', a, a, payment('a', 'authorised')],
  ['an overpayment', 'paid 200 100 0 0', a, b],
  ['a late success of a failed refund', 'cancelled 100 100 0 0', a, cancel, refund('r', 'failed'), refund('r', 'done'), refund('r', 'pending')],
  ['a refund that overtakes an overpayment', 'paid 100 0 0 0', a, refund('r', 'done'), b],
  ['reported goodwill', 'paid 90 0 0 0', a, refund('r', 'done', 10)],
  ['decided goodwill before an overpayment', 'paid 190 100 0 0', a, refund(undefined, 'done', 10), b],
  ['a deposit that staff return', 'created 40 0 0 0', part('a', 60), refund(undefined, 'done', 60), part('b', 40)],
  ['a deposit whose return is reported', 'created 40 0 0 0', part('a', 60), refund('r', 'done', 60), part('b', 40)],
  ['the same reports in another order', 'paid 40 0 0 0', part('a', 60), part('b', 40), refund('r', 'done', 60)],
  ['a refund that overtakes its capture', 'paid 80 0 0 0', refund('r', 'done', 20), a],
  ['a dispute above the held amount', 'confirmed -20 0 0 20', a, confirm, refund('r', 'done', 20), refund('d', 'done')],
  ['its write-off', 'confirmed -20 0 0 0', a, confirm, refund('r', 'done', 20), refund('d', 'done'), writeOff, writeOff],
  ['a new loss after a write-off was recovered', 'confirmed 0 0 0 100', a, confirm, payment('a', 'failed'), writeOff, b, payment('b', 'failed')],
  ['a repeated capture', 'paid 100 0 0 0', { ...a, eventWallMs: 3 }, { ...a, eventWallMs: 1 }, { ...payment('a', 'failed'), eventWallMs: 2 }],
  ['a won dispute', 'confirmed 100 0 0 0', a, confirm, refund('d', 'pending'), refund('d', 'failed')],
  ['a refund above the limit', 'paid 100 0 0 0', a, refund(undefined, 'done', 101)],
  ['a refund that fails after its success', 'cancelled 100 100 0 0', a, cancel, refund('r', 'done'), refund('r', 'failed')],
  ['a replacement that overtakes the failure', 'paid 100 0 0 0', a, b, refund('r', 'pending'), refund('s', 'done'), refund('r', 'failed')],
  ['a failure after its replacement', 'paid 0 0 0 0', a, refund('s', 'done'), refund('r', 'failed')],
  ['a failed capture', 'created 0 0 0 0', a, payment('a', 'failed'), confirm],
  ['a failed capture after shipping', 'confirmed 0 0 0 100', a, confirm, payment('a', 'failed')],
  ['a new capture after that', 'confirmed 100 0 0 0', a, confirm, payment('a', 'failed'), b],
  ['a chargeback after a refund', 'confirmed -30 0 0 100', a, confirm, refund('r', 'done', 30), payment('a', 'failed')],
  ['a capture after a void', 'paid 100 0 0 0', payment('a', 'voided'), a],
  ['the first parcel', 'created 50 0 50 0', payment('p', 'authorised'), payment('c', 'captured', 50, 'p')],
  ['the second parcel', 'paid 100 0 0 0', payment('c', 'captured', 50, 'p'), payment('d', 'captured', 50, 'p'), payment('p', 'authorised')],
  ['one partial capture', 'created 50 0 0 0', payment('p', 'authorised'), part('p', 50)],
  ['a raised authorisation', 'created 0 0 105 0', payment('p', 'authorised', 105), payment('p', 'authorised')],
  ['a return beside an overpayment', 'confirmed 170 100 0 0', a, b, confirm, refund('r', 'done', 30, 3)],
  ['a return before an overpayment', 'confirmed 100 100 0 0', a, confirm, refund('r', 'done', 100, 10), b],
  ['one refund for a return and an overpayment', 'confirmed 70 0 0 0', part('a', 110), confirm, refund('r', 'done', 40, 3)],
  ['a return whose refund fails', 'confirmed 100 30 0 0', a, confirm, refund('r', 'pending', 30, 3), refund('r', 'failed', 30)],
  ['the retry of that refund', 'confirmed 70 0 0 0', a, confirm, refund('r', 'pending', 30, 3), refund('r', 'failed', 30), refund('s', 'done', 30)],
  ['reported goodwill beside a failed return', 'confirmed 70 0 0 0', a, confirm, refund('g', 'done', 30), refund('r', 'failed', 30, 3)],
  ['reported goodwill beside an overpayment', 'paid 190 90 0 0', a, b, refund('r', 'pending'), refund('g', 'done', 10), refund('r', 'failed')],
])('after %s, the state and the held, due, authorised and lost amounts are %s', (_, expected, ...commands) => {
  const { send, read } = prepare();
  for (const command of commands) send(command);
  expect(describe(read())).toBe(expected);
});

test('a failed capture gives a paid order a new reservation, and a later capture pays it again', () => {
  const { shop, send, read } = prepare();
  send(a);
  shop.pass(60 * MINUTE_MS);
  const { revision } = shop;
  send(payment('a', 'failed'));
  expect(read()).not.toHaveProperty('paidWallMs');
  expect(read().deadlineMs! - shop.timeMs).toBeCloseTo(15 * MINUTE_MS, -2);
  expect([send(a), send(confirm)]).toEqual(['order', 'not-paid']);
  shop.pass(16 * MINUTE_MS);
  expect(shop.quantities('mug')).toEqual([10, 0, 0]);
  send(b);
  expect(read()).toMatchObject({ state: 'paid', paymentReference: 'b' });
  const events = shop.eventsAfter(revision).filter((event) => event.startsWith('order'));
  expect(events.map((event) => event.split(' ')[0])).toEqual([
    'order-updated',
    'order-updated',
    'order-cancelled',
    'order-paid',
  ]);
});

test('a manual payment counts once, even if it is repeated after another capture has failed', () => {
  const { send, read } = prepare();
  const pay = { kind: 'pay-order', paymentReference: 'invoice 1' };
  for (const command of [part('a', 60), pay, payment('a', 'failed', 60), pay]) send(command);
  expect(describe(read())).toBe('created 40 0 0 0');
  send({ ...pay, paymentReference: 'invoice 2' });
  expect(describe(read())).toBe('paid 100 0 0 0');
});

test('a shipped order whose capture has failed is listed as unsettled, and is not archived', () => {
  const { shop, send, read } = prepare();
  for (const command of [a, confirm, payment('a', 'failed')]) send(command);
  expect(isSettled(read())).toBe(false);
  expect(shop.find('orders', { kind: 'find-orders', unsettled: true }).orders).toEqual([read()]);
  send(b);
  expect(shop.find('orders', { kind: 'find-orders', unsettled: true }).orders).toEqual([]);
});

test("a return from several lines lowers the price by those units' share of the total", () => {
  const shop = new ShopStore(PROTOCOL_VERSION);
  const userId = shop.register('ada');
  shop.add('mug', 2, 100);
  shop.add('lamp', 1, 400);
  const lines = [
    { sku: 'mug', quantity: 2 },
    { sku: 'lamp', quantity: 1 },
  ];
  const { orderId } = shop.order({ kind: 'place-order', userId, lines, shippingMinor: 61 });
  shop.do({ kind: 'pay-order', orderId });
  shop.do({ kind: 'confirm-order', orderId });
  const restock = [{ sku: 'mug', quantity: 1 }, lines[1]!];
  const order = shop.order({
    kind: 'refund-order',
    orderId,
    reference: 'r',
    amountMinor: 600,
    restock,
    failed: true,
  });
  expect(order).toMatchObject({ refundDueMinor: 551, refunds: [{ creditMinor: 551 }] });
});

test.each<[string, boolean, ...object[]]>([
  ['a capture after its failure', true, payment('b', 'failed'), b],
  [
    'a late capture, by its time',
    false,
    { ...payment('b', 'failed'), eventWallMs: 2 },
    { ...b, eventWallMs: 1 },
  ],
  ['a second amount', true, part('a', 99)],
  ['failed goodwill', true, refund('r', 'done', 20), refund('r', 'failed', 20)],
  ['its replacement', false, refund('r', 'failed', 20), refund('s', 'done', 20)],
  [
    'one failure of two equal refunds',
    true,
    refund('r', 'done', 20),
    refund('s', 'done', 20),
    refund('r', 'failed', 20),
  ],
  ['a won dispute', false, { ...refund('d', 'pending'), dispute: true }, refund('d', 'failed')],
  [
    'a second chargeback without times',
    true,
    { ...refund('d', 'failed'), dispute: true },
    refund('d', 'done'),
  ],
])('after %s, a shipped order needs a write-off: %s', (_, isListed, ...commands) => {
  const { shop, send, read } = prepare();
  for (const command of [a, confirm, ...commands]) expect(send(command)).toBe('order');
  const listed = (): number => shop.find('orders', { kind: 'find-orders', unsettled: true }).orders.length;
  const amounts = describe(read());
  expect(listed()).toBe(Number(isListed));
  send(writeOff);
  expect([listed(), describe(read())]).toEqual([0, amounts]);
});

test('in cluster version 21, two reports that contradict each other are refused, and change nothing', () => {
  const { send, read } = prepare(21);
  send(payment('c', 'captured', 50, 'p'));
  send(refund('r', 'failed', 10));
  const before = read();
  expect(
    [
      payment('c', 'captured', 100, 'p'),
      payment('c', 'failed', 50, 'q'),
      payment('c', 'voided', 50),
      refund('r', 'failed', 11),
      refund('r', 'done', 10),
      { kind: 'settle-refund', refundId: 1, succeeded: true },
    ].map(send),
  ).toEqual([
    'payment-taken',
    'payment-taken',
    'payment-state',
    'payment-taken',
    'payment-state',
    'payment-state',
  ]);
  expect(read()).toEqual(before);
});

test.each(['is cancelled', 'expires', 'loses its user'])(
  'a refund that overtakes the payment of a cart is kept when the cart %s',
  (end) => {
    const shop = new ShopStore(PROTOCOL_VERSION);
    const userId = shop.register('ada');
    const { orderId, deadlineMs = 0 } = shop.order({ kind: 'open-cart', userId, lines: [] });
    const send = (command: object): Order => shop.order({ ...command, orderId } as ShopCommandRequest);
    send(refund('r', 'done'));
    if (end === 'is cancelled') send(cancel);
    if (end === 'loses its user') shop.do({ kind: 'delete-user', userId });
    shop.pass(end === 'expires' ? deadlineMs : MINUTE_MS);
    expect(shop.readOrder(orderId)).toMatchObject({ refunds: [{ reference: 'r' }] });
    expect(unsettledAmounts(shop.readOrder(orderId)!)).toEqual([['unpaid', 100]]);
    expect(unsettledAmounts(send(a))).toEqual([]);
  },
);

test('a void or an authorisation cannot name another authorisation, which would stay open', () => {
  for (const state of ['voided', 'authorised'] as const)
    expect(
      new ShopStore().root.parseCommand('shop', { ...payment('v', state, 1, 'p'), orderId: 1 }),
    ).toMatchObject({
      message: expect.stringContaining('send its ID as the reference'),
    });
});

const earlierCommand = fc.oneof(
  fc
    .tuple(
      fc.constantFrom('a', 'b', 'c'),
      fc.constantFrom<PaymentState>('captured', 'captured', 'authorised', 'voided'),
      fc.constantFrom(40, 60, 100),
    )
    .map((fields) => payment(...fields)),
  fc
    .tuple(
      fc.constantFrom(100, 30, 10),
      fc.boolean(),
      fc.constantFrom('pending', 'done'),
      fc.constantFrom(0, 0, 3),
    )
    .map(([amountMinor, isReport, state, units]) =>
      refund(isReport ? `r${amountMinor}` : undefined, state, amountMinor, units),
    ),
  fc.record({
    kind: fc.constant('settle-refund'),
    refundId: fc.integer({ min: 1, max: 3 }),
    succeeded: fc.boolean(),
  }),
  fc.constantFrom(confirm, confirm, cancel, { kind: 'pay-order' }),
);

test.each([PROTOCOL_20, 21])(
  'an order that cluster version %i stored keeps its state and amounts under the new rules',
  async (version) => {
    await fc.assert(
      fc.property(
        fc.subarray([a, confirm]),
        fc.array(earlierCommand, { maxLength: 12, size: 'max' }),
        (first, commands) => {
          const { shop, send, read } = prepare(version);
          for (const command of [...first, ...commands]) send(command);
          const before = describe(read());
          shop.raise(PROTOCOL_VERSION);
          // This report moves no money, but converts the refunds.
          expect(send(payment('nothing', 'voided'))).toBe('order');
          expect(describe(read())).toBe(before);
          expect(read().refunds?.filter(({ creditMinor }) => creditMinor === undefined) ?? []).toEqual([]);
        },
      ),
      { numRuns: cases(200) },
    );
  },
);
