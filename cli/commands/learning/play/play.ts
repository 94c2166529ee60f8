import { randomInt } from 'node:crypto';
import { Worker } from 'node:worker_threads';
import { type Command, Option } from 'commander';
import { entryPointUrl } from '../../../../src/lib/base/entry-point-url.ts';
import { MUTANT_NAMES, type MutantName } from '../../../../src/testing/simulation/play/mutants.ts';
import { NODES_MAX, readRun } from '../../../../src/testing/simulation/play/saved-run.ts';
import { scenarioFrames, isScenario } from '../../../../src/testing/simulation/scenario/scenario-frames.ts';
import { parseListenPort, wholeParser } from '../../../input/parsers.ts';
import { addExamples } from '../../../output/help-page.ts';
import { note, print, printJson } from '../../../output/output.ts';
import { readText } from '../sim/replay.ts';
import { loadSubject } from '../sim/subject.ts';
import type { PlayWorkerData } from './play-worker.ts';

interface PlayFlags {
  readonly seed?: number;
  readonly nodes: number;
  readonly bug?: MutantName;
  readonly scenario?: string;
  readonly test?: string;
  readonly port: number;
  readonly json?: boolean;
}

const PORT = 7_495;

const HELP = `The page shows a simulated cluster that runs the real node code. Cut its links, kill its nodes, pause
or rewind time. After each turn, it checks the same invariants as \`kvorum sim\`. The page saves a run as a short
text, which --scenario opens again. It can also step through a scenario of the Raft core, such as
src/testing/scenarios/figure-8.txt in the repository.`;

/** Heap limit in MB of the worker thread of one browser page. It is sized for a simulation of hours with many calls. */
const MEMORY_MB = 1_024;

/** Adds `kvorum play`, which serves a web page for injecting faults into a simulated cluster. */
export function addPlayCommand(program: Command): void {
  addExamples(
    program
      .command('play')
      .description('Inject faults into a simulated cluster in a browser')
      .option('--seed <n>', 'seed of the run (default: random)', wholeParser(0, Number.MAX_SAFE_INTEGER))
      .option('--nodes <n>', `1 to ${NODES_MAX}`, wholeParser(1, NODES_MAX), 5)
      .addOption(
        new Option('--bug <name>', 'inject a bug into the nodes, for the checks to find').choices(
          MUTANT_NAMES,
        ),
      )
      .addOption(
        new Option(
          '--scenario <file>',
          'start from a saved run, or show a scenario of the Raft core',
        ).conflicts(['seed', 'nodes', 'bug']),
      )
      .option('--test <file>', 'use a custom state machine, as in `kvorum sim --test`')
      .option('--port <port>', 'port to listen on; 0 picks a free one', parseListenPort, PORT)
      .option('--json'),
    ['npx kvorum play', 'npx kvorum play --nodes 3 --bug ash'],
    HELP,
  ).action(play);
}

async function play({
  seed = randomInt(2 ** 31),
  nodes,
  bug,
  scenario,
  test,
  port,
  json = false,
}: PlayFlags): Promise<void> {
  // Load the `--test` module now, so that an error in it is reported once here rather than on each browser page.
  await loadSubject(test);
  const text = scenario === undefined ? undefined : await readScenario(scenario);
  const { servePlay } = await import('../../../../src/apps/play/serve-play.ts');
  const { url, closed } = await servePlay({
    setup: { seed, nodes, ...(bug !== undefined && { bug }) },
    text,
    startThread: (setup) => startThread({ setup, test }),
    port,
    signals: true,
    onBug: (error) => note(String(error)),
  });
  if (json) printJson({ url });
  else print(`play: open ${url} in a browser`);
  await closed;
}

/** Reads a saved run or a scenario, and rejects an invalid file before any page is opened. */
async function readScenario(file: string): Promise<string> {
  const text = await readText(file);
  if (isScenario(text)) scenarioFrames(text);
  else readRun(text);
  return text;
}

/** Starts the worker thread of a page. */
export function startThread(workerData: PlayWorkerData): Worker {
  return new Worker(entryPointUrl(import.meta.url, './play-worker.ts'), {
    workerData,
    resourceLimits: { maxOldGenerationSizeMb: MEMORY_MB },
  });
}
