import { type Command, Option } from 'commander';
import { QUEUES } from '../../../../src/core/machine/features/queue/queue-requests.ts';
import { LOCKS } from '../../../../src/core/machine/store/lock/lock-requests.ts';
import { ChangeBursts } from '../../../../src/lib/text/change-bursts.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import type { AuditFilter } from '../../../../src/node/audit/audit-filter.ts';
import type { AuditedKey, AuditEntry } from '../../../../src/node/audit/audit-line.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../../connection/data-command.ts';
import { parseWhole } from '../../../input/parsers.ts';
import { parseEnd, parseStart } from '../../../input/period.ts';
import { note, printJson, printTable, shortenCell, toWord } from '../../../output/output.ts';
import { burstsJson, printBursts } from '../../../output/print-bursts.ts';
import { readRevision } from '../../../shared/read-revision.ts';
import { readAuditEntries, readFirstAuditEntry } from './read-audit-entries.ts';

interface AuditFlags extends DataFlags {
  readonly since?: number;
  readonly until?: number;
  readonly user?: string;
  readonly address?: string;
  readonly machine?: string;
  readonly prefix?: string;
  readonly limit?: number;
  readonly summary?: boolean;
}

/** Number of changes that the table shows unless `--limit` is given. */
const DEFAULT_TABLE_LIMIT = 1_000;
const BURST_HEADINGS = ['USER', 'CHANGE'];

/** Adds `kvorum audit`, which queries the audit log: who changed what. */
export function addAuditCommand(parent: Command): void {
  const command = dataCommand(parent, 'audit [key]', 'Show the audit log: who changed what and when', [
    'npx kvorum audit --since 2h',
    'npx kvorum audit --since 2h --summary',
    'npx kvorum audit orders/7',
    'npx kvorum audit --user ann --prefix orders/',
    'npx kvorum audit --since 2026-01-01 --until 2026-01-31 --json > january.jsonl',
  ])
    .option('--since <time>', 'from this time on: 2h, 2026-01-31 or 2026-01-31T12:00Z', parseStart)
    .option('--until <time>', 'up to this time, or to the end of this day', parseEnd)
    .option('--user <name>', 'only changes by this user')
    .option('--address <address>', 'only changes from this address')
    .option('--machine <name>', 'only changes to this state machine, such as kv, shop or kvorum-collection')
    .option('--prefix <prefix>', 'only changes of keys with this prefix')
    .option('--limit <count>', `print only the newest changes (a table: ${DEFAULT_TABLE_LIMIT})`, parseWhole)
    .addOption(
      new Option(
        '--summary',
        'list the largest bursts of similar changes, with their times and revisions',
      ).conflicts('limit'),
    );
  onCluster(command, async (cli, key: string | undefined, flags: AuditFlags) => {
    const changes = readAuditEntries(cli, filterOf(key, flags), note);
    if (flags.summary === true) return summarize(cli, changes, flags);
    const { json = false, limit = json ? Infinity : DEFAULT_TABLE_LIMIT } = flags;
    if (json && limit === Infinity) {
      let isEmpty = true;
      for await (const change of changes) {
        printJson(change);
        isEmpty = false;
      }
      return isEmpty ? noteCoverage(cli, flags, { isEmpty }) : undefined;
    }
    const { newest, total } = await lastOf(changes, limit);
    if (json && total > 0) return newest.forEach(printJson);
    if (newest.length > 0)
      printTable(['TIME', 'REVISION', 'USER', 'ADDRESS', 'CHANGE'], newest.flatMap(rowsOf));
    if (newest.length < total) note(`${total - newest.length} earlier changes: add --limit ${total}`);
    else await noteCoverage(cli, flags, { isEmpty: total === 0 });
  });
}

async function summarize(
  cli: CliContext,
  entries: AsyncIterable<AuditEntry>,
  flags: AuditFlags,
): Promise<void> {
  const bursts = new ChangeBursts();
  for await (const { time, user, command, changes, more = 0, revision } of entries) {
    // A key counts by its first segment, which for a document is its collection.
    const texts = byName(changes).map((change) =>
      describeChange({ ...change, key: `${/^[^/]*\//.exec(change.key)?.[0] ?? ''}*` }),
    );
    for (const [at, text] of (texts.length === 0 ? [command] : texts).entries())
      bursts.add([user, text], revision, Date.parse(time), at === texts.length - 1 ? 1 + more : 1);
  }
  if (flags.json === true && bursts.count > 0) return burstsJson(bursts, BURST_HEADINGS).forEach(printJson);
  if (bursts.count > 0) printBursts(bursts, BURST_HEADINGS);
  await noteCoverage(cli, flags, { isEmpty: bursts.count === 0 });
}

function filterOf(
  key: string | undefined,
  { since, until, user, address, machine, prefix }: AuditFlags,
): AuditFilter {
  const given = { sinceMs: since, untilMs: until, user, address, machine, key, prefix };
  return Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
}

async function lastOf<T>(
  items: AsyncIterable<T>,
  limit: number,
): Promise<{ readonly newest: readonly T[]; readonly total: number }> {
  let newest: T[] = [];
  let total = 0;
  for await (const item of items) {
    total++;
    newest.push(item);
    if (newest.length >= 2 * limit + DEFAULT_TABLE_LIMIT) newest = newest.slice(newest.length - limit);
  }
  return { newest: limit === 0 ? [] : newest.slice(-limit), total };
}

/** Returns one table row for each key that a command changed. */
function rowsOf({
  time,
  user,
  actor,
  address,
  command,
  changes,
  more,
  revision,
}: AuditEntry): readonly (readonly string[])[] {
  const named = byName(changes);
  const texts = named.length === 0 ? [command] : named.map(describeChange);
  if (more !== undefined) texts.push(`and ${more} more`);
  const who = actor === undefined ? user : `${actor} by ${user}`;
  return texts.map((text, n) =>
    n === 0
      ? [formatTimestamp(Date.parse(time)), String(revision), who, address, text]
      : ['', '', '', '', text],
  );
}

/** Removes the letter before the name of a lock or queue, and omits the events that only notify a waiting client. */
function byName(changes: readonly AuditedKey[]): readonly AuditedKey[] {
  return changes.flatMap((change) => {
    const { machine, key } = change;
    if (machine !== LOCKS && machine !== QUEUES) return change;
    return key.startsWith(machine === LOCKS ? 'l' : 'w') ? [] : { ...change, key: key.slice(1) };
  });
}

function describeChange({ machine, kind, key }: AuditedKey): string {
  return `${machine} ${kind} ${shortenCell(toWord(Buffer.from(key)))}`;
}

/** Says where the records begin, if the query reaches further back. Replaced nodes and a restore take their records along. */
async function noteCoverage(
  cli: CliContext,
  { since = -Infinity, until = Infinity }: AuditFlags,
  { isEmpty }: { readonly isEmpty: boolean },
): Promise<void> {
  if (isEmpty && (await cli.client.auth.mode(cli.call)) === 'off')
    return note('The audit log records changes only in auth mode observe or on: `npx kvorum auth observe`.');
  const oldest = await readFirstAuditEntry(cli, {}, () => undefined);
  if (oldest === undefined) {
    const revision = await readRevision(cli.client, cli.call);
    return note(
      `These nodes have no audit records yet, so all changes up to revision ${revision} are unknown.`,
    );
  }
  const beginMs = Date.parse(oldest.time);
  if (beginMs <= since) return isEmpty ? note('There is no such change.') : undefined;
  const begin = `The audit log begins at ${formatTimestamp(beginMs)}, at revision ${oldest.revision}`;
  note(
    `${begin}${isEmpty && until >= beginMs ? ', and has no such change since then' : ''}. Earlier changes are unknown.`,
  );
}
