import type { JSX } from 'preact';
import type { LowProduct, OrderRow, ShopData } from '../../sources/shop-data.ts';
import { type Column, DataTable } from '../data-table.tsx';
import { HealthMark } from '../health-mark.tsx';
import type { PageFilter } from '../page-filter.ts';
import { urlWith, type PageLocation } from '../page-location.ts';
import { timeText } from '../time-text.ts';
import type { ViewProps } from './view.ts';

/** Shows orders by state, orders that need manual attention, and products with low stock. */
export function Shop({ shown: { parts }, place, filter }: ViewProps): JSX.Element {
  const {
    currency = 'EUR',
    counts,
    orders = [],
    stuck = [],
    low = [],
    rules = [],
  } = parts as Partial<ShopData>;
  const { products = 0, hasMoreProducts = false } = parts as Partial<ShopData>;
  if (counts === undefined) return <></>;
  const money = moneyIn(currency);
  return (
    <>
      <ul class="facts">
        {rules.map(({ text, holds }) => (
          <li key={text}>
            <HealthMark health={holds ? 'fine' : 'sick'} />
            {text}
          </li>
        ))}
        <li class="dim">
          {hasMoreProducts ? 'The first ' : ''}
          {products.toLocaleString('en')} products
        </li>
      </ul>
      {stuck.length > 0 && (
        <DataTable
          title="Payments that need attention"
          rows={stuck}
          keyOf={({ orderId }) => String(orderId)}
          columns={[
            {
              title: 'Order',
              cellOf: ({ orderId }) => (
                <>
                  <HealthMark health="warning" />
                  {orderId}
                </>
              ),
            },
            { title: 'Reason', cellOf: ({ reason }) => reason },
            { title: 'Total', kind: 'number', cellOf: ({ totalMinor }) => money(totalMinor) },
          ]}
          filter={filter}
          scope="the oldest such payments"
          wordsOf={wordsOf}
        />
      )}
      {low.length > 0 && (
        <DataTable
          title="Low stock"
          rows={low}
          keyOf={({ productId }) => String(productId)}
          columns={LOW}
          scope="the products with the lowest stock"
          filter={filter}
          wordsOf={({ name, sku }) => [name, sku]}
        />
      )}
      <Orders counts={counts} orders={orders} place={place} filter={filter} money={money} />
    </>
  );
}

const LOW: readonly Column<LowProduct>[] = [
  {
    title: 'Product',
    cellOf: ({ name, sku, stock }) => (
      <>
        <HealthMark health={stock === 0 ? 'sick' : 'warning'} />
        {name} <span class="dim">{sku}</span>
      </>
    ),
  },
  { title: 'In stock', kind: 'number', cellOf: ({ stock }) => stock },
  { title: 'Reserved', kind: 'number', cellOf: ({ reserved }) => reserved },
];

type Money = (minor: number) => string;

interface OrdersProps extends Pick<ShopData, 'counts' | 'orders'> {
  readonly place: PageLocation;
  readonly filter: PageFilter;
  readonly money: Money;
}

function Orders({ counts, orders, place, filter, money }: OrdersProps): JSX.Element {
  const chosen = place.get('state') ?? '';
  return (
    <section>
      <nav aria-label="Order states">
        <a href={urlWith(place, { state: undefined })} aria-current={chosen === '' ? 'true' : undefined}>
          All orders
        </a>
        {counts.map(({ state, count, more }) => (
          <a
            key={state}
            href={urlWith(place, { state })}
            aria-current={chosen === state ? 'true' : undefined}
          >
            {state} {count}
            {more && '+'}
          </a>
        ))}
      </nav>
      <DataTable
        title="Newest orders"
        scope="the newest orders"
        rows={orders}
        keyOf={({ orderId }) => String(orderId)}
        columns={[
          { title: 'Order', cellOf: ({ orderId }) => orderId },
          {
            title: 'State',
            cellOf: ({ state, refunded }) =>
              refunded === undefined ? state : `${state}, ${refunded} refunded`,
          },
          { title: 'Total', kind: 'number', cellOf: ({ totalMinor }) => money(totalMinor) },
          { title: 'Created', kind: 'optional', cellOf: ({ createdMs }) => timeText(createdMs) },
          { title: 'Products', kind: 'optional long', cellOf: ({ lines }) => lines },
        ]}
        filter={filter}
        wordsOf={wordsOf}
      />
    </section>
  );
}

function wordsOf({ orderId, userId, state, lines }: OrderRow): readonly string[] {
  return [String(orderId), `user ${userId}`, state, lines];
}

/** Returns a formatter for amounts given in a currency's minor unit. */
function moneyIn(currency: string): Money {
  const format = new Intl.NumberFormat(undefined, { style: 'currency', currency });
  const unit = 10 ** (format.resolvedOptions().maximumFractionDigits ?? 2);
  return (minor) => format.format(minor / unit);
}
