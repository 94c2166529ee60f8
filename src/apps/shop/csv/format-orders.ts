import { movedMinor, paymentsOf, sumMinor } from '../../../core/machine/features/shop/money.ts';
import type { EarlierState, Order, Payment, Refund } from '../../../core/machine/features/shop/shop-types.ts';
import type { TimeZone } from '../../../lib/calendar/time-zone.ts';
import { timestampText } from '../../../lib/text/timestamp.ts';
import { type FormatOptions, formatPrice } from './format-products.ts';
import { formatCsvRow, toSpreadsheetText } from './spreadsheet-text.ts';

/** How an export of orders writes its amounts and times. */
export interface OrderFormat extends FormatOptions {
  /** Zone of the printed times; UTC if undefined. */
  readonly timeZone?: TimeZone | undefined;
}

/** A state of a payment or refund, with its order, and with the money that has moved since its previous state. */
interface Movement extends EarlierState, Pick<Order, 'orderId' | 'userId'> {
  readonly kind: 'payment' | 'refund';
  readonly row: Partial<Pick<Payment, 'provider' | 'authorisation'> & Pick<Refund, 'reference' | 'reason'>>;
  readonly netMinor: number;
}

/** The function that gives each column's cell, by heading. */
type Columns<Row> = Readonly<Record<string, (row: Row) => string>>;

/** Formats orders as CSV (RFC 4180), one row each. */
export function formatOrders(orders: readonly Order[], format: OrderFormat): string {
  const { decimal, currency = 'EUR' } = format;
  const money = (minor = 0): string => formatPrice(minor, currency, decimal);
  const list = (items: NonNullable<Order['payments'] | Order['refunds']>): string => {
    const texts = items.map((item) => {
      const name = `${'provider' in item ? item.provider : ''} ${item.reference ?? ''}`.trim();
      return `${name} ${item.state} ${money(item.amountMinor)} at ${timeText(item.recordedWallMs, format)}`.trim();
    });
    return toSpreadsheetText(texts.join(' | '));
  };
  const columns: Columns<Order> = {
    order: ({ orderId }) => toSpreadsheetText(String(orderId)),
    user: ({ userId }) => toSpreadsheetText(String(userId)),
    created: ({ createdWallMs }) => timeText(createdWallMs, format),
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
  return formatRows(orders, columns, format);
}

/** Returns the states of an order's payments and refunds. */
export function movementsOf(order: Order): readonly Movement[] {
  const { orderId, userId, refunds = [] } = order;
  return [...paymentsOf(order), ...refunds].flatMap((row) => {
    const kind = 'provider' in row ? 'payment' : 'refund';
    let beforeMinor = 0;
    return [...(row.earlier ?? []), row].map(({ state, amountMinor, recordedWallMs }) => {
      const netMinor = movedMinor({ state, amountMinor }) - beforeMinor;
      beforeMinor += netMinor;
      return { orderId, userId, kind, row, state, amountMinor, recordedWallMs, netMinor };
    });
  });
}

/** Formats payments and refunds as CSV (RFC 4180), one row each. The column `net` adds up to the money that has moved. */
export function formatMovements(movements: readonly Movement[], format: OrderFormat): string {
  const { decimal, currency = 'EUR' } = format;
  const money = (minor: number): string => formatPrice(minor, currency, decimal);
  const columns: Columns<Movement> = {
    order: ({ orderId }) => textCell(String(orderId)),
    user: ({ userId }) => textCell(String(userId)),
    recorded: ({ recordedWallMs }) => timeText(recordedWallMs, format),
    kind: ({ kind }) => kind,
    state: ({ state }) => state,
    currency: () => currency,
    amount: ({ amountMinor }) => money(amountMinor),
    net: ({ netMinor }) => `${netMinor < 0 ? '-' : ''}${money(Math.abs(netMinor))}`,
    provider: ({ kind, row }) => (kind === 'payment' ? textCell(row.provider) : ''),
    reference: ({ row }) => textCell(row.reference),
    authorisation: ({ kind, row }) => (kind === 'payment' ? textCell(row.authorisation) : ''),
    reason: ({ kind, row }) => (kind === 'refund' ? textCell(row.reason) : ''),
  };
  return formatRows(movements, columns, format);
}

function formatRows<Row>(rows: readonly Row[], columns: Columns<Row>, { separator }: OrderFormat): string {
  const cells = rows.map((row) => Object.values(columns).map((cellOf) => cellOf(row)));
  return [Object.keys(columns), ...cells].map((row) => formatCsvRow(row, separator)).join('');
}

function timeText(timeMs: number, { timeZone }: OrderFormat): string {
  return timestampText(timeZone?.wallClockMs(timeMs) ?? timeMs);
}

function textCell(text = ''): string {
  return toSpreadsheetText(text);
}
