import { type Command, Option } from 'commander';
import type { Client } from '../../../../src/client/client.ts';
import type { ReadOptions } from '../../../../src/client/options.ts';
import { eachItem } from '../../../../src/client/paged-items.ts';
import { unsettledAmounts } from '../../../../src/core/machine/features/shop/money.ts';
import type {
  Order,
  OrderFilter,
  OrderPosition,
  OrderState,
} from '../../../../src/core/machine/features/shop/shop-types.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { parseWhole } from '../../../input/parsers.ts';
import { addPeriodFlags, type PeriodFlags } from '../../../input/period.ts';
import { refuseIfUnused } from '../../../input/unused-input.ts';
import { printJson } from '../../../output/output.ts';
import { userIdOf, namingOption } from './named-records.ts';
import { printOrders } from './rows.ts';

const ORDER_STATES: readonly OrderState[] = ['cart', 'created', 'paid', 'confirmed', 'cancelled'];

interface ListFlags extends DataFlags, PeriodFlags {
  readonly state?: OrderState;
  readonly unsettled?: boolean;
  readonly limit?: number;
}

/** Adds `kvorum shop order list`. */
export function addListOrdersCommand(parent: Command): void {
  const command = dataCommand(parent, 'list [user]', 'List the orders of a user, or of all users', [
    'npx kvorum shop order list ada',
    'npx kvorum shop order list --since yesterday --limit 20',
    'npx kvorum shop order list --state paid --json',
  ])
    .alias('ls')
    .addOption(new Option('--state <state>', 'only orders in this state').choices(ORDER_STATES))
    .option('--unsettled', 'only orders whose money needs attention')
    .option('--limit <count>', 'at most this many orders, the newest ones', parseWhole);
  addPeriodFlags(command);
  command.addOption(namingOption('user'));
  refuseIfUnused(command, 'without a user', ['--user-by'], (_, operands) => operands.length === 0);
  onCluster(command, async (cli, user: string | undefined, flags: ListFlags) => {
    const { client, call } = cli;
    const { limit = Infinity, json } = flags;
    const filter = filterOf(flags);
    const isNewest = limit !== Infinity;
    const found =
      user === undefined
        ? ordersOfAll(client, filter, { ...call, newest: isNewest })
        : ordersOf(client, await userIdOf(cli, user, flags), filter, call);
    const orders: Order[] = [];
    for await (const order of found) {
      if (user === undefined && orders.length >= limit) break;
      orders.push(order);
    }
    const shown =
      user === undefined && isNewest ? orders.toReversed() : orders.slice(Math.max(0, orders.length - limit));
    if (json === true) printJson({ orders: shown });
    else await printOrders(shown, cli);
  });
}

/** Returns the filter for the orders that were created in a period. */
export function filterOf({
  state,
  unsettled,
  since: fromWallMs,
  until,
}: Pick<ListFlags, 'state' | 'unsettled' | 'since' | 'until'>): OrderFilter {
  return withoutUndefined({
    state,
    unsettled,
    fromWallMs,
    untilWallMs: until === undefined ? undefined : until + 1,
  });
}

async function* ordersOf(
  client: Client,
  userId: number,
  { state, unsettled = false, fromWallMs = 0, untilWallMs = Infinity }: OrderFilter,
  call: ReadOptions,
): AsyncGenerator<Order> {
  const orders = eachItem('orders', (last?: Order) =>
    client.shop.orders.page(userId, { ...call, after: last?.orderId ?? 0, carts: state === 'cart' }),
  );
  for await (const order of orders) {
    const isInTime = order.createdWallMs >= fromWallMs && order.createdWallMs < untilWallMs;
    if (unsettled && unsettledAmounts(order).length === 0) continue;
    if (isInTime && (state === undefined || order.state === state)) yield order;
  }
}

/** Yields the orders of all users that match a filter, page by page. */
export async function* ordersOfAll(
  client: Client,
  filter: OrderFilter,
  { newest, ...call }: ReadOptions & { readonly newest: boolean },
): AsyncGenerator<Order> {
  let after: OrderPosition | undefined;
  do {
    const page = await client.shop.orders.find(filter, { ...call, after, ...(newest && { newest }) });
    yield* page.orders;
    after = page.next;
  } while (after !== undefined);
}
