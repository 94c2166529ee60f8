import type { JSX } from 'preact';
import type { HistoryDetail } from '../../../../core/machine/features/queue/run-types.ts';
import { plural } from '../../../../lib/text/plural.ts';
import type { QueueVerb } from '../../actions/action.ts';
import {
  type JobsData,
  type QueueRow,
  RUN_STATES,
  type RunsPage,
  type RunState,
} from '../../sources/jobs-data.ts';
import { ActionButton } from '../action-button.tsx';
import { countText } from '../page-filter.ts';
import { type PageLocation, urlWith } from '../page-location.ts';
import { timeText } from '../time-text.ts';
import { RunTable, STATE_NAMES } from './run-table.tsx';

/** Shows the state of a queue, and its actions. */
export function SelectedQueue({
  queue,
  subscriptions,
}: { readonly queue: QueueRow } & Pick<JobsData, 'subscriptions'>): JSX.Element {
  const { name, oldest, schedule, nextMs, isPaused, counts } = queue;
  const button = (label: string, verb: QueueVerb, question: string, isHidden = false): JSX.Element => (
    <ActionButton
      label={label}
      question={question}
      buildAction={() => ({ kind: 'queue', queue: name, verb })}
      isHidden={isHidden}
    />
  );
  return (
    <section class="card" aria-label="Queue">
      <h2>{name}</h2>
      <p class="dim">
        {countText(counts.ready)} {STATE_NAMES.ready}
        {oldest !== '' && `, the oldest for ${oldest}`}
        {isPaused && ' · paused'}
        {schedule !== '' && ` · runs at ${schedule}`}
        {nextMs !== undefined && `, next at ${timeText(nextMs)}`}
      </p>
      {subscriptions.map(({ event, history }) => (
        <p key={event}>
          The shop sends a job for each {event}. <HistoryNote history={history} />
        </p>
      ))}
      {queueNotes(queue).map((note) => (
        <p class="warning">{note}</p>
      ))}
      <p class="controls">
        {button('Retry failed', 'return', `Retry all failed jobs of ${name}?`, counts.failed === 0)}
        {schedule !== '' && button('Run now', 'run', `Run ${name} now?`)}
        {isPaused
          ? button(
              'Resume queue',
              'resume',
              `Resume the queue ${name}, so that workers start its jobs again?`,
            )
          : button('Pause queue', 'pause', `Pause the queue ${name}? Running jobs continue.`)}
      </p>
    </section>
  );
}

/** Says what a subscription retains of its finished jobs, and how to retain more. */
export function HistoryNote({ history }: { readonly history: HistoryDetail | undefined }): JSX.Element {
  if (history === 'full') return <>Finished jobs stay in the history.</>;
  return (
    <>
      {history === undefined
        ? 'The queue keeps no history, so a job that has succeeded is not listed.'
        : 'The history keeps only summaries, which do not name the order.'}{' '}
      To keep finished jobs with their orders, subscribe a job with <code>history: 'full'</code>, or use{' '}
      <code>--history full</code>.
    </>
  );
}

/** Returns notes on missed or skipped runs, and on jobs that keep failing. */
export function queueNotes({ missedMs, skippedRuns = 0, failing }: QueueRow): readonly string[] {
  const { count = 0, reason = '', unread = 0 } = failing ?? {};
  return [
    missedMs === undefined ? '' : `No worker has started the run scheduled for ${timeText(missedMs)}.`,
    skippedRuns === 0
      ? ''
      : `The schedule has skipped ${plural(skippedRuns, 'run')} while an earlier one was open.`,
    count === 0 ? '' : `${plural(count, 'job keeps', 'jobs keep')} failing: ${reason}`,
    unread === 0 ? '' : `Not checked for repeated failures: ${plural(unread, 'newer job')}.`,
  ].filter((note) => note !== '');
}

export interface QueueRunsProps {
  readonly queue: QueueRow;
  readonly page: RunsPage;
  readonly location: PageLocation;
  /** Whether the page belongs to the current URL, rather than to the previous one. */
  readonly isCurrent: boolean;
}

/** Lists the runs of a queue, in all states or in one. */
export function QueueRuns({ queue, page, location, isCurrent }: QueueRunsProps): JSX.Element {
  const counts: Partial<Record<RunState, number>> = queue.counts;
  const chosen = location.get('state') ?? '';
  const link = (state: string, label: string): JSX.Element => (
    <a
      key={state}
      href={urlWith(location, { state, skip: undefined })}
      aria-current={state === chosen || undefined}
    >
      {label}
    </a>
  );
  return (
    <section>
      <nav aria-label="Run states">
        {link('', 'all')}
        {RUN_STATES.filter((state) => counts[state] !== 0 || state === chosen).map((state) =>
          link(state, `${STATE_NAMES[state]} ${counts[state]?.toLocaleString('en') ?? ''}`),
        )}
      </nav>
      <RunTable runs={page.runs} coverage={isCurrent ? coverageOf(page, location) : 'Loading…'} />
      <p class="controls">
        {location.has('skip') && <a href={urlWith(location, { skip: undefined })}>First page</a>}
        {page.next > 0 && (
          <a key="next" rel="next" href={urlWith(location, { skip: String(page.next) })}>
            Next page
          </a>
        )}
      </p>
    </section>
  );
}

function coverageOf({ searched, isComplete, next }: RunsPage, location: PageLocation): string {
  if (next > 0) return 'The next page has more.';
  if (!isComplete)
    return `Searched only the first ${countText(searched)} runs. Choose a state, or find a run by its ID.`;
  return location.has('q') ? `Searched all ${countText(searched)} runs in the selected states.` : '';
}
