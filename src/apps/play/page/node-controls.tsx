import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { NodeView, PlayView } from '../../../testing/simulation/play/play-view.ts';
import { cellClass } from './picture.tsx';

export interface NodeControlsProps extends Pick<PlayView, 'nodes' | 'cuts'> {
  readonly node: NodeView;
  readonly onAction: (text: string) => void;
}

const DISKS = { well: 'is healthy', slow: 'is slow', full: 'is full', lies: 'lies about its writes' };

/** Controls for all actions that affect one node. */
export function NodeControls({ nodes, cuts, node, onAction }: NodeControlsProps): JSX.Element {
  const { id, state, disk } = node;
  const isUp = state !== 'down';
  const button = (label: string, action: string): JSX.Element => (
    <button type="button" onClick={() => onAction(action)}>
      {label}
    </button>
  );
  const others = nodes.filter((other) => other.id !== id && other.state !== 'gone').map((other) => other.id);
  const isAlone = others.every((other) => isCut(cuts, id, other) && isCut(cuts, other, id));
  return (
    <section class="card" aria-label={`Node ${id}`}>
      <h2>
        Node {id} <span class="dim">{state}</span>
      </h2>
      <div class="hands">
        {isUp ? button('Kill', `kill ${id}`) : button('Start', `start ${id}`)}
        {state === 'paused' ? button('Resume', `resume ${id}`) : button('Pause', `pause ${id}`)}
        {isAlone ? button('Reconnect', `join ${id}`) : button('Isolate', `cut ${id}`)}
        {button('Make leader', `lead ${id}`)}
        {button('Remove', `remove ${id}`)}
        {button('Wipe disk', `wipe ${id}`)}
      </div>
      <label>
        Disk{' '}
        <select value={disk} onChange={({ currentTarget }) => onAction(`disk ${id} ${currentTarget.value}`)}>
          {Object.entries(DISKS).map(([name, says]) => (
            <option key={name} value={name}>
              {says}
            </option>
          ))}
        </select>
      </label>
      <ClientForm node={id} onAction={onAction} />
      <details>
        <summary>Links, including one-way cuts</summary>
        {others.map((other) => (
          <LinkSelect key={other} cuts={cuts} ends={[id, other]} onAction={onAction} />
        ))}
      </details>
      <details>
        <summary>Log</summary>
        <ol class="entries">
          {node.entries.toReversed().map(({ index, term, text }) => (
            <li key={index}>
              <span class={cellClass(index, node)}>{index}</span> term {term}: {text}
            </li>
          ))}
        </ol>
      </details>
    </section>
  );
}

function isCut(cuts: PlayView['cuts'], from: NodeId, to: NodeId): boolean {
  return cuts.some(([one, other]) => one === from && other === to);
}

interface LinkSelectProps extends Pick<NodeControlsProps, 'cuts' | 'onAction'> {
  readonly ends: readonly [NodeId, NodeId];
}

function LinkSelect({ cuts, ends: [id, other], onAction }: LinkSelectProps): JSX.Element {
  const out = isCut(cuts, id, other);
  const back = isCut(cuts, other, id);
  const choose = (value: string): void => {
    if (out || back) onAction(`join ${id} ${other}`);
    if (value !== 'whole') onAction(`cut ${value}`);
  };
  const values = { whole: 'whole', both: `${id} ${other}`, out: `${id}>${other}`, back: `${other}>${id}` };
  const now = out && back ? values.both : out ? values.out : back ? values.back : values.whole;
  return (
    <label class="line">
      To node {other}{' '}
      <select value={now} onChange={({ currentTarget }) => choose(currentTarget.value)}>
        <option value={values.whole}>connected</option>
        <option value={values.both}>cut</option>
        <option value={values.out}>
          cut from {id} to {other}
        </option>
        <option value={values.back}>
          cut from {other} to {id}
        </option>
      </select>
    </label>
  );
}

/** Form for calls made by the client attached to a node. */
function ClientForm({
  node,
  onAction,
}: {
  readonly node: NodeId;
  readonly onAction: (text: string) => void;
}): JSX.Element {
  const [key, setKey] = useState('colour');
  const [value, setValue] = useState('red');
  const calls = { get: 'Get', watch: 'Watch', lock: 'Lock', unlock: 'Unlock' };
  return (
    <form
      class="client"
      aria-label={`Client at node ${node}`}
      onSubmit={(event) => {
        event.preventDefault();
        onAction(`put ${node} ${key} ${value}`);
      }}
    >
      <label>
        Key{' '}
        <input
          value={key}
          maxLength={100}
          required
          pattern="\S+"
          title="A key without spaces"
          onInput={(event) => setKey(event.currentTarget.value)}
        />
      </label>
      <label>
        Value <input value={value} maxLength={100} onInput={(event) => setValue(event.currentTarget.value)} />
      </label>
      <div class="hands">
        <button type="submit" class="main">
          Put
        </button>
        {Object.entries(calls).map(([verb, label]) => (
          <button
            key={verb}
            type="button"
            onClick={({ currentTarget }) =>
              currentTarget.form?.reportValidity() && onAction(`${verb} ${node} ${key}`)
            }
          >
            {label}
          </button>
        ))}
      </div>
    </form>
  );
}
