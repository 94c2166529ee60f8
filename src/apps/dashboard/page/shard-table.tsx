import type { JSX } from 'preact';
import type { ShardRow } from '../sources/instances-data.ts';
import { type Column, DataTable } from './data-table.tsx';
import type { PageFilter } from './page-filter.ts';

const COLUMNS: readonly Column<ShardRow>[] = [
  { title: 'Name', cellOf: ({ name }) => name },
  { title: 'Owner', kind: 'long', cellOf: ({ owner }) => owner },
  { title: 'Shards', kind: 'long', cellOf: ({ shards }) => shards },
];

/** Shows which member owns which shards. */
export function ShardTable({
  rows,
  filter,
}: {
  readonly rows: readonly ShardRow[];
  readonly filter: PageFilter;
}): JSX.Element {
  return (
    <DataTable
      title="Owners of shards"
      rows={rows}
      keyOf={({ name, owner }) => `${name}\n${owner}`}
      columns={COLUMNS}
      filter={filter}
      wordsOf={({ name, owner }) => [name, owner]}
    />
  );
}
