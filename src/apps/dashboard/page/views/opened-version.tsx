import type { JSX } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import type { KeyComparison, KeyHistory, KeyVersion } from '../../sources/keys-data.ts';
import { ActionButton } from '../action-button.tsx';
import { DiffTable } from '../diff-table.tsx';
import { goTo, type PageLocation, urlWith } from '../page-location.ts';
import { KeyValue } from './key-value.tsx';

interface VersionProps<Version = KeyVersion> {
  readonly name: string;
  readonly history: KeyHistory;
  readonly location: PageLocation;
  readonly version: Version;
}

const ID = 'opened-version';

/** Scrolls to the opened version, and focuses it. */
export function showOpenedVersion(): void {
  const section = document.getElementById(ID);
  section?.focus({ preventScroll: true });
  section?.scrollIntoView();
}

/** Shows a key at one revision and its differences from another, and lets the viewer restore it. */
export function OpenedVersion({ version, ...props }: VersionProps<KeyVersion | 'unreadable'>): JSX.Element {
  useLayoutEffect(showOpenedVersion, [version === 'unreadable' ? 0 : version.revision]);
  return (
    <section id={ID} class="card" aria-label="Opened version" tabIndex={-1}>
      {version === 'unreadable' ? (
        <p>The history does not have that revision.</p>
      ) : (
        <Version {...props} version={version} />
      )}
    </section>
  );
}

function Version(props: VersionProps): JSX.Element {
  const { history, location, version } = props;
  const { revision, value, compared } = version;
  const { latest, changes } = history;
  const { user, message } = changes.find((change) => change.revision === revision) ?? {};
  const choices = new Set([
    latest,
    ...(compared ? [compared.against] : []),
    ...changes.map((change) => change.revision),
  ]);
  choices.delete(revision);
  return (
    <>
      <h2>Revision {revision}</h2>
      {message !== undefined && (
        <p class="message">
          <strong>{user}</strong>: {message}
        </p>
      )}
      <div class="controls">
        {compared && (
          <label>
            Differences from revision{' '}
            <select
              value={compared.against}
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
        )}
        <Restore {...props} />
      </div>
      {compared && <Comparison {...compared} />}
      {value === false ? (
        <p>The key did not exist.</p>
      ) : (
        <>
          <p class="dim">Value at this revision:</p>
          <KeyValue value={value} label="Value at this revision" />
        </>
      )}
    </>
  );
}

function Comparison({ effect, diff }: KeyComparison): JSX.Element {
  if (effect === 'none') return <p class="dim">No differences.</p>;
  return diff.rows.length === 0 ? (
    <p>One version is empty, and the other is missing.</p>
  ) : (
    <DiffTable diff={diff} />
  );
}

/** Its dialog shows what happens to the current key, whatever the page compares. */
function Restore({ name, history: { latest }, version: { revision, restore } }: VersionProps): JSX.Element {
  const effect = restore === 'expires' ? restore : restore.effect;
  return (
    <>
      <ActionButton
        label="Restore"
        verb={effect === 'delete' ? 'Delete' : 'Restore'}
        question={effect === 'delete' ? `Delete ${name}?` : `Restore ${name} to revision ${revision}?`}
        buildAction={() => ({ kind: 'restore', key: name, revision, ifRevision: latest })}
        isHidden={effect === 'none' || effect === 'expires'}
      >
        {effect === 'delete' && (
          <p class="warning">The key will be deleted, since it did not exist at revision {revision}.</p>
        )}
        {restore !== 'expires' && <Comparison {...restore} />}
      </ActionButton>
      {effect === 'none' && revision !== latest && <span class="dim">The key is the same now.</span>}
      {effect === 'expires' && (
        <span class="dim">This version cannot be restored, since the key has or had a TTL or lease.</span>
      )}
    </>
  );
}
