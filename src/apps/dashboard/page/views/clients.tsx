import type { JSX } from 'preact';
import { COST_COLUMNS, COST_SOURCES } from '../../../../client/cluster/cost-table.ts';
import { COST_GROUPINGS, type CostGrouping, PREFIX_DEPTH_MAX } from '../../../../lib/metrics/node-costs.ts';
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

const GROUPINGS = COST_GROUPINGS.map((by) => [by, by] as const);
const PERIODS = CLIENT_PERIODS.map(
  (seconds) => [seconds, seconds < 60 ? `${seconds} s` : `${seconds / 60} min`] as const,
);
const DEPTHS = Array.from({ length: PREFIX_DEPTH_MAX }, (_, at) => [at + 1, String(at + 1)] as const);

/** Shows who takes each node's time. */
export function Clients({ pageState: { parts }, location, filter }: ViewProps): JSX.Element {
  const { by = 'client', costs = [], leaderId = 0, total = 0, silent = [] } = parts as Partial<ClientsData>;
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
        columns={columnsOf(by, leaderId)}
        filter={filter}
        wordsOf={(row) => [
          `n${row.nodeId}`,
          labelOf(by, row),
          ...COST_COLUMNS[by].map(({ textOf }) => textOf(row)),
        ]}
      />
    </>
  );
}

/** The row's label comes first. A narrow screen shows only the node and the time beside it, and the other texts below it. */
function columnsOf(by: CostGrouping, leaderId: number): readonly Column<Row>[] {
  const label = by.charAt(0).toUpperCase() + by.slice(1);
  const others = COST_COLUMNS[by].filter(({ title }) => title !== label);
  const texts = others.filter(({ title }) => title === 'User' || title === 'Source' || title === 'Mostly');
  return [
    {
      title: label,
      kind: 'long',
      cellOf: (row) => (
        <>
          {labelOf(by, row)}
          <div class="narrow dim">
            {texts
              .map(({ textOf }) => textOf(row))
              .filter((text) => text !== '' && text !== labelOf(by, row))
              .join(' · ')}
          </div>
        </>
      ),
    },
    {
      title: 'Node',
      cellOf: ({ nodeId }) => (
        <>
          n{nodeId} {nodeId === leaderId && <span class="tag plain">leader</span>}
        </>
      ),
    },
    ...others.map(({ title, isNumber, textOf }) => ({
      title,
      kind: `${isNumber === true ? 'number' : 'long'} ${title === 'Time' ? '' : 'optional'}`,
      cellOf: textOf,
    })),
  ];
}

function labelOf(by: CostGrouping, row: Row): string {
  return (
    row[by] || (row.source === 'client' ? `(no ${by === 'client' ? 'name' : by})` : COST_SOURCES[row.source])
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
