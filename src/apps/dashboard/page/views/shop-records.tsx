/** The shop's users, and the details of one user or order. */

import { type ComponentChildren, Fragment, type JSX } from 'preact';
import type { Order, OrderLine } from '../../../../core/machine/features/shop/order-types.ts';
import type { FoundUsers, ShopData, ShownOrder } from '../../sources/shop-data.ts';
import { DataTable } from '../data-table.tsx';
import type { PageFilter } from '../page-filter.ts';
import { urlWith } from '../page-location.ts';
import { timeText } from '../time-text.ts';
import { queueUrl } from './run-table.tsx';
import { HistoryNote } from './selected-queue.tsx';

/** Formats an amount that is given in the currency's minor unit. */
export type Money = (minor: number) => string;

export function shopUrl(parameters: Readonly<Record<string, string>>): string {
  return urlWith(new URLSearchParams({ view: 'shop' }), parameters);
}

export function ShopLink({
  to,
  id,
  name,
}: {
  readonly to: 'user' | 'order';
  readonly id: number;
  readonly name?: string | undefined;
}): JSX.Element {
  return <a href={shopUrl({ [to]: String(id) })}>{name ?? id}</a>;
}

export function orderStateText({ state, refunded }: Pick<Order, 'state' | 'refunded'>): string {
  return refunded === undefined ? state : `${state}, ${refunded} refunded`;
}

export function Users({
  found,
  filter,
}: {
  readonly found: FoundUsers;
  readonly filter: PageFilter;
}): JSX.Element {
  return (
    <DataTable
      title="Users"
      empty="No user was found."
      rows={found.users}
      coverage={found.hasMoreUsers ? 'There may be more. A whole name, email or ID finds any user.' : ''}
      keyOf={({ userId }) => String(userId)}
      columns={[
        { title: 'Name', cellOf: ({ userId, name }) => <ShopLink to="user" id={userId} name={name} /> },
        { title: 'Email', cellOf: ({ email }) => email },
        { title: 'ID', kind: 'optional', cellOf: ({ userId }) => userId },
        { title: 'Role', kind: 'optional', cellOf: ({ role = 'customer' }) => role },
        {
          title: 'Registered',
          kind: 'optional',
          cellOf: ({ registeredWallMs }) => timeText(registeredWallMs),
        },
      ]}
      filter={filter}
      wordsOf={({ name, email }) => [name, email]}
      keepsOrder
    />
  );
}

export function SelectedUser({ user }: Pick<ShopData, 'user'>): JSX.Element {
  if (user === false) return <p>This user does not exist.</p>;
  const properties = {
    ID: user.userId,
    'Display name': user.displayName,
    Email: user.email,
    Role: user.role ?? 'customer',
    Registered: timeText(user.registeredWallMs),
  };
  return <PropertyList title={`User ${user.name}`} properties={properties} />;
}

export function SelectedOrder({
  order,
  subscriptions,
  userNames,
  money,
}: Pick<ShopData, 'order' | 'subscriptions' | 'userNames'> & { readonly money: Money }): JSX.Element {
  if (order === false) return <p>This order does not exist.</p>;
  if (order === 'archived')
    return (
      <p>
        This order has been archived. <code>npx kvorum shop order archives</code> lists the files.
      </p>
    );
  const lines: readonly OrderLine[] = order.lines ?? [order];
  return (
    <>
      <PropertyList
        title={`Order ${order.orderId}`}
        properties={orderProperties(order, userNames[order.userId], money)}
      />
      <DataTable
        title="Lines"
        rows={lines}
        keyOf={({ productId }) => String(productId)}
        columns={[
          { title: 'Product', cellOf: ({ productName }) => productName },
          { title: 'SKU', kind: 'optional', cellOf: ({ sku }) => sku },
          { title: 'Quantity', kind: 'number', cellOf: ({ quantity }) => quantity },
          { title: 'Returned', kind: 'number optional', cellOf: ({ returned }) => returned },
          { title: 'Price', kind: 'number', cellOf: ({ priceMinor }) => money(priceMinor) },
        ]}
        keepsOrder
      />
      <Payments order={order} money={money} />
      {subscriptions.length > 0 && <Subscriptions order={order} subscriptions={subscriptions} />}
    </>
  );
}

/** Links to the order's jobs in each subscribed queue. */
function Subscriptions({
  order,
  subscriptions,
}: { readonly order: Order } & Pick<ShopData, 'subscriptions'>): JSX.Element {
  const search = { q: `"orderId":${order.orderId}}` };
  return (
    <DataTable
      title="Subscribed queues"
      rows={subscriptions}
      keyOf={({ queue, event }) => `${event} ${queue}`}
      columns={[
        {
          title: 'Queue',
          kind: 'long',
          cellOf: ({ queue }) => <a href={queueUrl(queue, search)}>{queue}</a>,
        },
        { title: 'Gets a job for', cellOf: ({ event }) => event },
      ]}
      notesOf={({ history }) => (history === 'full' ? [] : [<HistoryNote history={history} />])}
      keepsOrder
    />
  );
}

function Payments({ order, money }: { readonly order: ShownOrder; readonly money: Money }): JSX.Element {
  const { payments = [], refunds = [], creditsMinor } = order;
  const rows = [
    ...payments.map((payment) => ({
      ...payment,
      name: `${payment.provider} ${payment.reference}`,
      detail: payment.authorisation === undefined ? '' : `of authorisation ${payment.authorisation}`,
    })),
    ...refunds.map((refund, at) => ({
      ...refund,
      name: `refund ${refund.reference ?? refund.refundId} ${refund.reason ?? ''}`,
      amountMinor: -refund.amountMinor,
      detail: creditsMinor[at] ? `lowers the price by ${money(creditsMinor[at])}` : '',
    })),
  ];
  return (
    <DataTable
      title="Payments and refunds"
      empty="No payment has been recorded."
      rows={rows}
      keyOf={(row) => String(rows.indexOf(row))}
      columns={[
        { title: 'Reference', cellOf: ({ name }) => name },
        { title: 'State', cellOf: ({ state }) => state },
        { title: 'Amount', kind: 'number', cellOf: ({ amountMinor }) => money(amountMinor) },
        { title: 'Details', cellOf: ({ detail }) => detail },
        { title: 'Recorded', kind: 'optional', cellOf: ({ recordedWallMs }) => timeText(recordedWallMs) },
      ]}
      keepsOrder
    />
  );
}

type PropertyValues = Readonly<Record<string, ComponentChildren>>;

function orderProperties(order: ShownOrder, userName: string | undefined, money: Money): PropertyValues {
  return {
    State: orderStateText(order),
    'Ready to ship':
      order.state !== 'paid'
        ? undefined
        : order.readyToShip
          ? 'yes'
          : order.unplaced
            ? 'no, a report needs a review'
            : 'no',
    User: <ShopLink to="user" id={order.userId} name={userName} />,
    Total: money(order.totalMinor),
    Shipping: formatIfSet(order.shippingMinor, money),
    Tax: formatIfSet(order.taxMinor, money),
    'Refund due': formatIfSet(order.refundDueMinor, money),
    Unpaid: formatIfSet(order.unpaidMinor || undefined, money),
    Payment: order.paymentReference,
    Address: order.address && Object.values(order.address).join(', '),
    Created: timeText(order.createdWallMs),
    Expires: formatIfSet(order.expiresWallMs, timeText),
    Paid: formatIfSet(order.paidWallMs, timeText),
    [order.state === 'cancelled' ? 'Cancelled' : 'Confirmed']: formatIfSet(order.closedWallMs, timeText),
    'Cancelled by': order.cancelledBy,
    Received: formatIfSet(order.receivedWallMs, timeText),
  };
}

function formatIfSet(value: number | undefined, format: (value: number) => string): string | undefined {
  return value === undefined ? undefined : format(value);
}

/** Shows the properties that have a value. */
function PropertyList({
  title,
  properties,
}: {
  readonly title: string;
  readonly properties: PropertyValues;
}): JSX.Element {
  const defined = Object.entries(properties).filter(([, value]) => value !== undefined);
  return (
    <section class="card">
      <h2>{title}</h2>
      <dl>
        {defined.map(([name, value]) => (
          <Fragment key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </Fragment>
        ))}
      </dl>
    </section>
  );
}
