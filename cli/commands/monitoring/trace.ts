import type { Command } from 'commander';
import type { Client } from '../../../src/client/client.ts';
import { formatTimestamp } from '../../../src/lib/text/timestamp.ts';
import type { HandledRequest, RequestSummary } from '../../../src/service/handled-request.ts';
import {
  findRequest,
  type RequestSearchResult,
  lastRequests,
  type UnresponsiveInstance,
} from '../../../src/service/requests/find-requests.ts';
import { barOf, requestTree, type TreeRow } from '../../../src/service/requests/request-tree.ts';
import { dataCommand, type DataFlags, onCluster } from '../../connection/data-command.ts';
import { context } from '../../context.ts';
import { parseWhole } from '../../input/parsers.ts';
import { addPeriodFlags, isWithin, type PeriodFlags } from '../../input/period.ts';
import { refuseIfUnused } from '../../input/unused-input.ts';
import { notFound } from '../../output/failure.ts';
import { formatTable, note, print, printJson } from '../../output/output.ts';
import { printSentences } from '../../output/print-sentences.ts';
import { printable } from '../../output/printable.ts';
import { withAsciiFallback } from '../../output/signs.ts';
import { cutToWidth, widthOf } from '../../output/text-width.ts';
import { trustOf } from '../../shared/trust-of.ts';

interface TraceFlags extends DataFlags, PeriodFlags {
  readonly limit: number;
}

/** Minimum width of the request name column. */
const NAME_MIN = 10;
const NAME_MAX = 60;
/** Minimum width of the timeline bars, which are drawn only if the terminal is wide enough. */
const BAR_MIN = 10;
const BAR_MAX = 60;
/** Maximum number of requests that a gateway retains. */
const RETAINED_MAX = 1_000;
const NEXT = 'Show one of them with `npx kvorum trace ID`.';

/** Adds `kvorum trace`, which shows what gateways and services did for a request. */
export function addTraceCommand(parent: Command): void {
  const command = dataCommand(parent, 'trace [id]', 'Show traces of failed and slow requests', [
    'npx kvorum trace',
    'npx kvorum trace 0b0e7c9c-5d6c-4b7e-9a43-3f0a3a1ff0a1',
  ]).option('--limit <count>', 'list at most this many requests', parseWhole, 20);
  addPeriodFlags(command);
  refuseIfUnused(
    command,
    'with an id',
    ['--limit', '--since', '--until'],
    (_, operands) => operands.length > 0,
  );
  onCluster(command, async ({ client }, id: string | undefined, flags: TraceFlags) => {
    if (id === undefined) {
      const found = await requestsOf(client, flags);
      showList(found, flags);
      if (found.requests.length === 0 && flags.json !== true)
        note(
          `No ${found.silent.length > 0 ? 'other ' : ''}gateway or service has recorded a failed or slow request.`,
        );
    } else showOne(id, await findRequest(client, id, trustOf(flags)), flags);
  });
}

/**
 * Queries the gateways and services for the latest requests. With `--since` or `--until`, fetches all retained requests before
 * filtering, since the latest ones may be outside that period.
 */
async function requestsOf(client: Client, flags: TraceFlags): Promise<RequestSearchResult<RequestSummary>> {
  const { limit, since, until } = flags;
  const isPeriod = (since ?? until) !== undefined;
  const found = await lastRequests(client, isPeriod ? RETAINED_MAX : limit, {
    secureContext: trustOf(flags),
    withServices: true,
  });
  return {
    ...found,
    requests: found.requests.filter(({ startMs }) => isWithin(flags, startMs)).slice(0, limit),
  };
}

function showList(result: RequestSearchResult<RequestSummary>, { json = false }: TraceFlags): void {
  if (json) return printJson(result);
  reportUnresponsive(result.silent);
  if (result.requests.length === 0) return;
  const rows = result.requests.map(({ startMs, id, status, tookMs, method, path, to = '', error = '' }) => [
    formatTimestamp(startMs),
    id,
    String(status),
    inMs(tookMs),
    `${method} ${cutToWidth(path, 40)}${to === '' ? '' : ` to ${to}`}${error === '' ? '' : `: ${error}`}`,
  ]);
  printSentences(['TIME', 'ID', 'STATUS', 'TOOK', 'REQUEST'], rows);
  if (context().stdout.isTTY) note(`\n${NEXT}`);
}

function showOne(
  id: string,
  result: RequestSearchResult<HandledRequest>,
  { json = false }: TraceFlags,
): void {
  const { requests, silent } = result;
  if (requests.length === 0) {
    if (!json) reportUnresponsive(silent);
    throw notFound(
      `no gateway or service still has a trace of request ${id}`,
      'They keep the last 1,000 requests, and failed or slow ones for longer. `npx kvorum why refused ID` searches the logs.',
    );
  }
  if (json) return printJson(result);
  reportUnresponsive(silent);
  const rows = requestTree(requests);
  const wholeMs = Math.max(1, ...rows.map(({ startMs, tookMs }) => startMs + tookMs));
  const lines = formatTree(rows, context().stdout.columns);
  const width = Math.max(...lines.map(widthOf)) + 2;
  const columns = Math.min(BAR_MAX, (context().stdout.isTTY ? context().stdout.columns : 0) - width);
  for (const [at, line] of lines.entries()) {
    const row = rows[at - 1];
    const isBare = row === undefined || columns < BAR_MIN;
    print(
      isBare
        ? line
        : `${line}${' '.repeat(width - widthOf(line))}${withAsciiFallback(barOf(row, wholeMs, columns))}`,
    );
  }
  for (const { service, error } of requests) if (error !== undefined) note(printable(`${service}: ${error}`));
}

/** @param width - columns of the terminal; undefined or 0 if there is none */
function formatTree(rows: readonly TreeRow[], width: number | undefined): readonly string[] {
  const linesOf = (nameMax: number): readonly string[] =>
    formatTable(
      ['REQUEST', 'ANSWER', 'AFTER', 'TOOK'],
      rows.map(({ branch, name, outcome, startMs, tookMs }) => [
        cutToWidth(withAsciiFallback(branch) + cutToWidth(name, NAME_MAX), nameMax),
        outcome,
        inMs(startMs),
        inMs(tookMs),
      ]),
    );
  const lines = linesOf(Infinity);
  const over = width ? Math.max(...lines.map(widthOf)) - width : 0;
  if (over <= 0) return lines;
  const nameWidth = Math.max(...rows.map(({ branch, name }) => widthOf(branch + cutToWidth(name, NAME_MAX))));
  return linesOf(Math.max(NAME_MIN, nameWidth - over));
}

function reportUnresponsive(unresponsive: readonly UnresponsiveInstance[]): void {
  for (const { service, instance, reason } of unresponsive)
    note(printable(`${service}/${instance} did not respond: ${reason}`));
}

function inMs(ms: number): string {
  return `${ms < 100 ? ms.toFixed(1) : Math.round(ms)} ms`;
}
