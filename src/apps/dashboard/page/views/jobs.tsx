import type { JSX } from 'preact';
import type { MessageState } from '../../../../core/machine/features/queue/queue-types.ts';
import type { JobsData, QueueRow } from '../../sources/jobs-data.ts';
import { type Column, DataTable, type DataTableProps } from '../data-table.tsx';
import { GettingStarted } from '../getting-started.tsx';
import { countText, rowCountText } from '../page-filter.ts';
import { goTo, isCurrent } from '../page-location.ts';
import { QueryForm } from '../query-form.tsx';
import { Redirect } from '../redirect.tsx';
import { timeText } from '../time-text.ts';
import { queueUrl, RunTable, runUrl, STATE_NAMES } from './run-table.tsx';
import { QueueRuns, queueNotes, SelectedQueue } from './selected-queue.tsx';
import { SelectedRun } from './selected-run.tsx';
import type { ViewProps } from './view.ts';

/** Shows all queues, or the queue or run that the URL names. */
export function Jobs({ pageState: { parts }, location, filter }: ViewProps): JSX.Element {
  const name = location.get('queue') ?? '';
  const data = parts as Partial<JobsData>;
  const { total = 0, page, run, found } = data;
  // Ignore the rows if they still belong to the previously selected queue.
  const rows = data.queue === name ? data.queues : undefined;
  const isLoaded = isCurrent(data, location);
  const id = location.get('run');
  const subscriptions = data.subscriptions?.filter(({ queue }) => queue === name) ?? [];
  const path = name !== '' && (
    <p>
      <a href={queueUrl('')}>All queues</a>
      {id && [' › ', <a href={queueUrl(name)}>{name}</a>]}
    </p>
  );
  if (name !== '' && id)
    return (
      <>
        {path}
        {isLoaded && (
          <SelectedRun
            key={`${id} ${name}`}
            id={id}
            run={run ?? false}
            isOfOrders={subscriptions.length > 0}
          />
        )}
      </>
    );
  const selected = name === '' ? undefined : rows?.[0];
  const find = (text: string): void => goTo(queueUrl(name, { find: text.trim() }));
  const searched = name || `${rowCountText(rows?.length ?? 0, total)} listed queues`;
  return (
    <>
      {path}
      {selected && <SelectedQueue queue={selected} subscriptions={subscriptions} />}
      <QueryForm
        label="Run ID"
        text={location.get('find') ?? ''}
        example="order-42, or a number"
        verb="Find"
        onQuery={find}
      />
      {isLoaded && found && found.length === 1 && found.map((only) => <Redirect to={runUrl(only)} />)}
      {isLoaded && found && (
        <RunTable runs={found} coverage={`Looked for this exact ID in ${searched}.`} hasQueues />
      )}
      {selected && page && (
        <QueueRuns queue={selected} page={page} location={location} isCurrent={isLoaded} />
      )}
      {name === '' && <AllQueues rows={rows} total={total} filter={filter} />}
    </>
  );
}

type QueueTableProps = Pick<DataTableProps<QueueRow>, 'rows' | 'total' | 'filter'>;

function AllQueues({
  rows,
  ...table
}: Omit<QueueTableProps, 'rows'> & { readonly rows: readonly QueueRow[] | undefined }): JSX.Element {
  return (
    <>
      {rows?.length === 0 ? <GettingStarted area="jobs" /> : rows && <QueueTable rows={rows} {...table} />}
      <p class="dim">
        A queue whose runs have all finished may not be listed. Open it by name to see its history.
      </p>
      <QueryForm label="Queue" text="" verb="Open" onQuery={(text) => goTo(queueUrl(text.trim()))} />
    </>
  );
}

export function QueueTable(props: QueueTableProps): JSX.Element {
  return (
    <DataTable
      title="Queues"
      {...props}
      keyOf={(row) => row.name}
      columns={COLUMNS.filter(
        (column) => column !== BEHIND || props.rows.some(({ counts }) => counts.behind > 0),
      )}
      wordsOf={(row) => [row.name, row.schedule]}
      notesOf={queueNotes}
    />
  );
}

/** Returns the column that counts the runs in a state, under the name that a run's own page shows. */
function countColumn(state: MessageState, help: string): Column<QueueRow> {
  const name = STATE_NAMES[state];
  return {
    title: name.charAt(0).toUpperCase() + name.slice(1),
    help,
    kind: 'number',
    cellOf: ({ counts }) => countText(counts[state]),
  };
}

/** Shown only if a queue uses groups. */
const BEHIND = countColumn('behind', 'Jobs that wait for an earlier job of their group');

const COLUMNS: readonly Column<QueueRow>[] = [
  {
    title: 'Queue',
    cellOf: ({ name, isPaused }) => (
      <>
        <a href={queueUrl(name)}>{name}</a>
        {isPaused && <span class="tag">paused</span>}
      </>
    ),
  },
  countColumn('ready', 'Jobs that wait for a worker'),
  countColumn('delayed', 'Jobs that wait for a time, a retry, a signal or their children'),
  BEHIND,
  countColumn('received', 'Jobs that a worker has received'),
  {
    ...countColumn('failed', 'Dead letters: jobs that are not retried until you ask for it'),
    cellOf: ({ name, counts: { failed } }) =>
      failed === 0 ? (
        0
      ) : (
        <a class="sick" href={queueUrl(name, { state: 'failed' })}>
          {countText(failed)}
        </a>
      ),
  },
  { title: 'Oldest ready', kind: 'optional', cellOf: ({ oldest }) => oldest || '–' },
  {
    title: 'Next run',
    kind: 'optional',
    cellOf: ({ nextMs }) => (nextMs === undefined ? '–' : timeText(nextMs)),
  },
];
