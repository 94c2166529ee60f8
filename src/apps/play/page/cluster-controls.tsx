import type { JSX } from 'preact';
import type { MessageView, NodeView } from '../../../testing/simulation/play/play-view.ts';
import type { PlayAction } from '../../../testing/simulation/play/saved-run.ts';
import type { PlayGuide } from '../play-protocol.ts';

export interface ClusterControlsProps {
  readonly guide: PlayGuide;
  /** Sides of the split that a button makes, such as `1,2/3,4,5`; undefined for a single node. */
  readonly split: string | undefined;
  /** Actions applied so far. The latest action of each kind determines the current setting. */
  readonly actions: readonly PlayAction[];
  /** In-flight messages that the user can drop or delay. */
  readonly messages: readonly MessageView[];
  readonly onAction: (text: string) => void;
}

const LOSSES = [0, 5, 20, 50];
const RATES = [0, 1, 5, 20, 100];
const MESSAGES_MAX = 30;
const HOLD_MS = 1_000;

/** Controls for all actions that affect the whole cluster. */
export function ClusterControls(props: ClusterControlsProps): JSX.Element {
  const { guide, split, actions, messages, onAction } = props;
  const button = (label: string, action: string): JSX.Element => (
    <button type="button" onClick={() => onAction(action)}>
      {label}
    </button>
  );
  return (
    <section class="card" aria-label="Whole cluster">
      <h2>Whole cluster</h2>
      <div class="hands">
        {split !== undefined && button(`Split ${split}`, `cut ${split}`)}
        {button('Restore all links', 'heal')}
        {button('Add a node', 'add')}
        {button('Cut the power', 'power')}
      </div>
      <AmountSelect
        label="Message loss"
        verb="loss"
        amounts={LOSSES}
        unit="%"
        actions={actions}
        onAction={onAction}
      />
      <AmountSelect
        label="Random requests"
        verb="trade"
        amounts={RATES}
        unit="a second"
        actions={actions}
        onAction={onAction}
      />
      <FaultChoice faults={guide.faults} latest={latest(actions, 'faults')} onAction={onAction} />
      {messages.length > 0 && (
        <details>
          <summary>{messages.length} messages in flight</summary>
          <ul>
            {messages.slice(0, MESSAGES_MAX).map(({ number, from, to, kind }) => (
              <li key={number} class="line">
                {from} to {to}: {kind}
                <span class="hands">
                  <button
                    type="button"
                    class="small"
                    aria-label={`Drop message ${number}`}
                    onClick={() => onAction(`lose ${number}`)}
                  >
                    Drop
                  </button>
                  <button
                    type="button"
                    class="small"
                    aria-label={`Delay message ${number} for a second`}
                    onClick={() => onAction(`hold ${number} ${HOLD_MS}`)}
                  >
                    Delay
                  </button>
                </span>
              </li>
            ))}
          </ul>
        </details>
      )}
    </section>
  );
}

interface AmountSelectProps extends Pick<ClusterControlsProps, 'actions' | 'onAction'> {
  readonly label: string;
  /** Name of the action that sets the amount. */
  readonly verb: string;
  readonly amounts: readonly number[];
  readonly unit: string;
}

/** Divides the nodes into a smaller and a larger side. */
export function splitOf(nodes: readonly NodeView[]): string | undefined {
  const ids = nodes.filter(({ state }) => state !== 'gone').map(({ id }) => id);
  const half = Math.floor(ids.length / 2);
  return half === 0 ? undefined : `${ids.slice(0, half).join()}/${ids.slice(half).join()}`;
}

function AmountSelect({ label, verb, amounts, unit, actions, onAction }: AmountSelectProps): JSX.Element {
  const now = Number(latest(actions, verb) ?? 0);
  return (
    <label class="line">
      {label}{' '}
      <select value={now} onChange={({ currentTarget }) => onAction(`${verb} ${currentTarget.value}`)}>
        {[...new Set([...amounts, now])].map((amount) => (
          <option key={amount} value={amount}>
            {amount === 0 ? 'none' : `${amount} ${unit}`}
          </option>
        ))}
      </select>
    </label>
  );
}

/** Returns the arguments of the latest action of a kind. */
function latest(actions: readonly PlayAction[], verb: string): string | undefined {
  return actions.findLast(({ text }) => text.startsWith(`${verb} `))?.text.slice(verb.length + 1);
}

/** Selects the faults that are injected automatically. */
function FaultChoice({
  faults,
  latest: faultList = 'none',
  onAction,
}: {
  readonly faults: readonly string[];
  readonly latest: string | undefined;
  readonly onAction: (text: string) => void;
}): JSX.Element {
  const chosen = faultList === 'none' ? [] : faultList.split(',');
  const choose = (next: readonly string[]): void => onAction(`faults ${next.join(',') || 'none'}`);
  return (
    <details>
      <summary>Random faults{chosen.length > 0 && ` (${chosen.length})`}</summary>
      <fieldset class="faults">
        <legend class="dim">One is injected about every five seconds.</legend>
        {faults.map((fault) => (
          <label key={fault}>
            <input
              type="checkbox"
              checked={chosen.includes(fault)}
              onChange={() =>
                choose(chosen.includes(fault) ? chosen.filter((each) => each !== fault) : [...chosen, fault])
              }
            />{' '}
            {fault}
          </label>
        ))}
      </fieldset>
    </details>
  );
}
