import type { JSX } from 'preact';
import { bytesText } from '../../../../lib/metrics/format-metric.ts';
import type { CollectionRow, CollectionsData, IndexRow } from '../../sources/collections-data.ts';
import { type Column, DataTable, type DataTableProps } from '../data-table.tsx';
import { GettingStarted } from '../getting-started.tsx';
import { urlWithFilter } from '../page-filter.ts';
import { isCurrent, type PageLocation, urlWith } from '../page-location.ts';
import { Redirect } from '../redirect.tsx';
import { collectionUrl, Documents } from './documents.tsx';
import { SelectedDocument } from './selected-document.tsx';
import type { Search, ViewProps } from './view.ts';

/** Shows all collections, or the collection named in the URL. */
export function Collections({ pageState: { parts }, location, filter }: ViewProps): JSX.Element {
  const name = location.get('collection') ?? '';
  const data = parts as Partial<CollectionsData>;
  // Ignore the rows if they still belong to the previously selected collection.
  const rows = data.collection === name ? data.collections : undefined;
  if (name !== '')
    return (
      <>
        <p class="path">
          <a href={collectionUrl('')}>All collections</a> ›{' '}
          {location.has('key') ? (
            <a href={urlWith(location, { key: undefined })}>{name}</a>
          ) : (
            <strong>{name}</strong>
          )}
          {!location.has('key') &&
            rows?.map((row) => (
              <span class="dim">
                {' '}
                Documents: {documentsText(row)} · Size: {sizeText(row)}
              </span>
            ))}
        </p>
        {rows?.length === 0 && <p class="card">There is no collection {name}.</p>}
        {rows?.map((row) => (
          <Selected key={name} row={row} data={data} location={location} />
        ))}
      </>
    );
  if (rows === undefined && parts['problem']) return <></>;
  if (rows?.length === 0) return <GettingStarted area="collections" />;
  return <CollectionTable rows={rows ?? []} total={data.total ?? 0} filter={filter} />;
}

/** In a collection, typing searches all values of the selected range, and Enter looks up a key or an indexed value. */
export function documentSearch(location: PageLocation): Search | undefined {
  if (!location.has('collection')) return undefined;
  return {
    label: 'Search',
    placeholder: 'Search; Enter finds a key',
    text: location.get('q') ?? '',
    urlOnInput: (q) => urlWithFilter(location, { q, find: '' }),
    urlOnSubmit: (q) => urlWithFilter(location, { q, find: q.trim() }),
  };
}

export function CollectionTable(
  props: Pick<DataTableProps<CollectionRow>, 'rows' | 'total' | 'filter'>,
): JSX.Element {
  return (
    <DataTable
      title="Collections"
      {...props}
      keyOf={(row) => row.name}
      columns={COLLECTION_COLUMNS}
      wordsOf={(row) => [row.name, ...row.indexes.map((index) => index.name)]}
      notesOf={({ indexes }) =>
        indexes.filter(({ isReady }) => !isReady).map((index) => `Index ${index.name}: ${index.state}`)
      }
    />
  );
}

const COLLECTION_COLUMNS: readonly Column<CollectionRow>[] = [
  { title: 'Collection', cellOf: ({ name }) => <a href={collectionUrl(name)}>{name}</a> },
  { title: 'Documents', kind: 'number', cellOf: documentsText },
  { title: 'Size', kind: 'number', cellOf: sizeText },
  {
    title: 'Indexes',
    kind: 'optional long',
    cellOf: ({ indexes }) => indexes.map(({ name }) => name).join(', ') || '–',
  },
];

function documentsText({ documents, documentsMax }: CollectionRow): string {
  const quota = documentsMax === undefined ? '' : ` of ${documentsMax.toLocaleString('en')}`;
  return documents.toLocaleString('en') + quota;
}

function sizeText({ bytes, bytesMax }: CollectionRow): string {
  return bytesText(bytes) + (bytesMax === undefined ? '' : ` of ${bytesText(bytesMax)}`);
}

/** Shows a document of a collection, or else a page of its documents and its indexes. */
function Selected({ row, data, location }: SelectedProps): JSX.Element {
  const { page, document, history = false, found } = data;
  const isLoaded = isCurrent(data, location);
  if (location.has('key'))
    return isLoaded && document ? (
      <SelectedDocument key={location.get('key')} collection={row} document={document} history={history} />
    ) : (
      <p class="dim">Loading…</p>
    );
  return (
    <>
      {isLoaded && found && <Redirect to={urlOfResult(row.name, found, location)} />}
      {page && <Documents collection={row} page={page} location={location} isCurrent={isLoaded} />}
      {row.indexes.length > 0 && (
        <DataTable
          title="Indexes"
          rows={row.indexes}
          keyOf={(index) => index.name}
          columns={INDEX_COLUMNS}
          notesOf={({ violations }) => violations}
        />
      )}
    </>
  );
}

/** Returns the URL of what a lookup has found. Without an exact match, the search of the selected range continues. */
function urlOfResult(
  collection: string,
  parameters: Readonly<Record<string, string>>,
  location: PageLocation,
): string {
  return 'q' in parameters
    ? urlWith(location, { ...parameters, find: undefined })
    : collectionUrl(collection, parameters);
}

interface SelectedProps {
  readonly row: CollectionRow;
  readonly data: Partial<CollectionsData>;
  readonly location: PageLocation;
}

const INDEX_COLUMNS: readonly Column<IndexRow>[] = [
  { title: 'Index', cellOf: ({ name }) => name },
  { title: 'Definition', kind: 'long', cellOf: ({ definition }) => definition },
  { title: 'State', kind: 'long', cellOf: ({ state }) => state },
];
