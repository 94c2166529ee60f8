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
import { note, printJson, printTable, shortenCell, toJsonBytes, toLine } from '../../../output/output.ts';
import { eventJson } from '../../../shared/event-json.ts';
import { auditedRevisionSince, type ChangeAuthor, readAuthors } from './change-authors.ts';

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

/** The selected changes of a key, and what follows the last one. */
interface KeyLog {
  readonly changes: readonly KvEvent[];
  /** `flags`: a change that the flags exclude; `untimed`: one that `--since` cannot judge; `history`: no change. */
  readonly end: 'flags' | 'untimed' | 'history';
}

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
  const log = await readKeyLog(cli, key, flags);
  const { changes, end } = log;
  const oldestRevision = await cli.client.past.oldestRevision(key, { ...cli.call, ...readOptions(flags) });
  if (changes.length === 0 && flags.limit !== 0) throw noChange(key, log, oldestRevision, flags);
  const authors = await readAuthors(cli, key, changes);
  if (flags.json === true) {
    const listed = changes.map((change) => ({ ...eventJson(change), ...authors.get(change.revision) }));
    printJson({ changes: listed, oldestRevision });
  } else {
    const rows = changes.flatMap((change) => rowsOf(change, authors.get(change.revision)));
    printTable(authors.size === 0 ? HEADINGS : [...HEADINGS, 'TIME', 'BY'], rows);
    if (end === 'history' && oldestRevision > 1)
      note(`The history begins at revision ${oldestRevision}; earlier changes are compacted.`);
  }
  if (end === 'untimed') note('Earlier changes have no recorded time. Omit --since to list them.');
}

async function readKeyLog(cli: CliContext, key: string, flags: LogFlags): Promise<KeyLog> {
  const { limit = Infinity, since } = flags;
  const changes: KvEvent[] = [];
  let audited: Awaited<ReturnType<typeof auditedRevisionSince>> | undefined;
  for await (const change of cli.client.past.history(key, historyOptions(cli, flags))) {
    if (changes.length >= limit || (change.author?.wallMs ?? Infinity) < (since ?? 0))
      return { changes, end: 'flags' };
    if (since !== undefined && change.author === undefined) {
      audited ??= await auditedRevisionSince(cli, key, since);
      if (change.revision < audited.first) return { changes, end: audited.isComplete ? 'flags' : 'untimed' };
    }
    changes.push(change);
  }
  return { changes, end: 'history' };
}

/** Explains an empty listing. It claims that there was no change only for what the records cover. */
function noChange(key: string, { end }: KeyLog, oldestRevision: number, flags: LogFlags): CommandFailure {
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
function rowsOf(change: KvEvent, author: ChangeAuthor | undefined): readonly (readonly string[])[] {
  const { revision, kind, expired, version, value } = change;
  const [first = '', ...others] = value === undefined ? [] : valueLines(value);
  const signature = author === undefined ? [] : [formatTimestamp(Date.parse(author.time)), author.user];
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
  const revisions: KvRevision[] = [];
  let isWhole = true;
  for await (const each of cli.client.past.revisions(prefix, historyOptions(cli, flags))) {
    isWhole = revisions.length < limit && each.wallMs >= since;
    if (!isWhole) break;
    revisions.push(each);
  }
  const floor = await cli.client.past.keptFloor(prefix, { ...cli.call, ...readOptions(flags) });
  if (flags.json === true) {
    const listed = revisions.map(({ wallMs, ...rest }) => ({
      ...rest,
      time: new Date(wallMs).toISOString(),
    }));
    return printJson({ revisions: listed, floor });
  }
  const rows = revisions.map((each) => revisionRow(each, prefix));
  if (rows.length > 0) printTable(['REVISION', 'TIME', 'BY', 'CHANGES'], rows);
  if (isWhole) note(`The kept history begins after revision ${floor}, which can still be read and restored.`);
  else if (rows.length === 0 && limit > 0)
    note(`No key with this prefix has changed${beforeText(flags)} since ${formatTimestamp(since)}.`);
}

function revisionRow(
  { revision, wallMs, user, changes, count }: KvRevision,
  prefix: string,
): readonly string[] {
  const named = changes.map(({ kind, key }) => `${kind} ${key.slice(prefix.length) || key}`);
  const whole = [...named, ...(count > named.length ? [`and ${count - named.length} more`] : [])].join(', ');
  const shown = shortenCell(whole);
  const summary = shown === whole ? whole : `${plural(count, 'key')}: ${shown}`;
  return [String(revision), formatTimestamp(wallMs), user, summary];
}
