import { Type } from 'typebox';
import { PAYMENT_STATES } from '../../../core/machine/features/shop/money.ts';
import {
  PAYMENT_REFERENCE_LENGTH_MAX,
  PROVIDER_LENGTH_MAX,
  REASON_LENGTH_MAX,
} from '../../../core/machine/features/shop/shop-limits.ts';
import { type Route, route } from '../../shared/route.ts';
import { CHANGE_HEADERS, ID, KEY, LINES, MATCH_HEADERS, MONEY, STRICT } from '../field-schemas.ts';
import { changeOrder, changeProblems } from '../order-steps.ts';
import type { ShopDependencies } from '../shop-dependencies.ts';
import { ORDER } from './order-schema.ts';

const REFERENCE = { maxLength: PAYMENT_REFERENCE_LENGTH_MAX, pattern: '^[\\x21-\\x7e]+$' };

const PAYMENT = Type.Object(
  {
    provider: Type.String({
      maxLength: PROVIDER_LENGTH_MAX,
      pattern: '^[a-z0-9][a-z0-9._-]*$',
      description: 'the name of the payment provider: letters a to z, digits, dots, dashes and underscores',
    }),
    reference: Type.String({
      ...REFERENCE,
      description: "the provider's reference for the payment or refund: ASCII characters without spaces",
    }),
    amount: MONEY,
    state: Type.Enum([...PAYMENT_STATES], {
      description:
        'Only captured payments pay for an order. A capture that the provider takes back is failed',
    }),
    authorisation: Type.Optional(
      Type.String({
        ...REFERENCE,
        description:
          'the reference of the authorisation that this capture uses up: ASCII characters without spaces',
      }),
    ),
  },
  STRICT,
);

const REFUND = Type.Object(
  {
    amount: MONEY,
    reason: Type.Optional(Type.String({ minLength: 1, maxLength: REASON_LENGTH_MAX })),
    reference: Type.Optional(PAYMENT.properties.reference),
    restock: Type.Optional(LINES),
    pending: Type.Optional(
      Type.Boolean({ description: 'Whether the provider has not confirmed the refund yet' }),
    ),
    failed: Type.Optional(
      Type.Boolean({
        description: 'Whether the refund with this reference has failed, even after it was done',
      }),
    ),
  },
  STRICT,
);

const MONEY_HEADERS = { ...CHANGE_HEADERS, 'idempotency-key': KEY };
const STEP = { responses: { 200: ORDER }, parameters: { id: ID }, headers: CHANGE_HEADERS };

/** Routes for payments. The shop calls no payment provider: staff and applications record what a provider reported. */
export function paymentRoutes(shop: ShopDependencies): readonly Route[] {
  const { client, gates, currency } = shop;
  const { orders } = client.shop;
  const common = { ...STEP, gate: gates.staff };
  return [
    route({
      ...common,
      method: 'POST',
      path: '/v1/orders/{id}/payments',
      summary: 'Record a payment; an order is paid once its total is captured',
      headers: MONEY_HEADERS,
      body: PAYMENT,
      problems: ['key-missing', ...changeProblems('payment-taken', 'payment-state', 'order-limit')],
      handle: async ({ path, body: { amount, ...payment }, ...request }) =>
        changeOrder(shop, path.id, request, async (options) => {
          const amountMinor = await currency.toMinorUnits(amount, '/amount', request.call);
          return orders.recordPayment(path.id, { ...payment, amountMinor }, options);
        }),
    }),
    route({
      ...common,
      method: 'POST',
      path: '/v1/orders/{id}/confirm',
      summary: 'Confirm a paid order: its items are sold',
      problems: changeProblems('is-a-cart', 'not-paid', 'already-confirmed', 'already-cancelled'),
      handle: ({ path, ...request }) =>
        changeOrder(shop, path.id, request, (options) => orders.confirm(path.id, options)),
    }),
  ];
}

/** Routes for refunds. */
export function refundRoutes(shop: ShopDependencies): readonly Route[] {
  const { client, gates, currency } = shop;
  const { orders } = client.shop;
  const common = { ...STEP, gate: gates.staff };
  return [
    route({
      ...common,
      method: 'POST',
      path: '/v1/orders/{id}/refunds',
      summary: 'Record a refund, once per reference; items of a confirmed order can be restocked',
      headers: MONEY_HEADERS,
      body: REFUND,
      problems: [
        'key-missing',
        ...changeProblems('refund-limit', 'payment-taken', 'payment-state', 'order-limit'),
      ],
      handle: async ({ path, body: { amount, restock = [], ...refund }, ...request }) =>
        changeOrder(shop, path.id, request, async (options) => {
          const amountMinor = await currency.toMinorUnits(amount, '/amount', request.call);
          return orders.refund(path.id, { ...refund, amountMinor, restock }, options);
        }),
    }),
    route({
      ...common,
      method: 'PATCH',
      path: '/v1/orders/{id}/refunds/{refundId}',
      summary: 'Report the outcome of a refund',
      parameters: { id: ID, refundId: ID },
      headers: MATCH_HEADERS,
      body: Type.Object({ state: Type.Enum(['done', 'failed']) }, STRICT),
      problems: ['unknown-order', 'order-archived', 'unknown-refund', 'payment-state', 'changed'],
      handle: ({ path, body, ...request }) =>
        changeOrder(shop, path.id, request, (options) =>
          orders.settleRefund(path.id, path.refundId, body.state === 'done', options),
        ),
    }),
  ];
}
