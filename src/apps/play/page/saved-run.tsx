import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { MUTANT_NAMES, type MutantName } from '../../../testing/simulation/play/mutants.ts';
import { writeRun } from '../../../testing/simulation/play/run-text.ts';
import type { PlaySetup } from '../../../testing/simulation/play/saved-run.ts';
import type { Send } from './send-play-command.ts';

export interface SavedRunProps {
  readonly setup: PlaySetup;
  /** Returns the run so far, as text. */
  readonly textOf: () => string;
  readonly send: Send;
}

const NODES = [1, 2, 3, 4, 5, 6, 7, 8, 9];
const SEED_MAX = 1e9;

/** Saves the run as text, opens a saved run, or starts a new run. */
export function SavedRun({ setup, textOf, send }: SavedRunProps): JSX.Element {
  const [text, setText] = useState('');
  const file = useRef<HTMLAnchorElement>(null);
  const save = (): void => {
    const saved = textOf();
    setText(saved);
    const url = URL.createObjectURL(new Blob([saved], { type: 'text/plain' }));
    file.current?.setAttribute('href', url);
    file.current?.click();
    URL.revokeObjectURL(url);
  };
  return (
    <section class="card" aria-label="Runs">
      <h2>Runs</h2>
      <NewRun setup={setup} send={send} />
      <details>
        <summary>Save this run, or open another</summary>
        <p class="dim">
          A run is a short text. Replay it on any host: <code>npx kvorum play --scenario FILE</code>
        </p>
        <label>
          Text of a run
          <textarea
            rows={8}
            spellcheck={false}
            value={text}
            onInput={(event) => setText(event.currentTarget.value)}
          />
        </label>
        <div class="hands">
          <button type="button" onClick={() => setText(textOf())}>
            Show this run
          </button>
          <button type="button" onClick={save}>
            Save as a file
          </button>
          <button
            type="button"
            disabled={text.trim() === ''}
            onClick={() => void send({ kind: 'open', text })}
          >
            Open the text
          </button>
        </div>
        <a ref={file} download="cluster.run" hidden>
          Saved run
        </a>
      </details>
    </section>
  );
}

function NewRun({ setup, send }: Pick<SavedRunProps, 'setup' | 'send'>): JSX.Element {
  const [nodes, setNodes] = useState(setup.nodes);
  const [bug, setBug] = useState<MutantName | ''>(setup.bug ?? '');
  return (
    <div class="hands">
      <label>
        Nodes{' '}
        <select value={nodes} onChange={({ currentTarget }) => setNodes(Number(currentTarget.value))}>
          {NODES.map((count) => (
            <option key={count} value={count}>
              {count}
            </option>
          ))}
        </select>
      </label>
      <label>
        Planted bug{' '}
        <select value={bug} onChange={({ currentTarget }) => setBug(currentTarget.value as MutantName | '')}>
          <option value="">none</option>
          {MUTANT_NAMES.map((name) => (
            <option key={name} value={name}>
              {name}
            </option>
          ))}
        </select>
      </label>
      <button type="button" onClick={() => startRun(send, { nodes, ...(bug !== '' && { bug }) })}>
        New run
      </button>
    </div>
  );
}

/** Starts a run whose nodes have a planted bug. */
export function BugHunt({ send }: Pick<SavedRunProps, 'send'>): JSX.Element {
  return (
    <section class="card" aria-label="Bug hunt">
      <h2>Bug hunt</h2>
      <p class="dim">Run a cluster with a planted bug, and make it violate an invariant.</p>
      <div class="hands">
        {MUTANT_NAMES.map((bug, at) => (
          <button
            key={bug}
            type="button"
            onClick={() => startRun(send, { nodes: bug === 'cedar' ? 5 : 3, bug })}
          >
            Bug {at + 1}: {bug}
          </button>
        ))}
      </div>
    </section>
  );
}

function startRun(send: Send, setup: Omit<PlaySetup, 'seed'>): void {
  const seed = Math.floor(Math.random() * SEED_MAX);
  const text = writeRun({ setup: { ...setup, seed }, actions: [], endUs: 0, trace: undefined });
  void send({ kind: 'open', text, plays: true });
}
