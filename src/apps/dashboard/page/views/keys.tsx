import type { JSX } from 'preact';
import { bytesText } from '../../../../lib/metrics/format-metric.ts';
import { nameOfText } from '../../key-name.ts';
import type { KeyRow, KeysData } from '../../sources/keys-data.ts';
import { type Column, DataTable } from '../data-table.tsx';
import { GettingStarted } from '../getting-started.tsx';
import { urlWith, goTo, type PageLocation } from '../page-location.ts';
import { KeyChanges } from './key-changes.tsx';
import { ValuePreview } from './key-value.tsx';
import { NewKey } from './new-key.tsx';
import { SelectedKey } from './selected-key.tsx';
import type { Search, ViewProps } from './view.ts';

/** Clears the parameters that belong to the history of the previously selected key. */
const NO_VERSION = { revision: undefined, against: undefined, before: undefined };

/** Shows the keys as a tree with `/` as the separator, and the selected key. */
export function Keys({ pageState: { parts }, location, filter }: ViewProps): JSX.Element {
  const {
    keys,
    more = false,
    isListDenied = false,
    readable = [],
    key: known,
    entry,
    history,
  } = parts as Partial<KeysData>;
  const prefix = location.get('in') ?? '';
  const key = location.get('key') ?? '';
  const isUnused = keys?.length === 0 && !isListDenied && parts['prefix'] === '' && key === '';
  return (
    <>
      <NewKey prefix={prefix} onCreated={(name) => goTo(urlOfKey(location, name))} />
      {key !== '' && key === known && entry !== undefined && (
        <>
          <SelectedKey name={key} entry={entry} />
          {history && <KeyChanges name={key} history={history} location={location} />}
        </>
      )}
      {isListDenied && (
        <p class="dim">You have no permission to list the {key && 'other '}keys at this level.</p>
      )}
      {readable.length > 0 && (
        <DataTable
          title="Keys that you may read"
          rows={readable}
          keyOf={({ name, isFolder }) => `${isFolder} ${name}`}
          columns={columnsAt('', location).slice(0, 1)}
        />
      )}
      {isUnused && <GettingStarted area="keys" />}
      {!isUnused && !isListDenied && (
        <DataTable
          title={<Path prefix={prefix} location={location} />}
          rows={keys ?? []}
          empty="No key has this prefix."
          keyOf={({ name }) => name}
          columns={columnsAt(prefix, location)}
          filter={filter}
          scope={
            more
              ? 'the first names at this level, and those that begin with the text'
              : 'the names at this level, without values or the contents of folders'
          }
          wordsOf={({ name }) => [nameBelow(prefix, name)]}
          isChosen={({ name }) => name === key}
        />
      )}
      {more && <p class="dim">Only the first keys are shown. Type the start of a name to find others.</p>}
    </>
  );
}

/** The search field holds a path. Typing selects its level and filters the names there, and Enter opens the key. */
export function keySearch(location: PageLocation): Search {
  return {
    label: 'Key or prefix',
    placeholder: 'Key or prefix; Enter opens the key',
    text: (location.get('in') ?? '') + (location.get('q') ?? ''),
    urlOnInput: (text) => urlWith(location, parametersOf(text)),
    urlOnSubmit: (text) =>
      urlWith(location, { ...parametersOf(text), ...NO_VERSION, key: text.endsWith('/') ? '' : text }),
  };
}

/** Splits a path into its level, and the filter for the names there. */
function parametersOf(path: string): Readonly<Record<string, string>> {
  const level = levelOf(path);
  return { in: level, q: path.slice(level.length) };
}

function urlOfKey(location: PageLocation, key: string): string {
  return urlWith(location, {
    ...NO_VERSION,
    in: nameOfText(levelOf(key)),
    key: nameOfText(key),
    q: undefined,
  });
}

/** Returns a name as the list of a level shows it: without that level's prefix. */
function nameBelow(prefix: string, name: string): string {
  const isBelow = name.startsWith(prefix) && name !== prefix && !name.startsWith('hex:');
  return isBelow ? name.slice(prefix.length) : name;
}

function columnsAt(prefix: string, location: PageLocation): readonly Column<KeyRow>[] {
  return [
    {
      title: 'Key',
      cellOf: ({ name, isFolder, isDeleted }) => {
        const address = isFolder ? { in: name, key: undefined, q: undefined } : { key: name };
        return (
          <>
            <a href={urlWith(location, { ...address, ...NO_VERSION })}>{nameBelow(prefix, name)}</a>
            {isDeleted && <span class="tag plain">deleted</span>}
          </>
        );
      },
    },
    {
      title: 'Value',
      kind: 'preview',
      cellOf: ({ isFolder, value }) =>
        isFolder ? <span class="dim">folder</span> : value && <ValuePreview value={value} />,
    },
    { title: 'Size', kind: 'number optional', cellOf: ({ value }) => value && bytesText(value.bytes) },
    { title: 'Changed at revision', kind: 'number optional', cellOf: ({ modRevision }) => modRevision },
    { title: 'Writes', kind: 'number optional', cellOf: ({ version }) => version },
  ];
}

/** Breadcrumb links to all parent levels. */
function Path({
  prefix,
  location,
}: {
  readonly prefix: string;
  readonly location: PageLocation;
}): JSX.Element {
  const ends = Array.from(prefix.matchAll(/\//g), ({ index }) => index + 1);
  const starts = [0, ...ends];
  return (
    <>
      <a href={urlWith(location, { in: undefined, key: undefined, q: undefined })}>All keys</a>{' '}
      {ends.map((end, level) => (
        <a href={urlWith(location, { in: prefix.slice(0, end), key: undefined, q: undefined })}>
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
