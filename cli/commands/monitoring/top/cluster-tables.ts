import type { NodeRow } from '../../../../src/apps/dashboard/dashboard-update.ts';
import { bytesText, latencyText, percentText } from '../../../../src/lib/metrics/format-metric.ts';
import type { HourSeries } from '../../../../src/service/metrics/hour-slots.ts';
import type {
  NodeTraffic,
  ServiceTraffic,
  TrafficReport,
  TrafficRow,
} from '../../../../src/service/metrics/traffic-report.ts';
import { type TablesView, type TallTable, tallTable } from '../../../output/draw-tables.ts';
import { fitColumns } from '../../../output/fit-columns.ts';
import { printable } from '../../../output/printable.ts';
import { signs, withAsciiFallback } from '../../../output/signs.ts';

const RATES = ['REQUESTS/S', 'ERRORS', 'P50', 'P99'];

/** Columns that are dropped in a narrow terminal, least important first. */
const OPTIONAL_COLUMNS = ['P50', 'DISK FREE', 'WITH DEPENDENCIES', 'MEMORY', 'BEHIND', 'LAST HOUR'];

/** Sort order: unhealthy nodes come first. */
const RANKS: readonly NodeRow['health'][] = ['sick', 'warning', 'fine'];

/** Maximum number of processes without metrics that are listed by name. */
const UNRESPONSIVE_SHOWN_MAX = 5;

const WIDE = 30;
const NARROW = 12;
/** Minimum terminal width for wide sparklines, in columns. */
const WIDE_COLUMNS = 110;

/** Builds the terminal view of a cluster: a one-sentence summary, then tables of nodes, services and gateways. */
export function viewOfCluster(
  sentence: string,
  nodes: readonly NodeRow[],
  report: TrafficReport,
  columns: number | undefined,
): TablesView {
  const { performance, services, gateways, routes, silent } = report;
  const trafficByNode = new Map(report.nodes.rows.map((row) => [row.name, row]));
  const table = (headings: readonly string[], rows: readonly (readonly string[])[]): TallTable => {
    const fitted = fitColumns({ headings, rows }, OPTIONAL_COLUMNS, columns);
    // Earlier rows rank higher.
    return tallTable(
      fitted.headings,
      // A lone dash stands for an unknown value.
      fitted.rows.map((row) => row.map((cell) => (cell === '–' ? withAsciiFallback(cell) : cell))),
      rows.map((_, at) => -at),
    );
  };
  const mean =
    performance === null
      ? []
      : [`${percentText(performance)} of requests succeed within 1 s, as a mean of the services`];
  // Skip nameless nodes: they are not responding at all, which their rows in the node table already show.
  const unheard = silent.rows
    .filter(({ kind, name }) => kind !== 'node' || name !== '')
    .map(
      ({ name, address, services: [who = name], reason }) =>
        `${who} at ${address} reports no metrics: ${reason}`,
    );
  const more = unheard.length - UNRESPONSIVE_SHOWN_MAX + silent.total - silent.rows.length;
  return {
    head: [
      sentence,
      ...mean,
      ...unheard.slice(0, UNRESPONSIVE_SHOWN_MAX),
      ...(more > 0 ? [`and ${more} more`] : []),
    ].map(printable),
    tables: [
      table(
        ['NODE', 'STATE', ...RATES, 'BEHIND', 'DISK FREE', 'MEMORY', 'LAST HOUR'],
        nodes
          .toSorted((one, other) => RANKS.indexOf(one.health) - RANKS.indexOf(other.health))
          .map((node) => nodeCells(node, trafficByNode.get(node.name), columns)),
      ),
      table(
        ['SERVICE', ...RATES, 'OK IN 1 S', 'AVAILABLE', 'WITH DEPENDENCIES', 'LAST HOUR'],
        services.rows.map((row) => serviceCells(row, columns)),
      ),
      table(
        ['GATEWAY', ...RATES, 'LAST HOUR'],
        gateways.rows.map((row) => [
          row.name,
          ...rateCells(row),
          hourSparkline(row.lines.perSecond, columns),
        ]),
      ),
      table(
        ['ROUTE', 'SERVICE', ...RATES, 'LIMITED', 'LAST HOUR'],
        routes.rows.map((row) => [
          row.name,
          row.service,
          ...rateCells(row),
          row.limited === 0 ? '' : String(row.limited),
          hourSparkline(row.lines.perSecond, columns),
        ]),
      ),
    ].filter(({ rows }) => rows.length > 0),
  };
}

function nodeCells(
  { name, address, state }: NodeRow,
  row: NodeTraffic | undefined,
  columns: number | undefined,
): readonly string[] {
  const who = name === '' ? address : name;
  if (row === undefined) return [who, state, ...Array.from({ length: 8 }, () => '')];
  const { lagEntries, diskFreeBytes, memoryBytes, lines } = row;
  return [
    who,
    state,
    ...rateCells(row),
    lagEntries === null ? '' : String(lagEntries),
    bytesText(diskFreeBytes),
    bytesText(memoryBytes),
    hourSparkline(lines.perSecond, columns),
  ];
}

function serviceCells(row: ServiceTraffic, columns: number | undefined): readonly string[] {
  const { name, performance, availability, requestAvailability, lines } = row;
  return [
    name,
    ...rateCells(row),
    percentText(performance),
    percentText(availability),
    percentText(requestAvailability),
    hourSparkline(lines.perSecond, columns),
  ];
}

function rateCells({ perSecond, errorPart, p50Ms, p99Ms }: TrafficRow): readonly string[] {
  return [
    perSecond === null ? '' : perSecond.toFixed(perSecond < 10 ? 1 : 0),
    errorPart === null || errorPart === 0 ? '' : percentText(errorPart),
    latencyText(p50Ms),
    latencyText(p99Ms),
  ];
}

/**
 * Draws the last hour as a sparkline. Periods without data stay blank.
 *
 * @param columns - terminal width; undefined or 0 if there is no terminal
 */
export function hourSparkline(line: HourSeries, columns: number | undefined): string {
  const width = columns && columns < WIDE_COLUMNS ? NARROW : WIDE;
  const each = line.length / width;
  const values = Array.from({ length: width }, (_, at) => highest(line.slice(at * each, (at + 1) * each)));
  const top = Math.max(0, ...values.map((value) => value ?? 0));
  return values.map((value) => (value === undefined ? ' ' : barOf(value, top))).join('');
}

function highest(values: HourSeries): number | undefined {
  const known = values.filter((value) => value !== null);
  return known.length === 0 ? undefined : Math.max(...known);
}

function barOf(value: number, top: number): string {
  const { bars } = signs();
  const height = top === 0 ? 0 : Math.ceil((value / top) * (bars.length - 1));
  return bars[height] ?? '';
}
