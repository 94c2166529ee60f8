import type { JSX } from 'preact';
import type { KeyChange, KeyHistory, KeyVersion } from '../../sources/keys-data.ts';
import { ActionButton } from '../action-button.tsx';
import { type Column, DataTable } from '../data-table.tsx';
import { DiffLines } from '../diff-lines.tsx';
import { goTo, type PageLocation, urlWith } from '../page-location.ts';
import { timeText } from '../time-text.ts';
import { KeyValue, ValuePreview } from './key-value.tsx';

export interface KeyChangesProps {
  readonly name: string;
  readonly history: KeyHistory;
  readonly location: PageLocation;
}

/** Lists who changed a key and when, and shows the version that the viewer has opened. */
export function KeyChanges(props: KeyChangesProps): JSX.Element {
  const { history, location } = props;
  const { changes, hasOlder, oldestRevision, opened } = history;
  return (
    <>
      {opened === 'unreadable' && <p class="card">The history does not have that revision.</p>}
      {typeof opened === 'object' && <OpenedVersion {...props} version={opened} />}
      {changes.length > 0 && (
        <DataTable
          title="Changes of this key"
          rows={changes}
          keepsOrder
          keyOf={({ revision }) => String(revision)}
          columns={columnsAt(location)}
          isChosen={({ revision }) => typeof opened === 'object' && opened.revision === revision}
        />
      )}
      <p class="dim">
        {location.has('before') && <a href={urlWith(location, { before: undefined })}>Newest changes</a>}{' '}
        {hasOlder ? (
          <a href={urlWith(location, { before: String(changes.at(-1)?.revision) })}>Older changes</a>
        ) : (
          oldestRevision > 1 && `The history begins at revision ${oldestRevision}.`
        )}{' '}
        {changes[0] !== undefined && changes[0].atMs === undefined && (
          <>
            <code>npx kvorum history keep --prefix</code> records times and authors.
          </>
        )}
      </p>
    </>
  );
}

function columnsAt(location: PageLocation): readonly Column<KeyChange>[] {
  return [
    {
      title: 'Revision',
      cellOf: ({ revision }) => (
        <a href={urlWith(location, { revision: String(revision), against: undefined })}>{revision}</a>
      ),
    },
    { title: 'Time', cellOf: ({ atMs }) => (atMs === undefined ? '–' : timeText(atMs)) },
    { title: 'Author', kind: 'long', cellOf: ({ user }) => user || '–' },
    {
      title: 'New value',
      kind: 'preview optional',
      cellOf: ({ kind, value }) =>
        value === undefined ? <span class="dim">{kind}</span> : <ValuePreview value={value} />,
    },
  ];
}

function OpenedVersion({
  name,
  history: { latest, changes },
  location,
  version: { revision, against, value, lines, isSame },
}: KeyChangesProps & { readonly version: KeyVersion }): JSX.Element {
  const choices = new Set([latest, against, ...changes.map((change) => change.revision)]);
  const diff =
    isSame || lines.length > 0 ? (
      <DiffLines lines={lines} />
    ) : (
      <p>One version is empty, and the other is missing.</p>
    );
  return (
    <section class="card" aria-label="Opened version">
      <h2>Revision {revision}</h2>
      {value === false ? (
        <p>The key did not exist.</p>
      ) : (
        <KeyValue value={value} label="Value at this revision" />
      )}
      <p class="controls">
        <label>
          Differences from revision{' '}
          <select
            value={against}
            onChange={({ currentTarget }) =>
              goTo(urlWith(location, { against: currentTarget.value }), { replaces: true })
            }
          >
            {Array.from(choices, (each) => (
              <option key={each} value={each}>
                {each === latest ? `${each} (latest)` : each}
              </option>
            ))}
          </select>
        </label>
        <ActionButton
          label="Restore"
          question={`Restore ${name} to revision ${revision}?`}
          buildAction={() => ({ kind: 'restore', key: name, revision, ifRevision: latest })}
          isHidden={revision === latest}
        >
          {against === latest && diff}
        </ActionButton>
      </p>
      {diff}
    </section>
  );
}
