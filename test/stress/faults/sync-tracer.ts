import { spawn } from 'node:child_process';
import type { ChildProcess, SpawnOptionsWithStdioTuple } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { hasProgram } from '../../support/shell.ts';

/** Fault that is injected into each sync: a delay, or the error EIO. */
export type SyncFault =
  | { readonly kind: 'delay'; readonly delayMs: number; readonly isOfAllThreads?: boolean }
  | { readonly kind: 'eio' };

const WATCH_MS = 50;
const WATCH_MS_MAX = 3_000;
const CALLS_WATCHED = 5;
/** Time in ms that strace gets to exit before it is killed. */
const EXIT_TIMEOUT_MS = 5_000;
/** System calls that sync. Each write of a node's main thread is also a sync; see `openSynced`. */
const SYNCED_WRITES = 'fdatasync,pwrite64';
/** A sync in the output of strace, such as `[pid 7] fdatasync(20)`. The first thread has no `[pid …]`. */
const CALL = /^(?:\[pid +(\d+)\] )?(?:fdatasync|pwrite64)\(/gm;
const STDERR: SpawnOptionsWithStdioTuple<'ignore', 'ignore', 'pipe'> = {
  stdio: ['ignore', 'ignore', 'pipe'],
};

/**
 * Makes the disk of a running node slow or faulty, with `strace`. It delays the syncs of the thread that
 * writes the log, or makes the syncs of all threads fail with EIO.
 */
export class SyncTracer {
  readonly #strace: ChildProcess;
  #hits = 0;

  private constructor(strace: ChildProcess) {
    this.#strace = strace;
    strace.on('error', () => undefined);
    strace.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#hits += text.match(CALL)?.length ?? 0;
    });
  }

  /** Returns what this host lacks for such faults; undefined if nothing is missing. */
  static missing(): string | undefined {
    if (process.platform !== 'linux' || !hasProgram('strace')) return 'strace (apt-get install strace)';
    return undefined;
  }

  static async attach(pid: number, fault: SyncFault): Promise<SyncTracer> {
    // An error must hit the first sync of any thread. Tracing all threads for a delay would slow the process too much.
    const thread =
      fault.kind === 'eio' || fault.isOfAllThreads === true ? undefined : await syncingThread(pid);
    const whom = thread === undefined ? ['-f', '-p', String(pid)] : ['-p', String(thread)];
    const how = fault.kind === 'eio' ? 'error=EIO' : `delay_enter=${Math.round(fault.delayMs * 1000)}`;
    const calls = thread === undefined || thread === pid ? SYNCED_WRITES : 'fdatasync';
    const args = [...whom, '-e', `trace=${calls}`, '-e', `inject=${calls}:${how}`];
    return new SyncTracer(spawn('strace', args, STDERR));
  }

  /** Number of syncs that were delayed or failed. */
  get hits(): number {
    return this.#hits;
  }

  /** Removes the fault. */
  async detach(): Promise<void> {
    await stopStrace(this.#strace);
  }
}

/**
 * Stops strace, which then detaches from a running process. If the process exits meanwhile, strace may wait for its
 * threads forever while nobody else can reap them, so it is killed after a timeout.
 */
async function stopStrace(strace: ChildProcess): Promise<void> {
  if (strace.exitCode !== null || strace.signalCode !== null) return;
  const ended = once(strace, 'exit');
  strace.kill('SIGINT');
  const timer = setTimeout(() => strace.kill('SIGKILL'), EXIT_TIMEOUT_MS);
  await ended;
  clearTimeout(timer);
}

/**
 * Finds the thread that syncs most often, which is the one that writes the log. Undefined if the process exits or does
 * not sync.
 */
async function syncingThread(pid: number): Promise<number | undefined> {
  const strace = spawn('strace', ['-f', '-p', String(pid), '-e', `trace=${SYNCED_WRITES}`], STDERR);
  strace.on('error', () => undefined);
  let text = '';
  strace.stderr.setEncoding('utf8').on('data', (more: string) => (text += more));
  const counts = new Map<number, number>();
  const untilMs = performance.now() + WATCH_MS_MAX;
  while (
    performance.now() < untilMs &&
    strace.exitCode === null &&
    text.split(CALL).length <= CALLS_WATCHED
  ) {
    await sleep(WATCH_MS);
  }
  await stopStrace(strace);
  for (const [, thread = pid] of text.matchAll(CALL))
    counts.set(Number(thread), (counts.get(Number(thread)) ?? 0) + 1);
  return [...counts].toSorted(([, a], [, b]) => b - a)[0]?.[0];
}
