import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { NodeView } from '../../../testing/simulation/play/play-view.ts';
import type { Frame } from '../../../testing/simulation/scenario/scenario-frames.ts';
import { Picture } from './picture.tsx';
import { Prose } from './prose.tsx';
import { SmoothTime } from './smooth-time.ts';

/** A frozen clock: in a scenario frame, in-flight messages do not move. */
const STILL = new SmoothTime();

export interface ScenarioPlayerProps {
  readonly frames: readonly Frame[];
  readonly onClose: () => void;
}

/** Shows a scenario of the Raft core frame by frame. */
export function ScenarioPlayer({ frames, onClose }: ScenarioPlayerProps): JSX.Element | null {
  const [at, setAt] = useState(0);
  const [chosen, setChosen] = useState(1);
  const frame = frames[Math.min(at, frames.length - 1)];
  if (frame === undefined) return null;
  const node = frame.nodes.find(({ id }) => id === chosen) ?? frame.nodes[0];
  return (
    <main>
      <div class="stage">
        <section class="time" aria-label="Steps">
          <button type="button" disabled={at === 0} onClick={() => setAt(at - 1)}>
            Back
          </button>
          <button
            type="button"
            class="main"
            disabled={at === frames.length - 1}
            onClick={() => setAt(at + 1)}
          >
            Next
          </button>
          <label class="slider">
            <span class="number">
              {at + 1} of {frames.length}
            </span>
            <input
              type="range"
              aria-label="Step of the scenario"
              min="0"
              max={frames.length - 1}
              value={at}
              onInput={({ currentTarget }) => setAt(Number(currentTarget.value))}
            />
          </label>
          <button type="button" onClick={onClose}>
            Back to the cluster
          </button>
        </section>
        <Picture view={{ ...frame, ended: [] }} time={STILL} chosen={chosen} onChoose={setChosen} />
      </div>
      <div class="side">
        <section class="card hint" aria-label="Scenario">
          <h2>Scenario</h2>
          <p>{frame.comment}</p>
          <p role="status">
            Line {frame.line}: <code>{frame.command}</code> <Prose text={frame.does} />.
          </p>
          {frame.printed.length > 0 && <pre>{frame.printed.join('\n')}</pre>}
        </section>
        <Commands frames={frames} frame={frame} onChoose={(next) => setAt(frames.indexOf(next))} />
        {node !== undefined && <LogOf node={node} />}
      </div>
    </main>
  );
}

interface CommandsProps {
  readonly frames: readonly Frame[];
  readonly frame: Frame;
  readonly onChoose: (frame: Frame) => void;
}

/** Lists the scenario commands under the same comment as the current frame. Each links to the frame after it has run. */
function Commands({ frames, frame, onChoose }: CommandsProps): JSX.Element {
  const last = frames.filter(
    ({ line, comment }, at) => comment === frame.comment && frames[at + 1]?.line !== line,
  );
  return (
    <nav class="lessons" aria-label="Commands">
      <ol>
        {last.map((each) => (
          <li key={each.line}>
            <button
              type="button"
              class="link"
              aria-current={each.line === frame.line ? 'step' : undefined}
              onClick={() => onChoose(each)}
            >
              {each.command}
            </button>
          </li>
        ))}
      </ol>
    </nav>
  );
}

function LogOf({ node: { id, term, votedFor, entries } }: { readonly node: NodeView }): JSX.Element {
  return (
    <section class="card" aria-label={`Node ${id}`}>
      <h2>Node {id}</h2>
      <p>
        Term {term}, {votedFor === undefined ? 'no vote' : `voted for node ${votedFor}`}
      </p>
      <ol class="entries">
        {entries.map(({ index, term: of, text }) => (
          <li key={index}>
            Entry {index}, term {of}
            {text === '' ? '' : `: ${text}`}
          </li>
        ))}
      </ol>
    </section>
  );
}
