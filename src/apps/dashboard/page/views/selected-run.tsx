import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { ShownRun } from '../../sources/jobs-data.ts';
import { ActionButton } from '../action-button.tsx';
import { HealthMark } from '../health-mark.tsx';
import { timeText } from '../time-text.ts';
import { activityOf, runUrl, STATE_NAMES } from './run-table.tsx';
import { RunTimeline } from './run-timeline.tsx';

interface RunProps {
  readonly run: ShownRun;
}

/** Shows one run: its state and actions, why it has failed, and its timeline. */
export function SelectedRun({ run }: RunProps): JSX.Element {
  const { id, customId, health, state, attempts, sentMs, endedMs, host, notUndone, input, result } = run;
  const { parent, version, restarts, inDoubt = [], unreadSignals = [] } = run.workflow ?? {};
  const properties = {
    Number: customId && id,
    Status: activityOf(run),
    Parent: parent && (
      <a href={runUrl(parent)}>
        {parent.queue} {parent.id}
      </a>
    ),
    Version: version,
    Restarts: restarts,
    Attempts: attempts,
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
          <HealthMark health={health} />
          Run {customId || id}
          <span class={`tag ${health}`}>{STATE_NAMES[state]}</span>
        </h2>
        <dl>
          {Object.entries(properties).flatMap(([name, value]) =>
            value ? [<dt>{name}</dt>, <dd>{value}</dd>] : [],
          )}
        </dl>
        {endedMs !== undefined && input === '' && (
          <p class="dim">
            The history has only a summary. A job with <code>history: 'full'</code> also retains its input,
            results and errors.
          </p>
        )}
        <Actions run={run} />
      </section>
      <Failure run={run} />
      <RunTimeline run={run} />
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

function Actions({ run }: RunProps): JSX.Element {
  const { queue, id, customId, state, endedMs, nextAttemptMs } = run;
  const [force, setForce] = useState(false);
  const hasEnded = endedMs !== undefined;
  const label = `run ${customId || id}`;
  return (
    <div class="controls">
      <ActionButton
        label="Retry"
        question={`Retry ${label}? It resumes at the step that failed.`}
        buildAction={() => ({ kind: 'retry-run', queue, id })}
        isHidden={state !== 'failed'}
      />
      {run.workflow && <RetryFrom run={run} force={force} />}
      <ActionButton
        label="Run now"
        question={`Make the next attempt of ${label} now?`}
        buildAction={() => ({ kind: 'promote-run', queue, id })}
        isHidden={nextAttemptMs === undefined}
      />
      <ActionButton
        label="Cancel run"
        question={`Cancel ${label}? A worker undoes the steps that it has completed.`}
        buildAction={(reason) => ({ kind: 'cancel-run', queue, id, reason, force })}
        isHidden={hasEnded}
        asksReason
      />
      <label hidden={hasEnded || run.workflow === undefined}>
        <input type="checkbox" checked={force} onChange={() => setForce(!force)} /> Force: cancel after a
        pivot step, or repeat steps without an undo
      </label>
      <SignalForm run={run} />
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

function SignalForm({ run: { queue, id, customId, endedMs, waitsFor } }: RunProps): JSX.Element {
  const [typed, setTyped] = useState<string>();
  const [data, setData] = useState('true');
  const name = typed ?? waitsFor[0] ?? '';
  const hasEnded = endedMs !== undefined;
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
