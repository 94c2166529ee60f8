import { readFile } from 'node:fs/promises';
import { EventTimeline } from '../../../../src/apps/play/event-timeline.ts';
import { errorMessage, StoreError } from '../../../../src/lib/base/errors.ts';
import { failureView } from '../../../../src/testing/simulation/play/play-view.ts';
import { PlayedRun } from '../../../../src/testing/simulation/play/played-run.ts';
import { readRun } from '../../../../src/testing/simulation/play/saved-run.ts';
import { dim, note, print, printJson } from '../../../output/output.ts';
import type { SubjectOf } from './subject.ts';

/** Virtual time between polls for new events, in µs. */
const POLL_INTERVAL_US = 50_000;

/**
 * Replays a run that `kvorum play` saved, and prints its events. Returns whether an invariant was violated.
 *
 * @throws StoreError CONFIG_INVALID if the file does not exist, BAD_REQUEST if it contains no run
 */
export async function replayFile(
  file: string,
  subjectOf: SubjectOf,
  { json }: { readonly json: boolean },
): Promise<boolean> {
  const text = await readText(file);
  const saved = readRun(text);
  const run = new PlayedRun(saved.setup, subjectOf);
  const printEvents = json ? (): void => undefined : createEventPrinter();
  for (const action of saved.actions) {
    advanceTo(run, action.atUs, printEvents);
    if (run.stage.failure !== undefined) break;
    run.repeat(action);
    printEvents(run);
  }
  advanceTo(run, saved.endUs, printEvents);
  const { trace } = run;
  const isSame = saved.trace === undefined || saved.trace === trace;
  const failure = run.stage.failure ?? run.checkGuarantees();
  const { setup, actions } = run;
  const broken = failure && failureView(failure, setup);
  if (json) {
    const calls = run.stage.calls.all;
    printJson({ setup, deeds: actions, calls, trace, isSame, failure: broken ?? null });
  } else {
    const bug = setup.bug === undefined ? '' : `, bug ${setup.bug}`;
    print('');
    print(
      `seed ${setup.seed}${bug}: ${setup.nodes} nodes, ${(run.nowUs / 1e6).toFixed(1)} virtual seconds, trace ${trace}`,
    );
    if (broken === undefined) print('All invariants held, including after all faults were healed.');
  }
  if (!isSame)
    note(
      `This run differed when it was saved (trace ${saved.trace}): it used another Kvorum release, or another state machine.`,
    );
  if (broken !== undefined) {
    note(
      `An invariant was violated after ${(broken.atMs / 1000).toFixed(3)} virtual seconds: ${broken.detail}`,
    );
    if (broken.bug !== undefined) note(`The injected bug: ${broken.bug}`);
  }
  return broken !== undefined;
}

/** @throws StoreError CONFIG_INVALID */
export async function readText(file: string): Promise<string> {
  return await readFile(file, 'utf8').catch((cause: unknown) => {
    throw new StoreError('CONFIG_INVALID', `${file} cannot be read: ${errorMessage(cause)}`, { cause });
  });
}

function advanceTo(run: PlayedRun, untilUs: number, printEvents: (run: PlayedRun) => void): void {
  while (run.nowUs < untilUs && run.stage.failure === undefined) {
    run.goTo(Math.min(untilUs, run.nowUs + POLL_INTERVAL_US));
    printEvents(run);
  }
}

/** Returns a function that prints the events since its previous call. */
function createEventPrinter(): (run: PlayedRun) => void {
  const timeline = new EventTimeline();
  let last: EventTimeline['lines'][number] | undefined;
  return (run) => {
    timeline.sample(run);
    const { lines } = timeline;
    for (const { atMs, text, isDeed } of lines.slice(last === undefined ? 0 : lines.indexOf(last) + 1))
      print(`${dim(`${(atMs / 1_000).toFixed(2).padStart(8)} s`)}  ${isDeed ? `> ${text}` : text}`);
    last = lines.at(-1);
  };
}
