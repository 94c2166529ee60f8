import type { Command } from 'commander';
import type { ArchiveFile, ArchivePage } from '../../../../src/core/machine/features/shop/shop-types.ts';
import { formatTimestamp } from '../../../../src/lib/text/format-timestamp.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { wholeParser } from '../../../input/parsers.ts';
import { note, printJson, printTable } from '../../../output/output.ts';

interface Flags extends DataFlags {
  readonly order?: number;
  readonly user?: number;
}

const HEADINGS = ['ARCHIVED', 'ORDERS', 'IDS', 'CREATED', 'HOST', 'FILE'];
const parseId = wholeParser(1, Number.MAX_SAFE_INTEGER);

/** Adds `kvorum shop order archives`. */
export function addListArchivesCommand(parent: Command): void {
  const command = dataCommand(parent, 'archives', 'List the files that hold archived orders', [
    'npx kvorum shop order archives',
    'npx kvorum shop order archives --order 31 --json',
  ])
    .option('--order <id>', 'only files that may hold this order', parseId)
    .option('--user <id>', 'only files that may hold orders of this user', parseId);
  onCluster(command, async ({ client, call }, { order, user, json }: Flags) => {
    const filter = {
      ...(order !== undefined && { orderId: order }),
      ...(user !== undefined && { userId: user }),
    };
    const files: ArchiveFile[] = [];
    let page: ArchivePage;
    do {
      page = await client.shop.orders.archives(filter, { ...call, after: files.at(-1)?.sequence ?? 0 });
      files.push(...page.files);
    } while (page.more);
    const { totals } = page;
    if (json === true) return printJson({ files, totals });
    if (files.length > 0) printTable(HEADINGS, files.map(rowOf));
    const unlisted = totals.unlisted === 0 ? '' : `; the oldest ${totals.unlisted} are no longer listed`;
    note(`the archive has ${plural(totals.orders, 'order')} in ${plural(totals.files, 'file')}${unlisted}`);
  });
}

function rowOf({
  archivedWallMs,
  count,
  orderIds,
  createdWallMs,
  host,
  path,
}: ArchiveFile): readonly string[] {
  const days = [createdWallMs.first, createdWallMs.last].map((wallMs) =>
    formatTimestamp(wallMs).slice(0, 10),
  );
  const ids = `${orderIds.first} to ${orderIds.last}`;
  return [formatTimestamp(archivedWallMs), String(count), ids, days.join(' to '), host, path];
}
