import { useCallback, useState } from 'preact/hooks';
import type { Lesson } from '../../../testing/simulation/play/lessons/lesson.ts';
import { writeRun } from '../../../testing/simulation/play/run-text.ts';
import type { Send } from './send-play-command.ts';

/** The lesson that the user is following, and the position in it. */
export interface LessonProgress {
  readonly lesson: Lesson;
  /** Index of the step being shown. */
  readonly step: number;
  /** Virtual time in ms at which this step ends. */
  readonly endMs: number;
}

export interface FollowedLesson {
  readonly progress: LessonProgress | undefined;
  readonly begin: (lesson: Lesson) => void;
  readonly next: () => void;
  readonly end: () => void;
}

/** Runs a lesson. Each step shows its text, applies its actions, and advances time. */
export function useLesson(send: Send): FollowedLesson {
  const [progress, setProgress] = useState<LessonProgress>();
  const show = async (lesson: Lesson, step: number, startMs: number): Promise<void> => {
    const { actions, seconds } = lesson.steps[step] ?? { actions: [], seconds: 0 };
    setProgress({ lesson, step, endMs: startMs + seconds * 1_000 });
    // Seeks to the exact end of the previous step, since the effect of this step's actions depends on their timing.
    await send({ kind: 'go', toMs: startMs });
    for (const text of actions) await send({ kind: 'do', text });
    await send({ kind: 'play', forMs: seconds * 1_000 });
  };
  const begin = useCallback(
    (lesson: Lesson): void => {
      const text = writeRun({ setup: lesson.setup, actions: [], endUs: 0, trace: undefined });
      void send({ kind: 'open', text }).then(async ({ isDone }) => {
        if (!isDone) return;
        // The list of lessons is far below the lesson's text and the diagram.
        scrollTo(0, 0);
        await show(lesson, 0, 0);
      });
    },
    [send],
  );
  const next = (): void => void (progress && show(progress.lesson, progress.step + 1, progress.endMs));
  return { progress, begin, next, end: () => setProgress(undefined) };
}
