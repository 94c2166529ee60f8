import type { JSX } from 'preact';
import type { SettingsRevision } from '../../../../core/machine/features/gateway/gateway-requests.ts';
import type { ConfigurationData, SettingsDiff } from '../../sources/configuration-data.ts';
import { ActionButton } from '../action-button.tsx';
import { type Column, DataTable } from '../data-table.tsx';
import { DiffTable } from '../diff-table.tsx';
import { GettingStarted } from '../getting-started.tsx';
import { urlWith, type PageLocation } from '../page-location.ts';
import { timeText } from '../time-text.ts';
import type { ViewProps } from './view.ts';

/** Shows the revisions of the gateway configuration, and the diff between two of them. */
export function Configuration({ pageState: { parts }, location, filter }: ViewProps): JSX.Element {
  const { revisions, diff = false } = parts as Partial<ConfigurationData>;
  const all = revisions ?? [];
  if (revisions?.length === 0) return <GettingStarted area="configuration" />;
  return (
    <>
      {diff !== false && <Difference diff={diff} live={all[0]?.revision} location={location} />}
      <DataTable
        title="Configuration revisions"
        rows={all}
        keyOf={({ revision }) => String(revision)}
        columns={columnsAt(location, all[0]?.revision)}
        filter={filter}
        wordsOf={({ revision, author, message }) => [String(revision), author, message]}
        isChosen={({ revision }) => diff !== false && diff.to === revision}
      />
    </>
  );
}

function columnsAt(location: PageLocation, live: number | undefined): readonly Column<SettingsRevision>[] {
  return [
    {
      title: 'Revision',
      cellOf: ({ revision }) => (
        <>
          <a href={urlWith(location, { revision: String(revision), against: undefined })}>{revision}</a>
          {revision === live && <span class="tag">live</span>}
        </>
      ),
    },
    {
      title: 'Time',
      cellOf: (row) => (
        <>
          {timeText(row.appliedMs)}
          <div class="narrow long">{messageOf(row)}</div>
        </>
      ),
    },
    { title: 'Author', kind: 'long', cellOf: ({ author }) => author || '–' },
    { title: 'Message', kind: 'optional long', cellOf: messageOf },
  ];
}

function messageOf({ message, restored }: SettingsRevision): JSX.Element {
  return (
    <>
      {message}
      {restored !== undefined && <span class="dim"> rollback to {restored}</span>}
    </>
  );
}

function Difference({
  diff,
  live,
  location,
}: {
  readonly diff: SettingsDiff;
  readonly live: number | undefined;
  readonly location: PageLocation;
}): JSX.Element {
  const { from, to } = diff;
  const revision = String(to);
  return (
    <section class="card" aria-label="Difference">
      <p>
        {from === 0 ? `The earliest known configuration, revision ${to}` : `From revision ${from} to ${to}`}
        {live !== undefined && live !== to && (
          <>
            {' · '}
            <a href={urlWith(location, { revision, against: from === live ? undefined : 'live' })}>
              {from === live
                ? 'compare with the previous revision'
                : 'compare with the live revision, or roll back'}
            </a>
          </>
        )}
      </p>
      <DiffTable diff={diff} />
      {live !== undefined && live !== to && from === live && (
        <p class="controls">
          <ActionButton
            label="Roll back"
            question={`Roll back to the configuration of revision ${to}?`}
            buildAction={(reason) => ({ kind: 'rollback', revision: to, base: live, reason })}
            asksReason
          />
        </p>
      )}
    </section>
  );
}
