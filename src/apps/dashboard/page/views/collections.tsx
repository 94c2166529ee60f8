import type { JSX } from 'preact';
import { bytesText } from '../../../../lib/metrics/format-metric.ts';
import type {
  CollectionRow,
  CollectionsData,
  DocumentRow,
  DocumentsPage,
  IndexRow,
} from '../../sources/collections-data.ts';
import { type Column, DataTable } from '../data-table.tsx';
import { goTo, type PageLocation, urlWith } from '../page-location.ts';
import { QueryForm } from '../query-form.tsx';
import type { ViewProps } from './view.ts';

/** Shows all collections, or the indexes and one page of the documents of the collection named in the URL. */
export function Collections({ shown: { parts }, place, filter }: ViewProps): JSX.Element {
  const name = place.get('collection') ?? '';
  const { collection, collections, total = 0, page } = parts as Partial<CollectionsData>;
  // Ignore the rows if they still belong to the previously selected collection.
  const rows = collection === name ? collections : undefined;
  if (name !== '')
    return (
      <>
        <p>
          <a href={urlOf('')}>All collections</a>
        </p>
        {rows?.length === 0 && <p class="card">There is no collection {name}.</p>}
        {rows?.map((row) => (
          <Selected key={name} row={row} place={place} />
        ))}
        {rows && page && <Documents page={page} place={place} filter={filter} />}
      </>
    );
  // A viewer who may read only some collections cannot list them, but can open one.
  if (rows === undefined && parts['problem'])
    return <QueryForm label="Collection" text="" verb="Open" onQuery={(text) => goTo(urlOf(text.trim()))} />;
  if (rows?.length === 0)
    return <p class="card">There are no collections yet. The first write of a document creates one.</p>;
  return (
    <DataTable
      title="Collections"
      rows={rows ?? []}
      total={total}
      keyOf={(row) => row.name}
      columns={COLLECTION_COLUMNS}
      filter={filter}
      wordsOf={(row) => [row.name, ...row.indexes.map((index) => index.name)]}
      notesOf={({ indexes }) =>
        indexes.filter(({ isReady }) => !isReady).map((index) => `Index ${index.name}: ${index.state}`)
      }
    />
  );
}

function urlOf(collection: string): string {
  return urlWith(new URLSearchParams(), { view: 'collections', collection });
}

const COLLECTION_COLUMNS: readonly Column<CollectionRow>[] = [
  { title: 'Collection', cellOf: ({ name }) => <a href={urlOf(name)}>{name}</a> },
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

/** Shows a collection's size, and its indexes as links that order the documents. */
function Selected({
  row,
  place,
}: {
  readonly row: CollectionRow;
  readonly place: PageLocation;
}): JSX.Element {
  const { name, key, indexes } = row;
  const primary = { name: key, definition: 'the key', isReady: true, state: 'ready', violations: [] };
  const columns: readonly Column<IndexRow>[] = [
    {
      title: 'Index',
      cellOf: ({ name: index, isReady }) =>
        isReady ? <a href={urlWith(place, { index, cursor: undefined })}>{index}</a> : index,
    },
    { title: 'Definition', kind: 'long', cellOf: ({ definition }) => definition },
    { title: 'State', kind: 'long', cellOf: ({ state }) => state },
  ];
  return (
    <>
      <section class="card" aria-label="Collection">
        <h2>{name}</h2>
        <p class="dim">
          Documents: {documentsText(row)} · Size: {sizeText(row)}
        </p>
      </section>
      <DataTable<IndexRow>
        title="Indexes"
        rows={[{ ...primary, health: 'fine' }, ...indexes]}
        keyOf={(index) => index.name}
        columns={columns}
        notesOf={({ violations }) => violations}
        isChosen={(index) => index.name === (place.get('index') || key)}
        keepsOrder
      />
    </>
  );
}

function Documents({
  page: { fields, documents, next, problem },
  place,
  filter,
}: Omit<ViewProps, 'shown'> & { readonly page: DocumentsPage }): JSX.Element {
  const isDescending = place.get('order') === 'descending';
  const reversed = { order: isDescending ? undefined : 'descending', cursor: undefined };
  const columns: readonly Column<DocumentRow>[] = [
    ...fields.map((title, at) => ({ title, kind: 'long', cellOf: ({ cells }: DocumentRow) => cells[at] })),
    {
      title: 'Other fields',
      kind: 'document',
      cellOf: ({ rest, text }) => (
        <details>
          <summary>
            <code>{rest}</code>
          </summary>
          <pre>{text}</pre>
        </details>
      ),
    },
  ];
  return (
    <>
      <p class="controls">
        <a href={urlWith(place, reversed)}>{isDescending ? 'Sort ascending' : 'Sort descending'}</a>
        {place.has('cursor') && <a href={urlWith(place, { cursor: undefined })}>First page</a>}
        {next !== '' && (
          <a key="next" rel="next" href={urlWith(place, { cursor: next })}>
            Next page
          </a>
        )}
      </p>
      {problem === '' ? (
        <DataTable
          title={`Documents by ${place.get('index') || fields[0]}`}
          rows={documents}
          keyOf={({ id }) => id}
          columns={columns}
          filter={{ ...filter, onlyWrong: false }}
          wordsOf={({ text }) => [text]}
          keepsOrder
        />
      ) : (
        <p class="warning">The documents cannot be listed: {problem}</p>
      )}
    </>
  );
}
