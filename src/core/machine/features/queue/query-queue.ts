import { withoutUndefined } from '../../../../lib/base/without-undefined.ts';
import type { ReadRecords } from '../../../records/records.ts';
import { page } from '../../framework/page.ts';
import { completeIfShort, type Steps } from '../../framework/steps.ts';
import { queuesWithResults } from '../../store/keys/job-results.ts';
import { messagesOf } from './find-messages.ts';
import { queueBytes, waitsForSpace } from './message-budget.ts';
import { LISTED_CALLS_MAX } from './queue-limits.ts';
import { getQueueMetadata, queuesWithMetadata } from './queue-metadata.ts';
import {
  getBody,
  getCounts,
  getSteps,
  hasStateIndex,
  type MessageRecord,
  queuesFrom,
  toListed,
} from './queue-records.ts';
import type { ListedMessage, QueueQueryResult, QueueQuery, QueueSummary } from './queue-types.ts';
import { findRunInSteps, listHistory } from './run-history.ts';
import { stepsOf } from './workflow/describe-run.ts';
import { queryWorkflow } from './workflow/query-workflow.ts';
import { queuesWithRunResults } from './workflow/run-results.ts';
import { StoredWorkflow } from './workflow/stored-workflow.ts';

type MessagesQuery = Extract<QueueQuery, { kind: 'messages' }>;

export function queryQueue(
  records: ReadRecords,
  query: QueueQuery,
): QueueQueryResult | Steps<QueueQueryResult> {
  if (query.kind === 'steps') return { kind: 'steps', steps: getSteps(records, query) };
  if (query.kind === 'messages') return listMessages(records, query);
  if (query.kind === 'run') return completeIfShort(findRunInSteps(records, query));
  if (query.kind === 'history') return listHistory(records, query);
  if (query.kind !== 'queues') return queryWorkflow(records, query);
  if (query.queue !== undefined)
    return { kind: 'queues', queues: [summarize(records, query.queue)], more: false };
  const queues = summarizeQueues(records, query.after, query.limit + 1, query.prefix);
  return { kind: 'queues', queues: queues.slice(0, query.limit), more: queues.length > query.limit };
}

/** Returns the first `limit` queues whose names are above `after`, and start with `prefix`. */
export function summarizeQueues(
  records: ReadRecords,
  after: string,
  limit: number,
  prefix: string = '',
): readonly QueueSummary[] {
  const from = after < prefix ? prefix : `${after}\0`;
  const names = new Set([
    ...Array.from(queuesFrom(records, from, limit), ([name]) => name),
    ...queuesWithMetadata(records, from, limit),
    ...queuesWithResults(records, from, limit),
    ...queuesWithRunResults(records, from, limit),
  ]);
  return [...names]
    .filter((name) => name.startsWith(prefix))
    .sort()
    .slice(0, limit)
    .map((name) => summarize(records, name));
}

function summarize(records: ReadRecords, queue: string): QueueSummary {
  const {
    isPaused,
    pausedUntil,
    schedule,
    sinceMs,
    times,
    bytesMax,
    failedTtlMs,
    historyTtlMs,
    idTtlMs,
    skippedRuns,
  } = getQueueMetadata(records, queue);
  const [oldest] = messagesOf(records, 'ready', queue);
  const lastWallMs = times?.at(-1) ?? sinceMs;
  return {
    queue,
    counts: getCounts(records, queue),
    bytes: queueBytes(records, queue),
    ...withoutUndefined({ bytesMax, failedTtlMs, historyTtlMs, idTtlMs, isPaused, skippedRuns }),
    ...(waitsForSpace(records, queue) && { waitsForSpace: true }),
    ...(pausedUntil !== undefined && { pausedUntilWallMs: pausedUntil.wallMs }),
    ...(oldest !== undefined && { oldestWallMs: oldest.sentWallMs }),
    ...(schedule !== undefined && { schedule }),
    ...(lastWallMs !== undefined && { lastWallMs }),
  };
}

function* listMessages(records: ReadRecords, query: MessagesQuery): Steps<QueueQueryResult> {
  const { queue, state, after, limit } = query;
  const list = state !== undefined && hasStateIndex(records, queue, state) ? state : 'any';
  const messages = messagesOf(records, list, queue, after);
  const { items, more } = yield* page(
    withSteps(records, queue, filterByState(records, messages, query)),
    limit,
  );
  return { kind: 'messages', messages: items, more };
}

/** Adds the steps of workflows, without their results. */
function* withSteps(
  records: ReadRecords,
  queue: string,
  messages: Iterable<ListedMessage | undefined>,
): Generator<ListedMessage | undefined> {
  for (const message of messages) {
    if (message?.hasSteps !== true) yield message;
    else {
      const address = { queue, id: message.id };
      const run = message.workflowVersion === undefined ? undefined : StoredWorkflow.open(records, address);
      const all =
        run === undefined
          ? getSteps(records, address)
          : stepsOf(run, run.calls(Math.max(0, run.head.activated - LISTED_CALLS_MAX)));
      const stored = all.filter(({ state }) => state !== 'input');
      yield { ...message, steps: stored.map(({ value, dueMs, ...step }) => step) };
    }
  }
}

/** Yields each message in the given state (every message if no state is given), and undefined for each skipped one. */
function* filterByState(
  records: ReadRecords,
  messages: Iterable<MessageRecord>,
  { state, omitBodies = false }: MessagesQuery,
): Generator<ListedMessage | undefined> {
  for (const message of messages) {
    const isWanted = state === undefined || state === message.state;
    yield isWanted ? toListed(message, omitBodies ? new Uint8Array() : getBody(records, message)) : undefined;
  }
}
