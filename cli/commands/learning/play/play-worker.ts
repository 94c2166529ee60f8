/** Worker thread that runs the simulation for one browser page of `kvorum play`. */

import { parentPort, workerData } from 'node:worker_threads';
import { serveRun } from '../../../../src/apps/play/play-thread.ts';
import type { PlaySetup } from '../../../../src/testing/simulation/play/saved-run.ts';
import { loadSubject } from '../sim/subject.ts';

/** Startup data of the worker thread. */
export interface PlayWorkerData {
  readonly setup: PlaySetup;
  /** Module with the user's custom simulation; undefined uses Kvorum's built-in state machines. */
  readonly test: string | undefined;
}

const { setup, test } = workerData as PlayWorkerData;
const subjectOf = await loadSubject(test);
if (parentPort !== null) serveRun(parentPort, { setup, subjectOf });
