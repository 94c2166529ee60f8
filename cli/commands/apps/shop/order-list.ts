import { type Command, Option } from 'commander';
import { formatOrders } from '../../../../src/apps/shop/csv/format-orders.ts';
import type { Client } from '../../../../src/client/client.ts';
import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import type { ReadOptions } from '../../../../src/client/options.ts';
import { allItems, eachItem } from '../../../../src/client/paged-items.ts';
import type {
  ArchiveFile,
  Order,
  OrderFilter,
  OrderPosition,
  OrderState,
} from '../../../../src/core/machine/features/shop/shop-types.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import { type CliContext, dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { warnIfIgnored } from '../../../input/ignored-flags.ts';
import { addPeriodFlags, parseWhole, type PeriodFlags } from '../../../input/parsers.ts';
import { printJson, printWarning } from '../../../output/output.ts';
import { addCsvExport } from './csv-export.ts';
import { userIdOf, namingOption } from './named-records.ts';
import { printOrders } from './rows.ts';
import { readCurrency } from './shop-catalog.ts';

const ORDER_STATES: readonly OrderState[] = ['cart', 'created', 'paid', 'confirmed', 'cancelled'];

interface ListFlags extends DataFlags, PeriodFlags {
  readonly state?: OrderState;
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
    .option('--limit <count>', 'at most this many orders, the newest ones', parseWhole);
  addPeriodFlags(command);
  command.addOption(namingOption('user'));
  warnIfIgnored(command, 'without a user', ['--user-by'], (_, operands) => operands.length === 0);
  onCluster(command, async (work, user: string | undefined, flags: ListFlags) => {
    const { client, call } = work;
    const { limit = Infinity, json } = flags;
    const filter = filterOf(flags);
    const isNewest = limit !== Infinity;
    const found =
      user === undefined
        ? ordersOfAll(client, filter, { ...call, newest: isNewest })
        : ordersOf(client, await userIdOf(work, user, flags), filter, call);
    const orders: Order[] = [];
    for await (const order of found) {
      if (user === undefined && orders.length >= limit) break;
      orders.push(order);
    }
    const shown =
      user === undefined && isNewest ? orders.toReversed() : orders.slice(Math.max(0, orders.length - limit));
    if (json === true) printJson({ orders: shown });
    else await printOrders(shown, work);
  });
}

/** Adds `kvorum shop order export`. */
export function addExportOrdersCommand(parent: Command): void {
  const summary = 'Export the orders created in a period to CSV, with totals, payments and refunds';
  const command = dataCommand(parent, 'export', summary, [
    'npx kvorum shop order export january.csv --since 2026-01-01 --until 2026-01-31',
  ]);
  addCsvExport(addPeriodFlags(command), 'orders', async (work, format) => {
    const { client, call } = work;
    const filter = filterOf(command.opts<ListFlags>());
    const orders: Order[] = [];
    for await (const order of ordersOfAll(client, filter, { ...call, newest: false })) orders.push(order);
    if ((await ifAllowed(mayBeArchived(work, filter))) !== false)
      printWarning('archived orders of this period are not exported; see npx kvorum shop order archives');
    return [formatOrders(orders, { ...format, currency: await readCurrency(work) }), orders.length];
  });
}

async function mayBeArchived({ client, call }: CliContext, filter: OrderFilter): Promise<boolean> {
  const { orders } = client.shop;
  const { fromWallMs = 0, untilWallMs = Infinity } = filter;
  // Unlike the list of files, a lookup needs no further permission.
  if ((await orders.lookup(1, call)).archivedIds === undefined) return false;
  const files = await allItems('files', (last?: ArchiveFile) =>
    orders.archives({}, { ...call, after: last?.sequence ?? 0 }),
  );
  const hasUnlisted = files[0]?.sequence !== 1;
  return (
    hasUnlisted ||
    files.some(({ createdWallMs: { first, last } }) => last >= fromWallMs && first < untilWallMs)
  );
}

function filterOf({ state, since: fromWallMs, until }: ListFlags): OrderFilter {
  return withoutUndefined({ state, fromWallMs, untilWallMs: until === undefined ? undefined : until + 1 });
}

async function* ordersOf(
  client: Client,
  userId: number,
  { state, fromWallMs = 0, untilWallMs = Infinity }: OrderFilter,
  call: ReadOptions,
): AsyncGenerator<Order> {
  const orders = eachItem('orders', (last?: Order) =>
    client.shop.orders.page(userId, { ...call, after: last?.orderId ?? 0, carts: state === 'cart' }),
  );
  for await (const order of orders) {
    const isInTime = order.createdWallMs >= fromWallMs && order.createdWallMs < untilWallMs;
    if (isInTime && (state === undefined || order.state === state)) yield order;
  }
}

async function* ordersOfAll(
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
