import type { JSX } from 'preact';
import type { ShardRow, ShardsData } from '../../sources/shards-data.ts';
import { type Column, DataTable } from '../data-table.tsx';
import type { ViewProps } from './view.ts';

const NO_OWNER = 'no owner';
const COLUMNS: readonly Column<ShardRow>[] = [
  { title: 'Name', cellOf: ({ name }) => name },
  { title: 'Owner', kind: 'long', cellOf: ({ owner = NO_OWNER }) => owner },
  { title: 'Host', kind: 'optional', cellOf: ({ host = '–' }) => host },
  { title: 'Shards', kind: 'number', cellOf: ({ count }) => count },
  { title: 'Numbers', kind: 'long dim', cellOf: ({ numbers }) => numbers },
];

/** Shows which member owns which shards. */
export function Shards({ pageState: { parts }, filter }: ViewProps): JSX.Element {
  const { shards = [] } = parts as Partial<ShardsData>;
  return (
    <DataTable
      title="Owners of shards"
      rows={shards}
      empty="No process owns a shard. client.locks.shards(name, count) divides work among running instances."
      keyOf={({ name, owner }) => JSON.stringify([name, owner])}
      columns={COLUMNS}
      filter={filter}
      wordsOf={({ name, owner = NO_OWNER, host = '' }) => [name, owner, host]}
    />
  );
}
