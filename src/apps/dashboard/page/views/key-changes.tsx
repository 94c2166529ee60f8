import type { JSX } from 'preact';
import type { KeyChange, KeyHistory } from '../../sources/keys-data.ts';
import { type Column, DataTable } from '../data-table.tsx';
import { type PageLocation, urlWith } from '../page-location.ts';
import { timeText } from '../time-text.ts';
import { ValuePreview } from './key-value.tsx';
import { OpenedVersion, showOpenedVersion } from './opened-version.tsx';

export interface KeyChangesProps {
  readonly name: string;
  readonly history: KeyHistory;
  readonly location: PageLocation;
}

/** Lists who changed a key, when and why, and shows the version that the viewer has opened. */
export function KeyChanges(props: KeyChangesProps): JSX.Element {
  const { history, location } = props;
  const { changes, hasOlder, oldestRevision, lacksRule, opened } = history;
  return (
    <>
      {opened !== false && <OpenedVersion {...props} version={opened} />}
      {changes.length > 0 && (
        <DataTable
          title="Changes of this key"
          rows={changes}
          keepsOrder
          keyOf={({ revision }) => String(revision)}
          columns={columnsAt(location)}
          notesOf={({ message }) =>
            message === undefined ? [] : [<span class="message dim">{message}</span>]
          }
          isChosen={({ revision }) => typeof opened === 'object' && opened.revision === revision}
        />
      )}
      <p class="dim" data-stays>
        {location.has('before') && <a href={urlWith(location, { before: undefined })}>Newest changes</a>}{' '}
        {hasOlder ? (
          <a href={urlWith(location, { before: String(changes.at(-1)?.revision) })}>Older changes</a>
        ) : (
          oldestRevision > 1 && `The history begins at revision ${oldestRevision}.`
        )}{' '}
        {changes.length > 0 && lacksRule && (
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
      cellOf: ({ revision, kind }) => (
        <>
          <a
            href={urlWith(location, { revision: String(revision), against: undefined })}
            data-stays
            onClick={() => location.get('revision') === String(revision) && showOpenedVersion()}
          >
            {revision}
          </a>{' '}
          <span class={kind === 'put' ? 'dim' : 'removed'}>{kind}</span>
        </>
      ),
    },
    { title: 'Time', cellOf: ({ atMs }) => (atMs === undefined ? '–' : timeText(atMs)) },
    { title: 'Author', cellOf: ({ user }) => user || '–' },
    {
      title: 'New value',
      kind: 'preview optional',
      cellOf: ({ value }) => value && <ValuePreview value={value} />,
    },
  ];
}
