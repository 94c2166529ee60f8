import type { Client } from '../../src/client/client.ts';
import { runWithRestarts } from '../supervisor/run-with-restarts.ts';
import { RestartAlarm } from './restart-alarm.ts';
import { type RunEnd, type ProgramRun, runProgram } from './run-program.ts';

/** Describes the next run of a program. The restart loop adds `stop` and `isRestarted`, which never change. */
export type NextRun = Omit<ProgramRun, 'stop' | 'isRestarted'>;

export interface RestartingOptions extends Pick<ProgramRun, 'notify'> {
  /** Returns what to run. Called at each start. */
  readonly next: () => Promise<NextRun> | NextRun;
  /** Stops the program permanently when aborted. */
  readonly stop: AbortSignal;
  /** Called when the program has exited on its own. */
  readonly onEnd?: () => void;
}

/** Restarts a program whenever it exits on its own. The restart count is published in the registry. */
export class RestartingProgram {
  readonly #options: RestartingOptions;
  #restarts = 0;

  constructor(options: RestartingOptions) {
    this.#options = options;
  }

  /**
   * Runs the program until it is stopped, it cannot be started, or the store is replaced, which requires a new client.
   *
   * @throws StoreError if the registry permanently rejects the instance description
   */
  async run(client: Client): Promise<RunEnd> {
    const { next, stop, notify, onEnd } = this.#options;
    const alarm = new RestartAlarm(() => client);
    let title = '';
    let last: RunEnd | undefined;
    const run = async (): Promise<RunEnd> => {
      if (last !== undefined) {
        this.#restarts++;
        alarm.restarted(last.status);
      }
      const program = await next();
      const { service, port, meta } = program.instance;
      const counted = this.#restarts > 0 && { meta: { ...meta, restarts: String(this.#restarts) } };
      const instance = { ...program.instance, ...counted };
      title = program.environment === undefined ? service : `${service} at port ${port}`;
      alarm.started(title);
      last = await runProgram(client, { ...program, instance, stop, isRestarted: true });
      return last;
    };
    const onPause = ({ status }: RunEnd, pauseMs: number): void => {
      onEnd?.();
      alarm.recordExit(status);
      notify(`${title} exited with status ${status}, and restarts in ${pauseMs / 1_000} s`);
    };
    try {
      return await runWithRestarts({ run, onPause, stop });
    } finally {
      await alarm.over();
    }
  }
}
