import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { programPath } from '../../../cluster/spawn-process.ts';
import { needsProcess, runInProcess } from '../../cli/run-in-process.ts';

export interface Outcome {
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Starts `kvorum`, of this build or another, with these arguments, and does not wait for it to exit. */
export function launch(
  args: readonly string[],
  program: string = programPath(),
  env: NodeJS.ProcessEnv = process.env,
): ChildProcess {
  return spawn(process.execPath, [program, ...args], { stdio: ['ignore', 'pipe', 'pipe'], env });
}

/** Runs `kvorum` as a script would, and waits for it to finish. */
export function kvorum(...args: readonly string[]): Promise<Outcome> {
  if (needsProcess(args)) return outcomeOf(launch(args));
  return runInProcess(args, { env: { ...process.env }, encoding: 'utf8' });
}

/** Waits for a command to exit, and returns its status and output. */
export async function outcomeOf(child: ChildProcess): Promise<Outcome> {
  if (child.stdout === null || child.stderr === null) throw new Error('both are pipes');
  const [stdout, stderr, [status]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'exit') as Promise<[number | null]>,
  ]);
  return { status: status ?? -1, stdout, stderr };
}
