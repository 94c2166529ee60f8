import type { JSX } from 'preact';
import { useCallback, useMemo, useState } from 'preact/hooks';
import type { PlayView } from '../../../testing/simulation/play/play-view.ts';
import { Brand } from '../../shared/page/brand.tsx';
import type { PlayGuide } from '../play-protocol.ts';
import { ClusterControls, splitOf } from './cluster-controls.tsx';
import { headlineOf } from './headline.ts';
import { InvariantStatus, InvariantCheckCard } from './invariant-status.tsx';
import { LessonStep, Lessons } from './lessons.tsx';
import { NodeControls } from './node-controls.tsx';
import { Picture } from './picture.tsx';
import type { PageSnapshot } from './play-state.ts';
import { Prose } from './prose.tsx';
import { CallList, ActionList, TimelineList } from './run-lists.tsx';
import { BugHunt, SavedRun } from './saved-run.tsx';
import { ScenarioPlayer } from './scenario-player.tsx';
import { NO_RESPONSE, type Send } from './send-play-command.ts';
import type { SmoothTime } from './smooth-time.ts';
import { TimeBar } from './time-bar.tsx';
import { useLesson } from './use-lesson.ts';

export interface AppProps {
  readonly snapshot: PageSnapshot;
  readonly time: SmoothTime;
  readonly isConnected: boolean;
  readonly send: Send;
  readonly textOf: () => string;
}

export function App({ snapshot, time, isConnected, send, textOf }: AppProps): JSX.Element {
  const { view, frames, notice } = snapshot;
  return (
    <>
      <header>
        <Brand />
        <h1>Playground</h1>
        <p class="tagline">
          Break a simulated Raft cluster that runs the real code, and watch it keep your data.
        </p>
      </header>
      <main>
        <div role="status">
          <h2 class="headline">{titleOf(snapshot)}</h2>
        </div>
        {!isConnected && (
          <p class="sick">
            <Prose text={NO_RESPONSE} />
          </p>
        )}
        <p role="status" class="notice">
          <Prose text={notice} />
        </p>
        {frames.length > 0 && (
          <ScenarioPlayer frames={frames} onClose={() => void send({ kind: 'open', text: textOf() })} />
        )}
        {frames.length === 0 && view !== undefined && (
          <Board snapshot={snapshot} view={view} time={time} send={send} textOf={textOf} />
        )}
      </main>
    </>
  );
}

/** The message list shown while the run is playing: empty, since messages then move too fast to be selected. */
const NO_MESSAGES: PlayView['messages'] = [];

interface BoardProps extends Omit<AppProps, 'isConnected'> {
  readonly view: NonNullable<PageSnapshot['view']>;
}

/** The cluster and all of its controls. Only the parts that changed are re-rendered. */
function Board({ snapshot, view, time, send, textOf }: BoardProps): JSX.Element {
  const { actions, timeline, clock, guide } = snapshot;
  const { nodes, cuts, calls, done, setup, nowMs } = view;
  const [chosen, setChosen] = useState(1);
  const onAction = useCallback(async (text: string) => (await send({ kind: 'do', text })).isDone, [send]);
  const doIt = useCallback((text: string) => void onAction(text), [onAction]);
  const followed = useLesson(send);
  const node = nodes.find(({ id }) => id === chosen) ?? nodes[0];
  const hands = useMemo(
    () => node && <NodeControls nodes={nodes} cuts={cuts} node={node} onAction={doIt} />,
    [nodes, cuts, node, doIt],
  );
  const narration = useMemo(() => <TimelineList timeline={timeline} />, [timeline]);
  const lists = useMemo(
    () => (
      <div class="lists">
        <ActionList actions={actions} done={done} send={send} />
      </div>
    ),
    [actions, done, send],
  );
  const results = useMemo(() => <CallList nodes={nodes} cuts={cuts} calls={calls} />, [nodes, cuts, calls]);
  const { begin, progress } = followed;
  const lessons = useMemo(
    () => <Lessons current={progress?.lesson} onBegin={begin} send={send} />,
    [progress, begin, send],
  );
  const runs = useMemo(() => <SavedRun setup={setup} textOf={textOf} send={send} />, [setup, textOf, send]);
  const still = clock.isPlaying ? NO_MESSAGES : view.messages;
  const split = splitOf(nodes);
  const applied = useMemo(() => actions.slice(0, done), [actions, done]);
  const clusterControls = useMemo(
    () => <ClusterControls guide={guide} split={split} actions={applied} messages={still} onAction={doIt} />,
    [guide, split, applied, still, doIt],
  );
  const judge = useMemo(() => <InvariantCheckCard send={send} />, [send]);
  const typed = useMemo(() => <ActionInput guide={guide} onAction={onAction} />, [guide, onAction]);
  return (
    <div class="board">
      <div class="stage">
        <InvariantStatus view={view} timeline={timeline} send={send} />
        <LessonStep followed={followed} view={view} onAction={doIt} />
        <TimeBar clock={clock} nowMs={nowMs} send={send} />
        <div class="scene">
          <div>
            <Picture view={view} time={time} chosen={node?.id ?? 1} onChoose={setChosen} onAction={doIt} />
          </div>
          {narration}
        </div>
        {typed}
      </div>
      <div class="side">
        {hands}
        {results}
        <BugHunt send={send} />
        {lessons}
        {clusterControls}
        {judge}
        {runs}
      </div>
      {lists}
    </div>
  );
}

function titleOf({ view, frames }: PageSnapshot): string {
  if (frames.length > 0) return 'A scenario of the Raft core';
  return view === undefined ? 'The cluster is starting.' : headlineOf(view.nodes);
}

/** An input line for actions, with help for the action being typed. */
function ActionInput({
  guide,
  onAction,
}: {
  readonly guide: PlayGuide;
  readonly onAction: (text: string) => Promise<boolean>;
}): JSX.Element {
  const [text, setText] = useState('');
  const [verb = ''] = text.trimStart().split(/\s/);
  const fitting = guide.deeds.filter(({ name }) => name.startsWith(verb));
  const known = fitting.find(({ name }) => name === verb) ?? (fitting.length === 1 ? fitting[0] : undefined);
  const help =
    known === undefined
      ? `Commands: ${(fitting.length > 0 ? fitting : guide.deeds).map(({ name }) => name).join(', ')}`
      : `${known.name} ${known.words}: ${known.does}`;
  return (
    <form
      class="typed"
      onSubmit={(event) => {
        event.preventDefault();
        // Clears the input only if it is unchanged, since the user may already be typing the next action.
        void onAction(text).then((isDone) => isDone && setText((now) => (now === text ? '' : now)));
      }}
    >
      <label>
        Type a command{' '}
        <input
          value={text}
          autocomplete="off"
          spellcheck={false}
          placeholder="cut 1>2"
          aria-describedby="action-help"
          onInput={({ currentTarget }) => setText(currentTarget.value)}
        />
      </label>
      <button type="submit">Run</button>
      <p id="action-help" class="dim">
        {help}
      </p>
    </form>
  );
}
