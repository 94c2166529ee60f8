import type { Command } from 'commander';
import type { KvEvent } from '../../../../src/client/kv/key-value.ts';
import type { HistoryOptions } from '../../../../src/client/mvcc/history-client.ts';
import type { KvRevision } from '../../../../src/core/machine/store/keys/kv-types.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { type CliContext, dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { addReadFlags, readOptions, type ReadFlags } from '../../../connection/read-flags.ts';
import { context } from '../../../context.ts';
import { parseWhole } from '../../../input/parsers.ts';
import { parseStart } from '../../../input/period.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { badUsage, CommandFailure, notFound } from '../../../output/failure.ts';
import { note, shortenCell, toJsonBytes, toLine } from '../../../output/output.ts';
import { inPages, PagedJson, PagedTable } from '../../../output/paged-listing.ts';
import { eventJson } from '../../../shared/event-json.ts';
import { type Mask, readMask } from '../../../shared/mask-secrets.ts';
import { auditedRevisionSince, type ChangeAuthor, ChangeAuthors } from './change-authors.ts';

const HEADINGS = ['REVISION', 'CHANGE', 'VERSION', 'VALUE'];
/** Maximum number of lines of a value that a terminal shows. */
const VALUE_LINES_MAX = 5;
const KEEP_ADVICE =
  'To keep changes with their times and authors: `npx kvorum history keep --prefix PREFIX --revisions 100`.';
const TIMES_ADVICE = `${KEEP_ADVICE} \`npx kvorum auth observe\` records them for all keys. --before takes a revision.`;

interface LogFlags extends DataFlags, ReadFlags {
  readonly prefix?: string;
  readonly limit?: number;
  readonly before?: number;
  readonly since?: number;
}

/** What follows the last selected change: one that the `flags` exclude, an `untimed` one that `--since` cannot judge, or none. */
type LogEnd = 'flags' | 'untimed' | 'history';

/** Adds `kvorum log`, which prints the changes of a key, or the revisions of a kept prefix. */
export function addLogCommand(parent: Command): void {
  const command = dataCommand(parent, 'log [key]', 'Print the history of a key or a prefix, newest first', [
    'npx kvorum log greeting',
    'npx kvorum log greeting --limit 1 --before 17',
    'npx kvorum log greeting --since 2h',
    'npx kvorum log --prefix config/',
  ])
    .option('--prefix <prefix>', 'list the revisions of a prefix whose history is kept')
    .option('--limit <count>', 'print at most this many changes', parseWhole)
    .option('--before <revision>', 'print only changes before this revision', parseWhole)
    .option('--since <time>', 'print only changes from this time on: 2h or 2026-01-31', parseStart);
  addReadFlags(command);
  onCluster(command, (cli, key: string | undefined, flags: LogFlags) => {
    if (key !== undefined && flags.prefix === undefined) return printKeyLog(cli, key, flags);
    if (key === undefined && flags.prefix !== undefined) return printPrefixLog(cli, flags.prefix, flags);
    throw badUsage('give either a key or --prefix');
  });
}

function historyOptions({ call }: CliContext, flags: LogFlags): HistoryOptions {
  return { ...call, ...readOptions(flags), ...withoutUndefined({ before: flags.before }) };
}

async function printKeyLog(cli: CliContext, key: string, flags: LogFlags): Promise<void> {
  const oldestRevision = await cli.client.past.oldestRevision(key, { ...cli.call, ...readOptions(flags) });
  const mask = await readMask(cli.client, { ...cli.call, ...readOptions(flags) });
  const changeAuthors = new ChangeAuthors(cli, key, oldestRevision);
  const json = new PagedJson('changes');
  const table = new PagedTable();
  let end = 'history' as LogEnd;
  let isEmpty = true;
  const selected = selectChanges(cli, key, flags, (reason) => (end = reason));
  for await (const changes of inPages(selected, ({ value }) => value?.length ?? 0)) {
    isEmpty = false;
    const authors = await changeAuthors.of(changes);
    if (flags.json === true)
      await json.print(changes.map((change, at) => ({ ...eventJson(change, mask), ...authors[at] })));
    else
      await table.print(
        keyHeadings(authors),
        changes.flatMap((change, at) => rowsOf(change, mask, authors[at])),
      );
  }
  if (isEmpty && flags.limit !== 0) throw noChange(key, end, oldestRevision, flags);
  if (flags.json === true) await json.end({ oldestRevision });
  else {
    if (isEmpty) await table.print(HEADINGS, []);
    if (end === 'history' && oldestRevision > 1)
      note(`The history begins at revision ${oldestRevision}; earlier changes are compacted.`);
  }
  if (end === 'untimed') note('Earlier changes have no recorded time. Omit --since to list them.');
}

function keyHeadings(authors: readonly (ChangeAuthor | undefined)[]): readonly string[] {
  if (authors.every((author) => author === undefined)) return HEADINGS;
  return [
    ...HEADINGS,
    'TIME',
    'BY',
    ...(authors.some((author) => author?.message !== undefined) ? ['MESSAGE'] : []),
  ];
}

/** @param onEnd - called if the selection ends before the history does */
async function* selectChanges(
  cli: CliContext,
  key: string,
  flags: LogFlags,
  onEnd: (end: LogEnd) => void,
): AsyncGenerator<KvEvent, void, undefined> {
  const { limit = Infinity, since } = flags;
  let count = 0;
  let audited: Awaited<ReturnType<typeof auditedRevisionSince>> | undefined;
  for await (const change of cli.client.past.history(key, historyOptions(cli, flags))) {
    if (count++ >= limit || (change.author?.wallMs ?? Infinity) < (since ?? 0)) return onEnd('flags');
    if (since !== undefined && change.author === undefined) {
      audited ??= await auditedRevisionSince(cli, key, since);
      if (change.revision < audited.first) return onEnd(audited.isComplete ? 'flags' : 'untimed');
    }
    yield change;
  }
}

/** Explains an empty listing. It claims that there was no change only for what the records cover. */
function noChange(key: string, end: LogEnd, oldestRevision: number, flags: LogFlags): CommandFailure {
  const { since } = flags;
  if (end === 'untimed') {
    const message = 'the cluster has not recorded when changes were made';
    return new CommandFailure('TIMES_UNKNOWN', EXIT.notFoundOrFalse, message, TIMES_ADVICE);
  }
  const absent = `the history has no change to ${JSON.stringify(key)}${beforeText(flags)}`;
  if (end === 'history' && oldestRevision > 1)
    return notFound(
      `${absent}, but it begins at revision ${oldestRevision}: earlier changes are compacted`,
      KEEP_ADVICE,
    );
  if (since === undefined) return notFound(absent);
  return notFound(`${absent} since ${formatTimestamp(since)}`, end === 'history' ? TIMES_ADVICE : '');
}

function beforeText({ before }: LogFlags): string {
  return before === undefined ? '' : ` before revision ${before}`;
}

/** Returns a row for a change, and one for each further line of its value. */
function rowsOf(change: KvEvent, mask: Mask, author?: ChangeAuthor): readonly (readonly string[])[] {
  const { revision, kind, expired, version, entry } = change;
  const [first = '', ...others] = entry === undefined ? [] : valueLines(mask(entry));
  const signature =
    author === undefined ? [] : [formatTimestamp(Date.parse(author.time)), author.user, author.message ?? ''];
  return [
    [String(revision), expired ? 'expire' : kind, String(version), first, ...signature],
    ...others.map((line) => ['', '', '', line]),
  ];
}

/** Splits text into its first lines for a terminal. In a pipe, each change stays on one line. */
function valueLines(value: Uint8Array): readonly string[] {
  const text = toJsonBytes(value);
  const lines = typeof text === 'string' && context().stdout.isTTY ? text.trimEnd().split(/\r?\n/) : [];
  if (lines.length < 2) return [shortenCell(toLine(value))];
  const shown = lines.slice(0, VALUE_LINES_MAX).map((line) => shortenCell(line));
  const omitted = lines.length - shown.length;
  return omitted === 0 ? shown : [...shown, `(${plural(omitted, 'more line')})`];
}

async function printPrefixLog(cli: CliContext, prefix: string, flags: LogFlags): Promise<void> {
  const { limit = Infinity, since = 0 } = flags;
  const floor = await cli.client.past.keptFloor(prefix, { ...cli.call, ...readOptions(flags) });
  const json = new PagedJson('revisions');
  const table = new PagedTable();
  let count = 0;
  let isWhole = true as boolean;
  async function* selectRevisions(): AsyncGenerator<KvRevision, void, undefined> {
    for await (const each of cli.client.past.revisions(prefix, historyOptions(cli, flags))) {
      isWhole = count < limit && each.wallMs >= since;
      if (!isWhole) return;
      count++;
      yield each;
    }
  }
  for await (const page of inPages(selectRevisions(), keyBytesOf)) {
    if (flags.json === true)
      await json.print(
        page.map(({ wallMs, ...rest }) => ({ ...rest, time: new Date(wallMs).toISOString() })),
      );
    else await printRevisions(table, page, prefix);
  }
  if (flags.json === true) return json.end({ floor });
  if (isWhole) note(`The kept history begins after revision ${floor}, which can still be read and restored.`);
  else if (count === 0 && limit > 0)
    note(`No key with this prefix has changed${beforeText(flags)} since ${formatTimestamp(since)}.`);
}

function keyBytesOf({ changes }: KvRevision): number {
  return changes.reduce((sum, { key }) => sum + key.length, 0);
}

function printRevisions(table: PagedTable, revisions: readonly KvRevision[], prefix: string): Promise<void> {
  const hasMessages = revisions.some(({ message }) => message !== undefined);
  const rows = revisions.map((each) => [
    String(each.revision),
    formatTimestamp(each.wallMs),
    each.user,
    ...(hasMessages ? [each.message ?? ''] : []),
    summarizeChanges(each, prefix),
  ]);
  return table.print(['REVISION', 'TIME', 'BY', ...(hasMessages ? ['MESSAGE'] : []), 'CHANGES'], rows);
}

function summarizeChanges({ changes, count }: KvRevision, prefix: string): string {
  const named = changes.map(({ kind, key }) => `${kind} ${key.slice(prefix.length) || key}`);
  const whole = [...named, ...(count > named.length ? [`and ${count - named.length} more`] : [])].join(', ');
  const shown = shortenCell(whole);
  return shown === whole ? whole : `${plural(count, 'key')}: ${shown}`;
}
