import type { JSX } from 'preact';
import type { RunRow, RunState } from '../../sources/jobs-data.ts';
import { type Column, DataTable } from '../data-table.tsx';
import { urlWith } from '../page-location.ts';
import { timeText } from '../time-text.ts';

/** The one name of each state on all pages. The dashboard's guide maps these to the names of the command line. */
export const STATE_NAMES: Readonly<Record<RunState, string>> = {
  failed: 'failed',
  'gave-up': 'gave up',
  received: 'running',
  delayed: 'delayed',
  ready: 'ready',
  behind: 'behind in group',
  cancelled: 'cancelled',
  deleted: 'deleted',
  completed: 'completed',
};

/** Returns the URL of a queue, with some parameters. */
export function queueUrl(queue: string, changes: Readonly<Record<string, string>> = {}): string {
  return urlWith(new URLSearchParams(), { view: 'jobs', queue, ...changes });
}

export function runUrl({ queue, id }: Pick<RunRow, 'queue' | 'id'>): string {
  return queueUrl(queue, { run: String(id) });
}

export interface RunTableProps {
  readonly runs: readonly RunRow[];
  /** Says which runs were searched. */
  readonly coverage: string;
  readonly hasQueues?: boolean;
}

export function RunTable({ runs, coverage, hasQueues = false }: RunTableProps): JSX.Element {
  return (
    <DataTable
      title="Runs"
      empty="No run was found."
      rows={runs}
      keyOf={({ queue, id }) => `${id} ${queue}`}
      columns={
        hasQueues
          ? COLUMNS.toSpliced(1, 0, { title: 'Queue', kind: 'long', cellOf: ({ queue }) => queue })
          : COLUMNS
      }
      coverage={coverage}
      notesOf={(run) => [run.reason, activityOf(run)].filter((note) => note !== '')}
      keepsOrder
    />
  );
}

const COLUMNS: readonly Column<RunRow>[] = [
  { title: 'Run', cellOf: (run) => <a href={runUrl(run)}>{run.customId || run.id}</a> },
  { title: 'State', cellOf: ({ state }) => STATE_NAMES[state] },
  { title: 'Steps', kind: 'optional long', cellOf: ({ steps }) => steps || '–' },
  { title: 'Input', kind: 'optional dim long', cellOf: ({ input }) => input },
  { title: 'Attempts', kind: 'number', cellOf: ({ attempts }) => attempts },
  { title: 'Sent', kind: 'optional number', cellOf: ({ sentMs }) => timeText(sentMs) },
];

/** Says what a run is doing or waiting for; empty if its state says all. */
export function activityOf(run: RunRow): string {
  const { state, waitsFor, wakeMs, nextAttemptMs, children, attempts, host, progress } = run;
  if (state === 'received') return [host && `Runs on ${host}`, progress].filter(Boolean).join(' · ');
  if (state !== 'delayed') return '';
  const until = wakeMs === undefined ? '' : `until ${timeText(wakeMs)}`;
  const activities = [
    nextAttemptMs !== undefined && `Next attempt at ${timeText(nextAttemptMs)}`,
    waitsFor.length > 0 && `Waits for signal ${waitsFor.join(' or ')}${until && `, ${until}`}`,
    waitsFor.length === 0 && until && `Sleeps ${until}`,
    children > 0 && 'Waits for its children',
  ];
  return (
    activities.filter(Boolean).join(' · ') || (attempts > 0 ? 'Waits for a retry' : 'Waits for its time')
  );
}
