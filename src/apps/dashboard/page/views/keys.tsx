import type { JSX } from 'preact';
import { bytesText } from '../../../../lib/metrics/format-metric.ts';
import type { KeyRow, KeysData } from '../../sources/keys-data.ts';
import { type Column, DataTable } from '../data-table.tsx';
import { urlWith, goTo, type PageLocation } from '../page-location.ts';
import { QueryForm } from '../query-form.tsx';
import { SelectedKey } from './selected-key.tsx';
import type { ViewProps } from './view.ts';

/** Shows the keys as a tree with `/` as the separator, and the selected key. */
export function Keys({ shown: { parts }, place, filter }: ViewProps): JSX.Element {
  const { keys = [], more = false, key: known, entry, changes = [] } = parts as Partial<KeysData>;
  const prefix = place.get('in') ?? '';
  const key = place.get('key') ?? '';
  return (
    <>
      <QueryForm
        label="Key or prefix"
        text={key || prefix}
        example="config/"
        verb="Open"
        onQuery={(text) => goTo(urlWith(place, { in: levelOf(text), key: text.endsWith('/') ? '' : text }))}
      />
      {key !== '' && key === known && entry !== undefined && (
        <SelectedKey name={key} entry={entry} changes={changes} />
      )}
      <DataTable
        title={<Path prefix={prefix} place={place} />}
        rows={keys}
        keyOf={({ name }) => name}
        columns={columnsAt(prefix, place)}
        filter={filter}
        scope={`the ${more ? 'first ' : ''}names at this level, without values or the contents of folders`}
        wordsOf={({ name }) => [name]}
        isChosen={({ name }) => name === key}
      />
      {more && <p class="dim">Only the first keys are shown. Use a longer prefix to see others.</p>}
    </>
  );
}

function columnsAt(prefix: string, place: PageLocation): readonly Column<KeyRow>[] {
  return [
    {
      title: 'Key',
      cellOf: ({ name, isFolder }) => {
        const address = isFolder ? { in: name, key: undefined, q: undefined } : { key: name };
        const isBelow = name.startsWith(prefix) && name !== prefix && !name.startsWith('hex:');
        return <a href={urlWith(place, address)}>{isBelow ? name.slice(prefix.length) : name}</a>;
      },
    },
    {
      title: 'Value',
      kind: 'preview',
      cellOf: ({ isFolder, value }) =>
        isFolder ? (
          <span class="dim">folder</span>
        ) : (
          value && (
            <code>
              {value.form === 'hex' && 'hex:'}
              {value.shown}
              {value.isCut && '…'}
            </code>
          )
        ),
    },
    { title: 'Size', kind: 'number optional', cellOf: ({ value }) => value && bytesText(value.bytes) },
    { title: 'Changed at revision', kind: 'number optional', cellOf: ({ modRevision }) => modRevision },
    { title: 'Writes', kind: 'number optional', cellOf: ({ version }) => version },
  ];
}

/** Breadcrumb links to all parent levels. */
function Path({ prefix, place }: { readonly prefix: string; readonly place: PageLocation }): JSX.Element {
  const ends = Array.from(prefix.matchAll(/\//g), ({ index }) => index + 1);
  const starts = [0, ...ends];
  return (
    <>
      <a href={urlWith(place, { in: undefined, key: undefined, q: undefined })}>All keys</a>{' '}
      {ends.map((end, level) => (
        <a href={urlWith(place, { in: prefix.slice(0, end), key: undefined, q: undefined })}>
          {prefix.slice(starts[level], end)}
        </a>
      ))}
      {prefix.slice(ends.at(-1) ?? 0)}
    </>
  );
}

/** Returns the parent prefix of a key. */
function levelOf(text: string): string {
  return text.slice(0, text.lastIndexOf('/') + 1);
}
