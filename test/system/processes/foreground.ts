import { once } from 'node:events';
import { identify } from '../../../src/lib/platform/process-identity.ts';
import { until } from '../../support/until.ts';
import { launch } from './command.ts';
import type { PerTestCluster, StatusRow } from './per-test-cluster.ts';

/** `kvorum cluster start` at a terminal. */
interface Foreground {
  /** Waits until the output matches this pattern. */
  readonly shows: (what: RegExp) => Promise<unknown>;
  /** Exit status and signal, once the command has exited. */
  readonly ended: Promise<unknown>;
  /** Pauses the command, until `interrupt`. */
  readonly pause: () => void;
  /** Presses Ctrl-C, and returns the exit status and the signal. */
  readonly interrupt: () => Promise<unknown>;
}

/** Starts a cluster without `--detach`, and waits until it shows a leader. */
export async function startInForeground(
  own: PerTestCluster,
  ...flags: readonly string[]
): Promise<Foreground> {
  const child = launch(['cluster', 'start', '--port', own.port, '--dir', own.dir, ...flags]);
  let shown = '';
  child.stdout?.on('data', (data: Buffer) => (shown += data.toString()));
  child.stderr?.resume();
  const shows = (what: RegExp): Promise<unknown> =>
    until({ what: `${what} on display`, timeoutMs: 90_000 }, () => what.test(shown));
  const ended = once(child, 'exit');
  const interrupt = (): Promise<unknown> => {
    child.kill('SIGINT');
    child.kill('SIGCONT');
    return ended;
  };
  const pause = (): void => void child.kill('SIGSTOP');
  await shows(/n\d leader term \d+ 127/);
  return { shows, ended, pause, interrupt };
}

/** Whether the process of a status row is still running. */
export const isAlive = ({ pid = 0 }: Pick<StatusRow, 'pid'>): boolean => identify(pid) !== undefined;
