import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { ShownRun } from '../../sources/jobs-data.ts';
import { ActionButton } from '../action-button.tsx';
import { HealthMark } from '../health-mark.tsx';
import { timeText } from '../time-text.ts';
import { activityOf, runUrl, STATE_NAMES } from './run-table.tsx';
import { RunTimeline } from './run-timeline.tsx';
import { ShopLink } from './shop-records.tsx';

interface RunProps {
  readonly run: ShownRun;
}

export interface SelectedRunProps {
  /** The ID in the URL. */
  readonly id: string;
  readonly run: ShownRun | false;
  /** Whether the shop sends jobs to the run's queue. */
  readonly isOfOrders: boolean;
}

const KEEP_HISTORY = (
  <>
    To keep finished jobs, define the job with <code>history: 'summary'</code> or <code>'full'</code>.
  </>
);

/** Shows one run. If it leaves its queue without a history, its card stays, and so does an open dialog. */
export function SelectedRun({ id, run, isOfOrders }: SelectedRunProps): JSX.Element {
  const last = useRef(run);
  if (run) last.current = run;
  if (last.current) return <RunDetails run={last.current} hasLeft={!run} isOfOrders={isOfOrders} />;
  return (
    <p class="card">
      The queue does not have the run {id}, and has no history of it. A job that succeeds leaves its queue.{' '}
      {KEEP_HISTORY}
    </p>
  );
}

/** Shows a run's state and actions, why it has failed, and its timeline. */
function RunDetails({
  run,
  hasLeft,
  isOfOrders,
}: RunProps & { readonly hasLeft: boolean; readonly isOfOrders: boolean }): JSX.Element {
  const { id, customId, health, state, attempts, sentMs, endedMs, host, notUndone, input, result } = run;
  const { parent, version, restarts, inDoubt = [], unreadSignals = [] } = run.workflow ?? {};
  const orderId = isOfOrders ? /"orderId":(\d+)/.exec(input)?.[1] : undefined;
  const properties = {
    Number: customId && id,
    Status: !hasLeft && activityOf(run),
    Reason: run.stopReason,
    Order: orderId && <ShopLink to="order" id={Number(orderId)} />,
    Parent: parent && (
      <a href={runUrl(parent)}>
        {parent.queue} {parent.id}
      </a>
    ),
    Version: version,
    Restarts: restarts,
    Attempts: !hasLeft && attempts,
    Sent: timeText(sentMs),
    Ended: endedMs && timeText(endedMs),
    'Last host': host,
    'In doubt': inDoubt.join(', '),
    'Not undone': notUndone.join(', '),
    'Unread signals': unreadSignals.join(', '),
    Input: input && <code>{input}</code>,
    Result: result && <code>{result}</code>,
  };
  return (
    <>
      <section class="card" aria-label="Run">
        <h2>
          {!hasLeft && <HealthMark health={health} />}
          Run {customId || id}
          <span class={`tag ${hasLeft ? 'plain' : health}`}>
            {hasLeft ? 'left the queue' : STATE_NAMES[state]}
          </span>
        </h2>
        {hasLeft && (
          <p>This job has succeeded or was deleted, and its queue keeps no history of it. {KEEP_HISTORY}</p>
        )}
        <dl>
          {Object.entries(properties).flatMap(([name, value]) =>
            value ? [<dt>{name}</dt>, <dd>{value}</dd>] : [],
          )}
        </dl>
        {endedMs !== undefined && input === '' && (
          <p class="dim">
            The history has only a summary. A job with <code>history: 'full'</code> also retains its input,
            results, errors and reasons.
          </p>
        )}
        <Actions run={run} hasEnded={hasLeft || endedMs !== undefined} />
      </section>
      {!hasLeft && <Failure run={run} />}
      {!hasLeft && <RunTimeline run={run} />}
    </>
  );
}

function Failure({ run: { reason, failure } }: RunProps): JSX.Element | undefined {
  if (reason === '') return undefined;
  return (
    <section class="card is-sick" aria-label="Failure">
      <h2>
        {failure?.step === undefined ? 'Last failure' : `The step ${failure.step} failed`}
        {failure && <span class="dim"> at {timeText(failure.wallMs)}</span>}
      </h2>
      <p class="sick">{reason}</p>
      {failure?.stack !== undefined && (
        <pre tabIndex={0} aria-label="Stack trace">
          {failure.stack}
        </pre>
      )}
    </section>
  );
}

function Actions({ run, hasEnded }: RunProps & { readonly hasEnded: boolean }): JSX.Element {
  const { queue, id, customId, state, nextAttemptMs } = run;
  const [force, setForce] = useState(false);
  const hasSteps = run.workflow !== undefined || run.timeline.length > 0;
  const label = `run ${customId || id}`;
  return (
    <div class="controls">
      <ActionButton
        label="Retry"
        question={`Retry ${label}?${hasSteps ? ' It resumes at the step that failed.' : ''}`}
        buildAction={() => ({ kind: 'retry-run', queue, id })}
        isHidden={hasEnded || state !== 'failed'}
      />
      {run.workflow && <RetryFrom run={run} force={force} />}
      <ActionButton
        label="Run now"
        question={`Make the next attempt of ${label} now?`}
        buildAction={() => ({ kind: 'promote-run', queue, id })}
        isHidden={hasEnded || nextAttemptMs === undefined}
      />
      <ActionButton
        label="Cancel run"
        question={`Cancel ${label}? ${hasSteps ? 'A worker undoes the steps that it has completed.' : 'It gets no further attempt.'}`}
        buildAction={(reason) => ({ kind: 'cancel-run', queue, id, reason, force })}
        isHidden={hasEnded}
        asksReason
      />
      <label hidden={hasEnded || run.workflow === undefined}>
        <input type="checkbox" checked={force} onChange={() => setForce(!force)} /> Force: cancel after a
        pivot step, or repeat steps without an undo
      </label>
      {hasSteps && <SignalForm run={run} hasEnded={hasEnded} />}
    </div>
  );
}

function RetryFrom({ run, force }: RunProps & { readonly force: boolean }): JSX.Element {
  const { queue, id, customId, state, timeline } = run;
  const [step, setStep] = useState('');
  const steps = timeline.filter((each) => each.state === 'done' || each.state === 'failed');
  return (
    <>
      <label hidden={state !== 'failed'}>
        From step{' '}
        <select value={step} onChange={({ currentTarget }) => setStep(currentTarget.value)}>
          <option value="" />
          {steps.map(({ name }) => (
            <option value={name}>{name}</option>
          ))}
        </select>
      </label>
      <ActionButton
        label="Retry from step"
        question={`Undo ${step} and the later steps of run ${customId || id}, and repeat them?`}
        buildAction={() => ({ kind: 'retry-from', queue, id, step, force })}
        isHidden={state !== 'failed' || step === ''}
      />
    </>
  );
}

function SignalForm({
  run: { queue, id, customId, waitsFor },
  hasEnded,
}: RunProps & { readonly hasEnded: boolean }): JSX.Element {
  const [typed, setTyped] = useState<string>();
  const [data, setData] = useState('true');
  const name = typed ?? waitsFor[0] ?? '';
  return (
    <form class="controls range" onSubmit={(event) => event.preventDefault()}>
      <label hidden={hasEnded}>
        Signal <input value={name} onInput={({ currentTarget }) => setTyped(currentTarget.value)} />
      </label>
      <label hidden={hasEnded || name === ''}>
        with JSON <input value={data} onInput={({ currentTarget }) => setData(currentTarget.value)} />
      </label>
      <ActionButton
        label="Send signal"
        question={`Send the signal ${name} to run ${customId || id}?`}
        buildAction={() => ({ kind: 'signal-run', queue, id, name, data })}
        onDone={() => setTyped(undefined)}
        isHidden={hasEnded || name === ''}
        isDefault
      />
    </form>
  );
}
