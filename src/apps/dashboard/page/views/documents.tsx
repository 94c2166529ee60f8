import type { JSX, TargetedSubmitEvent } from 'preact';
import type { CollectionRow, DocumentRow, DocumentsPage } from '../../sources/collections-data.ts';
import { type Column, DataTable } from '../data-table.tsx';
import { countText } from '../page-filter.ts';
import { goTo, type PageLocation, urlWith } from '../page-location.ts';

export interface DocumentsProps {
  readonly collection: CollectionRow;
  readonly page: DocumentsPage;
  readonly location: PageLocation;
  /** Whether the page belongs to the current URL, rather than to the previous one. */
  readonly isCurrent: boolean;
}

/** Returns the URL of a collection, with some parameters. */
export function collectionUrl(collection: string, changes: Readonly<Record<string, string>> = {}): string {
  return urlWith(new URLSearchParams(), { view: 'collections', collection, ...changes });
}

/** A column with a longer value gives up width, so that the others stay in view. A date is just short. */
const SHORT_LENGTH_MAX = 24;

/** Shows one page of documents with a column for each field, and the controls that select a range of an index. */
export function Documents({ collection, page, location, isCurrent }: DocumentsProps): JSX.Element {
  const { name, key, indexes } = collection;
  const { documents, moreFields, total, next, omitted, problem } = page;
  const usable = [{ name: key, on: [key] }, ...indexes.filter(({ isReady }) => isReady)];
  const chosen = location.get('index') || key;
  const isDescending = location.get('order') === 'descending';
  const reversed = { order: isDescending ? undefined : 'descending', cursor: undefined };
  return (
    <section>
      <nav aria-label="Indexes">
        <span class="dim">Index</span>
        {usable.map(({ name: index }) => (
          <a key={index} href={collectionUrl(name, { index })} aria-current={index === chosen || undefined}>
            {index}
          </a>
        ))}
        <a class="aside" href={urlWith(location, reversed)}>
          {isDescending ? 'Sort ascending' : 'Sort descending'}
        </a>
      </nav>
      <RangeForm
        key={chosen}
        on={usable.find((index) => index.name === chosen)?.on ?? []}
        location={location}
      />
      {omitted !== '' && <p class="warning">This index does not list the documents without {omitted}.</p>}
      {problem === '' ? (
        <DataTable
          title={`Documents by ${chosen}`}
          rows={documents}
          empty="No document was found."
          total={location.has('q') ? documents.length : total}
          coverage={isCurrent ? coverageOf(page, location) : 'Loading…'}
          keyOf={(row) => row.key}
          columns={columnsOf(page, location)}
          kind="grid"
          keepsOrder
        />
      ) : (
        <p class="warning">The documents cannot be listed: {problem}</p>
      )}
      <p class="controls">
        {location.has('cursor') && <a href={urlWith(location, { cursor: undefined })}>First page</a>}
        {next !== '' && (
          <a key="next" rel="next" href={urlWith(location, { cursor: next })}>
            Next page
          </a>
        )}
        {moreFields > 0 && <span class="dim">Open a document to see the {moreFields} other fields.</span>}
      </p>
    </section>
  );
}

function coverageOf({ searched, total, next }: DocumentsPage, location: PageLocation): string {
  if (!location.get('q')?.trim()) return '';
  const range = `${countText(total)} ${total === 1 ? 'document' : 'documents'} of this range`;
  if (next === '' && !location.has('cursor')) return `Searched all ${range}.`;
  const rest = next === '' ? 'The previous pages have the others.' : 'The next page continues the search.';
  return `Searched ${countText(searched)} of the ${range}. ${rest}`;
}

function columnsOf(
  { fields, documents }: DocumentsPage,
  location: PageLocation,
): readonly Column<DocumentRow>[] {
  return fields.map((field, at) => ({
    title: field || '""',
    kind: documents.some(({ cells }) => ((cells[at] || undefined)?.text.length ?? 0) > SHORT_LENGTH_MAX)
      ? 'shrinks'
      : '',
    cellOf: ({ key, cells }) => {
      const cell = cells[at];
      if (!cell) return <span class="dim">–</span>;
      const value = (
        <span class={`value is-${cell.type}`} title={`${cell.type}: ${cell.text}`}>
          {cell.text || '""'}
        </span>
      );
      return at === 0 ? <a href={urlWith(location, { key, q: undefined })}>{value}</a> : value;
    },
  }));
}

/** Asks for the values of an index's first fields, and for bounds on the next field. It is collapsed unless it is in use. */
function RangeForm({
  on,
  location,
}: {
  readonly on: readonly string[];
  readonly location: PageLocation;
}): JSX.Element {
  const inputs = [
    ...on.map((field, at) => ({ name: `eq${at}`, label: `${field} =` })),
    { name: 'from', label: on.length > 1 ? 'Next field from' : 'or from' },
    { name: 'to', label: 'to' },
  ];
  const submit = (event: TargetedSubmitEvent<HTMLFormElement>): void => {
    event.preventDefault();
    const values = Object.fromEntries(new FormData(event.currentTarget)) as Record<string, string>;
    goTo(urlWith(location, { ...values, cursor: undefined }));
  };
  return (
    <details class="range" open={inputs.some(({ name }) => location.has(name)) || undefined}>
      <summary>Range of {on.join(', ')}</summary>
      <form class="controls" onSubmit={submit}>
        {inputs.map(({ name, label }) => (
          <label key={`${name}=${location.get(name)}`}>
            {label} <input name={name} defaultValue={location.get(name) ?? ''} />
          </label>
        ))}
        <button type="submit">Apply</button>
      </form>
    </details>
  );
}
