import type { JSX } from 'preact';
import type { PlayView } from '../../../testing/simulation/play/play-view.ts';
import type { PlayAction } from '../../../testing/simulation/play/saved-run.ts';
import type { TimelineEvent } from '../play-protocol.ts';
import { reasonToWait } from './reason-to-wait.ts';
import type { Send } from './send-play-command.ts';
import { TimelineEvents } from './timeline-events.tsx';

const CALLS_MAX = 8;
const ACTIONS_MAX = 100;
const LINES_MAX = 12;

/** Lists client calls with their responses, latest first. */
export function CallList({ nodes, cuts, calls }: Pick<PlayView, 'nodes' | 'cuts' | 'calls'>): JSX.Element {
  return (
    <section class="card" aria-label="Client requests">
      <h2>Client requests</h2>
      {calls.length === 0 && <p class="dim">None yet. Press Put, and its result appears here.</p>}
      <ul class="calls" tabIndex={calls.length > 0 ? 0 : undefined}>
        {calls
          .slice(-CALLS_MAX)
          .toReversed()
          .map((call) => (
            <li key={call.number}>
              <CallResult call={call} nodes={nodes} cuts={cuts} />
            </li>
          ))}
      </ul>
    </section>
  );
}

/** Shows one client call, with its response or the reason why it has none yet. */
export function CallResult({
  call: { node, text, answer, isRefused, endUs },
  ...cluster
}: Pick<PlayView, 'nodes' | 'cuts'> & { readonly call: PlayView['calls'][number] }): JSX.Element {
  return (
    <>
      <strong>
        Node {node}: {text}
      </strong>{' '}
      <span class={isRefused ? 'sick' : endUs === undefined ? '' : 'fine'}>
        {answer ?? waitingText(reasonToWait(cluster, node))}
      </span>
    </>
  );
}

function waitingText(reason: string | undefined): string {
  return reason === undefined ? 'waiting for a response' : `no response: ${reason}`;
}

export function TimelineList({ timeline }: { readonly timeline: readonly TimelineEvent[] }): JSX.Element {
  return (
    <section class="card narration" aria-label="What happened" tabIndex={0}>
      <h2>What happened</h2>
      {timeline.length === 0 && <p class="dim">Nothing yet.</p>}
      <TimelineEvents lines={timeline.slice(-LINES_MAX).toReversed()} />
    </section>
  );
}

/** Lists all actions applied to the cluster. A click rewinds to just before the action. */
export function ActionList({
  actions,
  done,
  send,
}: {
  readonly actions: readonly PlayAction[];
  readonly done: number;
  readonly send: Send;
}): JSX.Element {
  const first = Math.max(0, actions.length - ACTIONS_MAX);
  return (
    <details>
      <summary>Your actions ({actions.length})</summary>
      {done < actions.length && (
        <p class="dim">The later actions replay as time passes, until you do something else.</p>
      )}
      <ol class="story">
        {actions.slice(first).map(({ atUs, text }, at) => (
          <li key={first + at} class={first + at < done ? '' : 'ahead'}>
            <button
              type="button"
              class="small"
              onClick={() => void send({ kind: 'go', toMs: Math.max(0, atUs - 1) / 1_000 })}
            >
              {(atUs / 1e6).toFixed(2)} s
            </button>{' '}
            <span>{text}</span>
          </li>
        ))}
      </ol>
    </details>
  );
}
