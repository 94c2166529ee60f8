import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { FailureView, PlayView } from '../../../testing/simulation/play/play-view.ts';
import type { TimelineEvent } from '../play-protocol.ts';
import type { Send } from './send-play-command.ts';
import { TimelineEvents } from './timeline-events.tsx';

export interface InvariantStatusProps {
  readonly view: Omit<PlayView, 'deeds'>;
  readonly timeline: readonly TimelineEvent[];
  readonly send: Send;
}

/** Number of most recent timeline events shown with an invariant violation. */
const STEPS = 8;
const BACK_MS = 3_000;

/** Plain-language descriptions of invariant violations, by the name of the check that detects them. */
const VIOLATION_TEXTS: Readonly<Record<string, string>> = {
  'election safety': 'Two nodes were leader in the same term.',
  'elected by a majority': 'A node became leader without the votes of a majority.',
  'one vote per term': 'A node voted for two candidates in one term.',
  'election restriction': 'A node voted for a candidate whose log is less up to date than its own.',
  'never backwards': 'A node lost state that it must never lose.',
  'promises are kept': 'A node voted while it was required to wait.',
  'leader append-only': 'A leader has changed or deleted an entry of its own log.',
  'log matching': 'Two logs differ before an entry that they share.',
  'leader completeness': 'A new leader lacks an entry that was committed before.',
  'state machine safety': 'Two nodes committed different entries at the same index.',
  'committed is durable on a majority':
    'An entry counts as committed, but a majority does not have it on disk.',
  'committed by acknowledgement': 'A leader counts an entry as stored on a node that never acknowledged it.',
  'durable before the answer': 'A node acknowledged an entry before it was on disk.',
  'acknowledged is sent': 'A node acknowledged an entry that was never sent to it.',
  'reads are confirmed': 'A leader served a read without confirming that it is still the leader.',
  'lease safety': 'A node was elected while another one could still serve reads as the leader.',
  linearizability:
    'The responses to clients are not linearizable: a client read a stale value as the latest.',
  'exactly once': 'A write has taken effect twice, or not at all.',
  'replicas are equal': 'Two nodes with the same log have different data.',
  'every request is answered': 'A request got no response, although the cluster was healthy again.',
  'progress after the faults': 'The cluster did not recover, although all faults were cleared.',
};

/** Shows an invariant violation or, if the run has a planted bug (mutant), asks the user to find it. */
export function InvariantStatus({ view, timeline, send }: InvariantStatusProps): JSX.Element | null {
  const { failure, setup } = view;
  if (failure !== undefined) return <Failure failure={failure} timeline={timeline} send={send} />;
  if (setup.bug === undefined) return null;
  return (
    <p class="card hint">
      <strong>These nodes have a planted bug.</strong> Find it: inject faults until the cluster violates an
      invariant. The page then stops and says which one.
    </p>
  );
}

function Failure({
  failure: { property, detail, atMs, bug },
  timeline,
  send,
}: {
  readonly failure: FailureView;
  readonly timeline: readonly TimelineEvent[];
  readonly send: Send;
}): JSX.Element {
  const card = useRef<HTMLElement>(null);
  // Scrolls the card into view, since the controls are further down the page.
  useLayoutEffect(() => card.current?.scrollIntoView({ block: 'nearest' }), []);
  return (
    <section class="card failure" role="alert" ref={card}>
      <h2 class="sick">Invariant violated: {describeViolation(property)}</h2>
      {bug !== undefined && (
        <p>
          <strong>You have found the planted bug.</strong> {bug}
        </p>
      )}
      <h3>What led to it</h3>
      <TimelineEvents lines={timeline.slice(-STEPS)} />
      <details>
        <summary>Details of the check</summary>
        <p class="long">{detail}</p>
      </details>
      <div class="controls">
        <button type="button" onClick={() => void send({ kind: 'go', toMs: Math.max(0, atMs - BACK_MS) })}>
          Rewind 3 s
        </button>
      </div>
    </section>
  );
}

export function InvariantCheckCard({ send }: { readonly send: Send }): JSX.Element {
  return (
    <section class="card" aria-label="Checker">
      <h2>Checker</h2>
      <p class="dim">
        Every invariant is checked after each turn. The checker also tests recovery: it clears all faults in a
        copy of the run.
      </p>
      <div class="hands">
        <button type="button" onClick={() => void send({ kind: 'judge' })}>
          Check now
        </button>
      </div>
    </section>
  );
}

function describeViolation(property: string): string {
  if (property.endsWith('Error')) return "A node's code threw an error.";
  return VIOLATION_TEXTS[property] ?? `The invariant “${property}” is violated.`;
}
