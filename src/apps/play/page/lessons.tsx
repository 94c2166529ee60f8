import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type Lesson, stepText } from '../../../testing/simulation/play/lessons/lesson.ts';
import { LESSONS } from '../../../testing/simulation/play/lessons/lessons.ts';
import type { PlayView } from '../../../testing/simulation/play/play-view.ts';
import { CallResult } from './run-lists.tsx';
import type { Send } from './send-play-command.ts';
import { useIsNarrow } from './use-is-narrow.ts';
import type { FollowedLesson } from './use-lesson.ts';

export interface LessonsProps {
  readonly current: Lesson | undefined;
  readonly onBegin: (lesson: Lesson) => void;
  readonly send: Send;
}

/** Lists the lessons, which are guided runs with explanations. */
export function Lessons({ current, onBegin, send }: LessonsProps): JSX.Element {
  return (
    <nav class="card lessons" aria-label="Lessons">
      {/* Collapsed on a small screen, where the controls need the space below the diagram. */}
      <details open={!useIsNarrow()}>
        <summary>Lessons</summary>
        <ol>
          {LESSONS.map((lesson) => (
            <li key={lesson.name}>
              <button
                type="button"
                class="link"
                aria-current={lesson === current ? 'true' : undefined}
                onClick={() => onBegin(lesson)}
              >
                {lesson.title}
              </button>
            </li>
          ))}
        </ol>
      </details>
      <ScenarioList send={send} />
    </nav>
  );
}

/** Shows the text of the current step and the button for the next one, or outside a lesson what to try first. */
export function LessonStep({
  followed: { progress, begin, next, end },
  view,
  onAction,
}: {
  readonly followed: FollowedLesson;
  /** The run being shown, which may no longer be the lesson's run. */
  readonly view: Omit<PlayView, 'deeds'>;
  readonly onAction: (text: string) => void;
}): JSX.Element | null {
  const { setup, nowMs, nodes, failure } = view;
  if (progress === undefined || progress.lesson.setup.seed !== setup.seed)
    return setup.bug !== undefined || failure !== undefined ? null : (
      <FirstSteps view={view} onAction={onAction} onBegin={begin} />
    );
  const { lesson, step, endMs } = progress;
  const { steps, title } = lesson;
  const isLast = step === steps.length - 1;
  return (
    <section class="card hint step" aria-label={title}>
      <p class="dim">
        {title}: step {step + 1} of {steps.length}
      </p>
      <p role="status">{stepText(steps[step]?.text ?? '', nodes)}</p>
      <div class="hands">
        {!isLast && (
          <button type="button" class={nowMs >= endMs ? 'main' : ''} onClick={next}>
            Next step
          </button>
        )}
        <button type="button" onClick={end}>
          {isLast ? 'End the lesson' : 'Leave the lesson'}
        </button>
      </div>
    </section>
  );
}

/** What to try first. It has its own buttons, since on a phone the nodes' controls are below the first screen. */
function FirstSteps({
  view: { nodes, cuts, calls },
  onAction,
  onBegin,
}: Pick<LessonsProps, 'onBegin'> & {
  readonly view: Pick<PlayView, 'nodes' | 'cuts' | 'calls'>;
  readonly onAction: (text: string) => void;
}): JSX.Element {
  const call = useIsNarrow() ? calls.at(-1) : undefined;
  const hasLeader = nodes.some(({ state }) => state === 'leader');
  return (
    <section class="card hint first-steps" aria-label="First steps">
      <p>Write a key. Then crash the leader, or click a link between two nodes to cut it.</p>
      <div class="hands">
        <button type="button" disabled={!hasLeader} onClick={() => onAction('put leader colour red')}>
          Write a key
        </button>
        <button type="button" disabled={!hasLeader} onClick={() => onAction('kill leader')}>
          Crash the leader
        </button>
        <button type="button" onClick={() => LESSONS[0] && onBegin(LESSONS[0])}>
          First&nbsp;lesson
        </button>
      </div>
      {call !== undefined && (
        <p>
          <CallResult call={call} nodes={nodes} cuts={cuts} />
        </p>
      )}
    </section>
  );
}

/** Lists the bundled scenarios by name. They are loaded when the list is opened. */
function ScenarioList({ send }: { readonly send: Send }): JSX.Element {
  const [scenarios, setScenarios] = useState<Readonly<Record<string, string>>>();
  const load = async (): Promise<void> => {
    const response = await fetch('scenarios.json');
    setScenarios((await response.json()) as Readonly<Record<string, string>>);
  };
  return (
    <details onToggle={() => scenarios ?? void load()}>
      <summary>The Raft paper, step by step</summary>
      <ol>
        {Object.entries(scenarios ?? {}).map(([name, text]) => (
          <li key={name}>
            <button type="button" class="link" onClick={() => void send({ kind: 'open', text })}>
              {name.replaceAll('-', ' ')}
            </button>
          </li>
        ))}
      </ol>
    </details>
  );
}
