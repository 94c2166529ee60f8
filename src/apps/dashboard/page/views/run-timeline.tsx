import type { JSX } from 'preact';
import { MINUTE_MS, SECOND_MS } from '../../../../lib/base/time-units.ts';
import type { ShownRun, TimelineStep } from '../../sources/jobs-data.ts';
import { coarseDuration } from '../../view/coarse-duration.ts';
import { DataTable } from '../data-table.tsx';
import { TimeBar } from '../time-bar.tsx';
import { timeText } from '../time-text.ts';
import { runUrl } from './run-table.tsx';

/** A step with the times between which it ran or waited, in ms since 1970. */
interface Span extends TimelineStep {
  readonly startMs: number;
  readonly endMs: number;
}

/** A sleep ends as `timed-out` too, which is no failure. */
const LABELS: Readonly<Record<string, string>> = { 'timed-out': 'time elapsed', 'gave-up': 'gave up' };

/** Draws the steps and waits of a run as a waterfall, with their results and errors. */
export function RunTimeline({ run }: { readonly run: ShownRun }): JSX.Element | undefined {
  const spans = run.timeline.map((step): Span => {
    const isOpen = step.state === 'waiting' || step.state === 'running';
    const endMs = isOpen ? Math.max(step.wallMs, Date.now()) : (step.doneWallMs ?? step.wallMs);
    const stop = step.state === 'gave-up' && run.stopReason !== '' && { name: run.stopReason };
    return { ...step, ...stop, startMs: step.startedWallMs ?? step.wallMs, endMs };
  });
  if (spans.length === 0) return undefined;
  const wholeMs = Math.max(...spans.map(({ endMs }) => endMs)) - run.sentMs;
  const labels = run.state === 'cancelled' ? { ...LABELS, 'gave-up': 'cancelled' } : LABELS;
  const positions = new Map(spans.map((span, at) => [span, at]));
  return (
    <DataTable
      title="Timeline"
      rows={spans}
      keyOf={(span) => String(positions.get(span))}
      columns={[
        {
          title: 'Step',
          cellOf: ({ name, parents = [], child }) =>
            child === undefined ? [...parents, name].join(' › ') : <a href={runUrl(child)}>{name}</a>,
        },
        {
          title: 'State',
          cellOf: ({ state, inDoubt }) => (
            <span class={colourOf(state)}>{inDoubt ? 'in doubt' : (labels[state] ?? state)}</span>
          ),
        },
        { title: 'Attempts', kind: 'number', cellOf: ({ attempts = 1 }) => attempts },
        { title: 'Started', kind: 'optional number', cellOf: ({ startMs }) => timeText(startMs) },
        {
          title: 'Took',
          kind: 'number',
          cellOf: ({ state, startMs, endMs, doneWallMs }) =>
            state === 'undone' && doneWallMs === undefined ? '–' : tookText(endMs - startMs),
        },
        {
          title: 'Since the run was sent',
          kind: 'optional waterfall',
          cellOf: ({ state, startMs, endMs }) => (
            <TimeBar
              startMs={startMs - run.sentMs}
              durationMs={endMs - startMs}
              wholeMs={wholeMs}
              kind={colourOf(state)}
            />
          ),
        },
      ]}
      notesOf={({ state, result, error, untilWallMs }) => [
        ...(untilWallMs === undefined ||
        (state !== 'waiting' && error === undefined) ||
        run.state === 'failed'
          ? []
          : [`${state === 'waiting' ? 'Until' : 'Next attempt at'} ${timeText(untilWallMs)}`]),
        ...(result === '' ? [] : [<code>{result}</code>]),
        ...(error === undefined ? [] : [<StepError error={error} />]),
      ]}
      keepsOrder
    />
  );
}

function StepError({ error }: { readonly error: NonNullable<TimelineStep['error']> }): JSX.Element {
  return (
    <details>
      <summary class="sick">{error.message}</summary>
      <pre class="command">{error.stack ?? 'The error has no stack trace.'}</pre>
    </details>
  );
}

function colourOf(state: TimelineStep['state']): string {
  if (state === 'done' || state === 'signalled') return 'fine';
  return state === 'failed' || state === 'retrying' || state === 'gave-up' ? 'sick' : '';
}

function tookText(timeMs: number): string {
  if (timeMs < SECOND_MS) return `${Math.round(timeMs)} ms`;
  return timeMs < MINUTE_MS ? `${Math.floor(timeMs / SECOND_MS)} s` : coarseDuration(timeMs);
}
