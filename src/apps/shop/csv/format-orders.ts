import { paymentsOf, sumMinor } from '../../../core/machine/features/shop/money.ts';
import type { Order } from '../../../core/machine/features/shop/shop-types.ts';
import { timestampText } from '../../../lib/text/timestamp.ts';
import { type FormatOptions, formatPrice } from './format-products.ts';
import { formatCsvRow, toSpreadsheetText } from './spreadsheet-text.ts';

/** Formats orders as CSV (RFC 4180), one row each. Times are in UTC. */
export function formatOrders(orders: readonly Order[], format: FormatOptions): string {
  const { separator, decimal, currency = 'EUR' } = format;
  const money = (minor = 0): string => formatPrice(minor, currency, decimal);
  const list = (items: NonNullable<Order['payments'] | Order['refunds']>): string => {
    const texts = items.map((item) => {
      const name = `${'provider' in item ? item.provider : ''} ${item.reference ?? ''}`.trim();
      return `${name} ${item.state} ${money(item.amountMinor)} at ${timestampText(item.recordedWallMs)}`.trim();
    });
    return toSpreadsheetText(texts.join(' | '));
  };
  const columns: Readonly<Record<string, (order: Order) => string>> = {
    order: ({ orderId }) => toSpreadsheetText(String(orderId)),
    user: ({ userId }) => toSpreadsheetText(String(userId)),
    created: ({ createdWallMs }) => timestampText(createdWallMs),
    state: ({ state }) => state,
    currency: () => currency,
    shipping: ({ shippingMinor }) => money(shippingMinor),
    tax: ({ taxMinor }) => money(taxMinor),
    total: ({ totalMinor }) => money(totalMinor),
    captured: (order) => money(sumMinor(paymentsOf(order), 'captured')),
    refunded: ({ refunds = [] }) => money(sumMinor(refunds, 'done')),
    'refund pending': ({ refunds = [] }) => money(sumMinor(refunds, 'pending')),
    'refund due': ({ refundDueMinor }) => money(refundDueMinor),
    payments: (order) => list(paymentsOf(order)),
    refunds: ({ refunds = [] }) => list(refunds),
  };
  const rows = orders.map((order) => Object.values(columns).map((cellOf) => cellOf(order)));
  return [Object.keys(columns), ...rows].map((row) => formatCsvRow(row, separator)).join('');
}
