/** Worker thread of `kvorum sim --seeds`: runs the seeds that it receives, one at a time. */

import { parentPort, workerData } from 'node:worker_threads';
import { runSeed, type RunOptions, type RunResult } from '../../../../src/testing/simulation/run.ts';
import { loadSubject } from './subject.ts';

/** Startup data of a worker thread. */
export interface SimWorkerData {
  /** Module with the user's custom simulation; undefined simulates Kvorum's built-in state machines. */
  readonly test: string | undefined;
}

/** A worker thread's reply for one seed. */
export interface SimWorkerReply {
  readonly options: RunOptions;
  readonly result: RunResult;
  /** Whether the seed was run twice, to check that both runs give the same trace. */
  readonly repeated: boolean;
}

/** Determinism check: every seed that is a multiple of this number is run twice. */
const REPEAT_EVERY = 100;

const subjectOf = await loadSubject((workerData as SimWorkerData).test);

parentPort?.on('message', (options: RunOptions) => {
  const result = runSeed(options, subjectOf);
  const repeated = options.seed % REPEAT_EVERY === 0;
  const again = repeated ? runSeed(options, subjectOf).trace : result.trace;
  const reply: SimWorkerReply = {
    options,
    result: again === result.trace ? result : differing(result, again),
    repeated,
  };
  parentPort?.postMessage(reply, []);
});

function differing(result: RunResult, again: string): RunResult {
  const detail = `determinism: the same seed gave the traces ${result.trace} and ${again}`;
  const failure = { property: 'determinism', detail, stack: undefined, atMs: result.simulatedMs };
  return { ...result, failure: result.failure ?? failure };
}
