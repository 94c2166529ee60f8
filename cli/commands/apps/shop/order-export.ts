import type { Command } from 'commander';
import {
  formatMovements,
  formatOrders,
  movementsOf,
  type OrderFormat,
} from '../../../../src/apps/shop/csv/format-orders.ts';
import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import { allItems } from '../../../../src/client/paged-items.ts';
import type {
  ArchiveFile,
  Order,
  OrderFilter,
} from '../../../../src/core/machine/features/shop/shop-types.ts';
import { type CliContext, dataCommand } from '../../../connection/data-command.ts';
import {
  addZonedPeriodFlags,
  isWithin,
  type PeriodFlags,
  readZonedPeriod,
  type ZonedPeriodFlags,
} from '../../../input/period.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { CommandFailure } from '../../../output/failure.ts';
import { note } from '../../../output/output.ts';
import { addCsvExport, type CsvExport } from './csv-export.ts';
import { filterOf, ordersOfAll } from './order-list.ts';
import { readCurrency } from './shop-catalog.ts';

interface ExportFlags extends ZonedPeriodFlags {
  readonly movements?: boolean;
  readonly withoutArchived?: boolean;
}

/** Adds `kvorum shop order export`. */
export function addExportOrdersCommand(parent: Command): void {
  const summary = 'Export the orders, or the payments and refunds, of a period to CSV';
  const command = dataCommand(parent, 'export', summary, [
    'npx kvorum shop order export january.csv --since 2026-01-01 --until 2026-01-31',
    'npx kvorum shop order export february.csv --movements --since 2026-02-01 --until 2026-02-28 --time-zone Europe/Berlin',
  ]);
  let period: PeriodFlags = {};
  addZonedPeriodFlags(command)
    .option(
      '--movements',
      'write one row for each state of a payment or refund that was recorded in the period',
    )
    .option('--without-archived', 'export even if archived orders may belong to the period')
    .hook('preAction', () => {
      period = readZonedPeriod(command.opts<ExportFlags>());
    });
  addCsvExport(command, async (cli, given) => {
    const { movements, withoutArchived, timeZone } = command.opts<ExportFlags>();
    const format = { ...given, timeZone };
    const exported = await (movements === true ? exportMovements : exportOrders)(cli, period, format);
    // Checked last, since an order may be archived during the export.
    if (withoutArchived !== true) await requireUnarchived(cli, period, { movements });
    note(`times are in ${timeZone?.name ?? 'UTC'}`);
    return exported;
  });
}

/** Exports the orders that were created in a period, oldest first. */
async function exportOrders(cli: CliContext, period: PeriodFlags, format: OrderFormat): Promise<CsvExport> {
  const orders = await readRows(cli, filterOf(period), (order) => [order]);
  const sorted = orders.toSorted(
    (one, other) => one.createdWallMs - other.createdWallMs || one.orderId - other.orderId,
  );
  const currency = await readCurrency(cli);
  return { text: formatOrders(sorted, { ...format, currency }), records: 'orders', count: sorted.length };
}

/** Exports the states of payments and refunds that were recorded in a period, oldest first. */
async function exportMovements(
  cli: CliContext,
  period: PeriodFlags,
  format: OrderFormat,
): Promise<CsvExport> {
  // Read all orders: an order of any age can have a refund in the period, and a cart can be paid before it becomes an
  // order.
  const movements = await readRows(cli, {}, (order) =>
    movementsOf(order).filter(({ recordedWallMs }) => isWithin(period, recordedWallMs)),
  );
  const sorted = movements.toSorted(
    (one, other) => one.recordedWallMs - other.recordedWallMs || one.orderId - other.orderId,
  );
  const currency = await readCurrency(cli);
  return {
    text: formatMovements(sorted, { ...format, currency }),
    records: 'movements',
    count: sorted.length,
  };
}

/** Returns the rows of the orders that match a filter, and of the matching carts that have payments or refunds. */
async function readRows<Row>(
  { client, call }: CliContext,
  filter: OrderFilter,
  rowsOf: (order: Order) => readonly Row[],
): Promise<readonly Row[]> {
  const rows = new Map<number, readonly Row[]>();
  // Carts come first, so that one which becomes an order meanwhile is replaced, and not missed.
  for (const each of [{ ...filter, state: 'cart' } as const, filter])
    for await (const order of ordersOfAll(client, each, { ...call, newest: false })) {
      const found =
        order.state === 'cart' && (order.payments ?? order.refunds) === undefined ? [] : rowsOf(order);
      if (found.length > 0) rows.set(order.orderId, found);
      else rows.delete(order.orderId);
    }
  return [...rows.values()].flat();
}

async function requireUnarchived(
  cli: CliContext,
  { since = 0, until = Infinity }: PeriodFlags,
  { movements = false }: { readonly movements: boolean | undefined },
): Promise<void> {
  // A cart may have had a payment before the order's creation.
  const mayHoldRows = ({
    createdWallMs,
    archivedWallMs,
    movedWallMs = archivedWallMs,
  }: ArchiveFile): boolean =>
    movements
      ? movedWallMs >= Math.max(since, 1)
      : createdWallMs.last >= since && createdWallMs.first <= until;
  if (!(await mayBeArchived(cli, mayHoldRows))) return;
  throw new CommandFailure(
    'INCOMPLETE',
    EXIT.conflict,
    'archived orders may belong to this period, and would be missing',
    'See `npx kvorum shop order archives`, which needs read permission for shop:archives. To export the rest, add --without-archived.',
  );
}

/** Whether an archive file may hold rows of the export. True if the caller may not list the files. */
async function mayBeArchived(
  { client, call }: CliContext,
  mayHoldRows: (file: ArchiveFile) => boolean,
): Promise<boolean> {
  const { orders } = client.shop;
  // Use a lookup to find out whether any order is archived. Unlike listing the archives, it needs no further
  // permission.
  if ((await orders.lookup(1, call)).archivedIds === undefined) return false;
  const files = await ifAllowed(
    allItems('files', (last?: ArchiveFile) => orders.archives({}, { ...call, after: last?.sequence ?? 0 })),
  );
  // The cluster lists only the newest archive files. If the first file is not listed, an unlisted file may hold rows.
  return files?.[0]?.sequence !== 1 || files.some(mayHoldRows);
}
