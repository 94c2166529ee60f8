import type { Command } from 'commander';
import { binaryText } from '../../../../src/client/bytes.ts';
import { awaitedSignal, describeSteps } from '../../../../src/client/jobs/describe-steps.ts';
import { runTimes } from '../../../../src/client/jobs/run-times.ts';
import type {
  ListedMessage,
  MessageState,
  QueueSummary,
} from '../../../../src/core/machine/features/queue/queue-types.ts';
import { durationText } from '../../../../src/lib/text/duration.ts';
import { sizeText } from '../../../../src/lib/text/size.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../../connection/data-command.ts';
import { context } from '../../../context.ts';
import { addLimitFlag, parseWhole } from '../../../input/parsers.ts';
import { notFound } from '../../../output/failure.ts';
import { print, printJson, printTable, shorten, toJsonBytes, toLine } from '../../../output/output.ts';
import { storedCell } from '../../../output/stored-cell.ts';
import { nextRunMs } from './schedule-times.ts';

/** Maximum number of characters of a message body that `queue list` shows in a terminal. */
const TEXT_LENGTH_MAX = 120;

interface ListFlags extends DataFlags {
  readonly failed?: boolean;
  readonly limit?: number;
}

/** Maps each column heading to a function that returns an item's cell. */
type Columns<Item> = Readonly<Record<string, (item: Item) => string | undefined>>;

/** Adds `kvorum queue list`. */
export function addQueueListCommand(parent: Command): void {
  const command = dataCommand(parent, 'list [queue]', 'List all queues, or the messages of one', [
    'npx kvorum queue list',
    'npx kvorum queue list mails --failed',
  ])
    .alias('ls')
    .option('--failed', 'only dead letters: messages that used up their attempts');
  addLimitFlag(command);
  onCluster(command, (work, name: string | undefined, flags: ListFlags) =>
    name === undefined ? listQueues(work, flags) : listMessages(work, name, flags),
  );
}

async function listQueues({ client, call }: CliContext, { json, limit }: ListFlags): Promise<void> {
  const queues = (await client.queues(call)).slice(0, limit);
  if (json === true) printJson({ queues: queues.map(queueJson) });
  else printQueues(queues, { isLong: context().stdout.isTTY });
}

/** @param isLong - whether to add the SIZE and WAITS SINCE columns after the stable columns that scripts rely on */
function printQueues(queues: readonly QueueSummary[], { isLong }: { readonly isLong: boolean }): void {
  printColumns(
    queues,
    {
      QUEUE: ({ queue }) => queue,
      READY: count('ready'),
      RECEIVED: count('received'),
      DELAYED: count('delayed'),
      BEHIND: count('behind'),
      FAILED: count('failed'),
    },
    {
      'WAITS SINCE': ({ oldestWallMs }) => (isLong ? formatOptionalTime(oldestWallMs) : undefined),
      SIZE: ({ bytes }) => (isLong && bytes !== undefined ? sizeText(bytes) : undefined),
      BUDGET: ({ bytesMax }) => (bytesMax === undefined ? undefined : sizeText(bytesMax)),
      'KEEP FAILED': ({ failedTtlMs }) => (failedTtlMs === undefined ? undefined : durationText(failedTtlMs)),
      PAUSED: ({ isPaused }) => (isPaused === true ? 'yes' : undefined),
      'PAUSED UNTIL': ({ pausedUntilWallMs }) => formatOptionalTime(pausedUntilWallMs),
      'NEXT RUN': ({ schedule }) => schedule && formatOptionalTime(nextRunMs(schedule)),
      SCHEDULE: ({ schedule }) => schedule,
      'MISSED RUN': (summary) => formatOptionalTime(missedMs(summary)),
    },
  );
}

/** Creates the column that counts the messages in a state. */
function count(state: MessageState): (summary: QueueSummary) => string {
  return ({ counts }) => String(counts[state]);
}

function queueJson(summary: QueueSummary): object {
  const { queue, counts, isPaused = false, oldestWallMs, schedule, lastWallMs } = summary;
  return {
    queue,
    counts,
    bytes: summary.bytes,
    bytesMax: summary.bytesMax,
    failedTtlMs: summary.failedTtlMs,
    isPaused,
    pausedUntil: dateOf(summary.pausedUntilWallMs),
    oldestAt: dateOf(oldestWallMs),
    schedule,
    lastRunAt: dateOf(lastWallMs),
    nextRunAt: schedule && dateOf(nextRunMs(schedule)),
    missedRunAt: dateOf(missedMs(summary)),
  };
}

/** Returns the time of the first scheduled run that no worker has started, in ms since the Unix epoch. */
function missedMs(summary: QueueSummary): number | undefined {
  return runTimes(summary, Date.now())?.missedMs;
}

function dateOf(timeMs: number | undefined): Date | undefined {
  return timeMs === undefined ? undefined : new Date(timeMs);
}

function formatOptionalTime(timeMs: number | undefined): string | undefined {
  return timeMs === undefined ? undefined : formatTimestamp(timeMs);
}

async function listMessages(
  { client, call }: CliContext,
  name: string,
  { json, failed, limit = Infinity }: ListFlags,
): Promise<void> {
  const listed: ListedMessage[] = [];
  const chosen = failed === true ? ({ state: 'failed' } as const) : {};
  let count = 0;
  for await (const message of client.queue(name).list({ ...call, ...chosen })) {
    if (++count > limit) break;
    if (json !== true) listed.push(message);
    else {
      const { id, state, attempts, body, host, progress, reason } = message;
      printJson({
        id,
        state,
        attempts,
        body: toJsonBytes(body),
        host,
        progress,
        reason,
        steps: stepsJson(message),
      });
    }
  }
  if (json === true) return;
  printColumns(
    listed,
    {
      ID: ({ id }) => String(id),
      STATE: ({ state }) => state,
      ATTEMPTS: ({ attempts }) => String(attempts),
      MESSAGE: ({ body }) => textOf(body),
    },
    {
      HOST: ({ host }) => host,
      PROGRESS: ({ progress }) => progress,
      'LAST STEP': ({ steps }) => describeSteps(steps).at(-1),
      'WAITS FOR': ({ steps }) => awaitedSignal(steps)?.name,
      REASON: ({ reason }) => reason && storedCell(reason),
    },
  );
}

/** Formats a message body for the list. It is truncated only in a terminal; `kvorum queue show` prints it in full. */
function textOf(body: Uint8Array): string {
  return context().stdout.isTTY ? shorten(toLine(body), TEXT_LENGTH_MAX) : toLine(body);
}

/** Adds `kvorum queue show`. */
export function addQueueShowCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'show <queue>',
    'Show a queue, or one of its messages without receiving it',
    ['npx kvorum queue show mails', 'npx kvorum queue show mails 17'],
  ).argument('[id]', 'id of the message', parseWhole);
  onCluster(command, (work, name: string, id: number | undefined, flags: DataFlags) =>
    id === undefined ? showQueue(work, name, flags) : showMessage(work, name, id, flags),
  );
}

async function showQueue({ client, call }: CliContext, queue: string, { json }: DataFlags): Promise<void> {
  const summary = await client.queue(queue).summary(call);
  if (json === true) printJson(queueJson(summary));
  else printQueues([summary], { isLong: true });
}

async function showMessage(
  { client, call }: CliContext,
  queue: string,
  id: number,
  { json }: DataFlags,
): Promise<void> {
  const message = await client.queue(queue).get(id, call);
  if (message === undefined) throw noMessage(queue, id);
  const { state, attempts, body, sentWallMs, dueWallMs, lost, host, progress, reason } = message;
  const group = textOfName(message.group);
  const unique = textOfName(message.unique);
  const sentAt = new Date(sentWallMs);
  const { priority } = message;
  const key = textOfName(message.limitKey);
  const about = { unique, priority, key, dueAt: dateOf(dueWallMs), lost, host, progress, reason };
  if (json === true)
    return printJson({
      id,
      state,
      attempts,
      group,
      sentAt,
      body: toJsonBytes(body),
      ...about,
      steps: stepsJson(message),
    });
  const rows = Object.entries({
    id,
    state,
    attempts,
    group: group ?? '-',
    sent: formatTimestamp(sentAt),
    due: formatOptionalTime(dueWallMs),
    unique,
    priority,
    key,
    'lost workers': lost,
    host,
    progress,
    reason: reason && storedCell(reason),
    message: toLine(body),
  });
  printTable(
    ['FIELD', 'VALUE'],
    rows.flatMap(([name, value]) => (value === undefined ? [] : [[name, String(value)]])),
  );
  if (message.steps === undefined) return;
  print('');
  printColumns(
    message.steps,
    { STEP: ({ name }) => name, STATE: ({ state }) => state, SINCE: ({ wallMs }) => formatTimestamp(wallMs) },
    { UNTIL: ({ untilWallMs }) => formatOptionalTime(untilWallMs) },
  );
}

function stepsJson({ steps }: ListedMessage): readonly object[] | undefined {
  return steps?.map(({ name, state, wallMs, untilWallMs }) => ({
    name,
    state,
    at: dateOf(wallMs),
    until: dateOf(untilWallMs),
  }));
}

function textOfName(name: string | undefined): string | undefined {
  return name === undefined ? undefined : binaryText(name);
}

export function noMessage(queue: string, id: number): Error {
  return notFound(`the queue ${JSON.stringify(queue)} has no message ${id}`);
}

/**
 * Prints a table with a row for each item.
 *
 * @param always - columns that are always printed, at a stable position for scripts
 * @param ifAny - further columns, printed only if at least one item has a value
 */
function printColumns<Item>(items: readonly Item[], always: Columns<Item>, ifAny: Columns<Item>): void {
  const used = Object.entries(ifAny).filter(([, cell]) => items.some((item) => cell(item) !== undefined));
  const columns = [...Object.entries(always), ...used];
  printTable(
    columns.map(([heading]) => heading),
    items.map((item) => columns.map(([, cell]) => cell(item) ?? '-')),
  );
}
