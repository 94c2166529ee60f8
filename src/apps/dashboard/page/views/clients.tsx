import type { JSX } from 'preact';
import { COST_COLUMNS } from '../../../../client/cluster/cost-table.ts';
import { COST_GROUPINGS, PREFIX_DEPTH_MAX } from '../../../../lib/metrics/node-costs.ts';
import { CLIENT_PERIODS, type ClientsData } from '../../sources/clients-data.ts';
import { type Column, DataTable } from '../data-table.tsx';
import { goTo, type PageLocation, urlWith } from '../page-location.ts';
import type { ViewProps } from './view.ts';

type Row = ClientsData['costs'][number];

interface ChoiceProps {
  readonly label: string;
  /** The parameter of the URL that holds the choice. */
  readonly name: string;
  /** Each value with its text. The first is the default. */
  readonly options: readonly (readonly [string | number, string])[];
  readonly location: PageLocation;
}

const NODE: Column<Row> = { title: 'Node', cellOf: ({ nodeId }) => `n${nodeId}` };
/** The columns that a narrow screen omits. */
const OPTIONAL: ReadonlySet<string> = new Set(['Requests/s', 'Written/s', 'Latency', 'Address', 'Source']);
const GROUPINGS = COST_GROUPINGS.map((by) => [by, by] as const);
const PERIODS = CLIENT_PERIODS.map(
  (seconds) => [seconds, seconds < 60 ? `${seconds} s` : `${seconds / 60} min`] as const,
);
const DEPTHS = Array.from({ length: PREFIX_DEPTH_MAX }, (_, at) => [at + 1, String(at + 1)] as const);

/** Shows who takes each node's time. */
export function Clients({ pageState: { parts }, location, filter }: ViewProps): JSX.Element {
  const { by = 'client', costs = [], total = 0, silent = [] } = parts as Partial<ClientsData>;
  const columns = COST_COLUMNS[by].map(({ title, isNumber, textOf }) => ({
    title,
    kind: `${isNumber === true ? 'number' : 'long'} ${OPTIONAL.has(title) ? 'optional' : ''}`,
    cellOf: textOf,
  }));
  return (
    <>
      <div class="controls">
        <Choice label="Group by" name="by" options={GROUPINGS} location={location} />
        <Choice label="Period" name="last" options={PERIODS} location={location} />
        <Choice label="Levels of a prefix" name="depth" options={DEPTHS} location={location} />
      </div>
      {silent.map((text) => (
        <p class="warning">{text}</p>
      ))}
      {costs.some(({ source }) => source === 'hidden') && (
        <p class="dim">Naming the clients of other users needs the permission cluster:audit.</p>
      )}
      <DataTable
        title="Share of each node's time"
        rows={costs}
        total={total}
        keepsOrder
        keyOf={(row) =>
          JSON.stringify([row.nodeId, row.source, row.client, row.user, row.address, row.kind, row.prefix])
        }
        columns={[NODE, ...columns]}
        filter={filter}
        wordsOf={(row) => [`n${row.nodeId}`, ...columns.map(({ cellOf }) => cellOf(row))]}
      />
    </>
  );
}

function Choice({ label, name, options, location }: ChoiceProps): JSX.Element {
  return (
    <label>
      {label}{' '}
      <select
        value={location.get(name) ?? String(options[0]?.[0])}
        onChange={({ currentTarget }) => goTo(urlWith(location, { [name]: currentTarget.value }))}
      >
        {options.map(([value, text]) => (
          <option value={value}>{text}</option>
        ))}
      </select>
    </label>
  );
}
