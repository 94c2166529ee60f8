import type { GatewayReport, InstanceState } from '../../../../src/apps/gateway/traffic/gateway-report.ts';
import { latencyText } from '../../../../src/lib/metrics/format-metric.ts';
import { context } from '../../../context.ts';
import { type TablesView, type TallTable, tallTable } from '../../../output/draw-tables.ts';
import { fitColumns } from '../../../output/fit-columns.ts';
import { withAsciiFallback } from '../../../output/signs.ts';
import type { TrafficRate } from './traffic-rates.ts';

/** Builds one frame of `kvorum gateway top`. Problems and their causes come first. */
export function viewOf(
  { revision, storeAway, problem, states, emptyServices }: GatewayReport,
  routes: readonly TrafficRate[],
  instances: readonly TrafficRate[],
): TablesView {
  const rates = new Map(instances.map((rate) => [`${rate.service}/${rate.name}`, rate]));
  const noted = states
    .filter(({ note }) => note !== undefined)
    .toSorted((one, other) => Number(one.isUsed) - Number(other.isUsed));
  const refused =
    problem === undefined ? '' : `; a newer one was rejected: ${problem.replaceAll(/\s+/g, ' ')}`;
  return {
    head: [
      `configuration revision ${revision}${refused}`,
      ...(storeAway ? ['the store is unavailable: using the last known instances and configuration'] : []),
      ...(emptyServices.length === 0 ? [] : [`no instance is registered for ${emptyServices.join(', ')}`]),
    ],
    tables: [
      ...(noted.length === 0 ? [] : [tableOfNotes(noted)]),
      fittedTable(
        ['ROUTE', 'SERVICE', 'REQUESTS/S', 'ERRORS', 'P50', 'P99'],
        routes.map((rate) => [rate.name, rate.service, ...cellsOf(rate)]),
        routes.map(rankOf),
      ),
      fittedTable(
        ['SERVICE', 'INSTANCE', 'ADDRESS', 'REQUESTS/S', 'ERRORS', 'P50', 'P99', 'STATE'],
        states.map((state) => [
          state.service,
          shortId(state),
          state.address,
          ...cellsOf(rates.get(`${state.service}/${state.instance}`)),
          state.isUsed ? 'used' : 'out',
        ]),
        states.map(({ service, instance }) => rankOf(rates.get(`${service}/${instance}`))),
      ),
    ],
  };
}

/** Columns that are dropped in a narrow terminal, least important first. */
const OPTIONAL_COLUMNS = ['INSTANCE', 'P50', 'P99'];

function fittedTable(
  headings: readonly string[],
  rows: readonly (readonly string[])[],
  ranks: readonly number[],
): TallTable {
  const fitted = fitColumns({ headings, rows }, OPTIONAL_COLUMNS, context().stdout.columns);
  // A lone dash stands for an unknown value.
  const rowsShown = fitted.rows.map((row) =>
    row.map((cell) => (cell === '–' ? withAsciiFallback(cell) : cell)),
  );
  return tallTable(fitted.headings, rowsShown, ranks);
}

/** Builds the table of instances that get no requests, or fewer than their share, with the reason in the last column. */
function tableOfNotes(states: readonly InstanceState[]): TallTable {
  return tallTable(
    ['STATE', 'SERVICE', 'ADDRESS', 'WHY'],
    states.map(({ isUsed, service, address, note = '' }) => [
      isUsed ? 'used' : 'out',
      service,
      address,
      note,
    ]),
    states.map(({ isUsed }) => (isUsed ? 0 : 1)),
  );
}

/** Returns the display priority of a row: its request rate, with each failed request weighted far more heavily. */
function rankOf(rate: TrafficRate | undefined): number {
  return rate === undefined ? 0 : rate.requestsPerSecond * (1 + 1_000 * rate.errorPart);
}

/** Shortens an instance id. Returns an empty string if the id is a static URL, which the ADDRESS column already shows. */
function shortId({ instance }: InstanceState): string {
  return instance.includes('://') ? '' : instance.slice(0, 8);
}

function cellsOf(rate: TrafficRate | undefined): readonly string[] {
  if (rate === undefined) return ['0', '', '', ''];
  const { requestsPerSecond, errorPart, p50Ms, p99Ms } = rate;
  const errors = errorPart === 0 ? '' : `${(errorPart * 100).toFixed(1)} %`;
  return [requestsPerSecond.toFixed(0), errors, latencyText(p50Ms), latencyText(p99Ms)];
}
