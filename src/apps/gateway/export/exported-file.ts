import { once } from 'node:events';
import { readFile, realpath, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { StoreError } from '../../../lib/base/errors.ts';
import { exists, unlessMissing } from '../../../lib/files/disk-error.ts';
import { persistFile, checkOutputPath } from '../../../lib/files/persist-file.ts';
import type { Exit } from '../../../lib/platform/programs.ts';
import { Subprocess } from '../../../lib/process/subprocess.ts';

/** Mode of a new file. nginx and HAProxy may run as another user. */
const MODE = 0o644;

/**
 * Time in ms after a reload during which the proxy may miss the next one, because HAProxy ignores the signal while
 * it starts. A reload within this time stays pending, and is run again later.
 */
const RELOAD_SETTLE_MS = 5_000;

/** Result of an update. */
export interface FileUpdate {
  readonly isChanged: boolean;
  /** How the reload command exited; undefined if it did not run. */
  readonly reload: CommandExit | undefined;
}

/** Interval in ms at which a command that is still running is reported as slow. */
const SLOW_MS = 30_000;
/** Time in ms to wait for the remaining output of a command that has exited. */
const OUTPUT_DRAIN_MS = 100;
/** Number of trailing characters of the output that are retained. */
const OUTPUT_LENGTH_MAX = 4_000;

interface CommandExit {
  readonly isDone: boolean;
  /** Exit status or signal, such as `status 1` or `signal SIGKILL`. */
  readonly how: string;
  /** The last lines that the command wrote to stdout or stderr. */
  readonly output: string;
}

/** A configuration file that a proxy reads, and the command that reloads the proxy. */
export class ExportedFile {
  readonly #file: string;
  readonly #reload: string | undefined;
  /**
   * Path of the marker file that means "reload pending". It is created before a change and deleted after a successful
   * reload, so it survives a crash. Its name starts with a dot, like the temporary file's, so that `include *` skips it.
   */
  readonly #pendingReloadMarker: string;
  /** Time at which the last successful reload finished. */
  #reloadedMs = Number.NEGATIVE_INFINITY;

  private constructor(file: string, reload: string | undefined) {
    this.#file = file;
    this.#reload = reload;
    this.#pendingReloadMarker = join(dirname(file), `.${basename(file)}.reload`);
  }

  /**
   * Opens a file, which need not exist yet. If it is a symbolic link, its target is replaced.
   *
   * @throws StoreError CONFIG_INVALID if it is a directory or a device, or if its directory is missing
   */
  static async open(file: string, reload: string | undefined): Promise<ExportedFile> {
    return new ExportedFile((await checkOutputPath(file)) ? await realpath(file) : file, reload);
  }

  /** Returns the current content; empty if the file does not exist. */
  async read(): Promise<string> {
    return (await unlessMissing(readFile(this.#file, 'utf8'))) ?? '';
  }

  /**
   * Replaces the file atomically if its content differs. Runs the reload command after a change, or if a reload is
   * still pending.
   *
   * @throws StoreError ABORTED if the signal cancels the wait for the command; the reload then stays pending
   */
  async update(text: string, onSlow: () => void, signal: AbortSignal): Promise<FileUpdate> {
    const isChanged = (await this.read()) !== text;
    if (isChanged) {
      if (this.#reload !== undefined) await persistFile(this.#pendingReloadMarker, '', { mode: MODE });
      await persistFile(this.#file, text, { mode: await modeOf(this.#file) });
    }
    if (this.#reload === undefined || !(await exists(this.#pendingReloadMarker)))
      return { isChanged, reload: undefined };
    const isSure = performance.now() - this.#reloadedMs > RELOAD_SETTLE_MS;
    const reload = await runCommand(this.#reload, onSlow, signal);
    if (reload.isDone) this.#reloadedMs = performance.now();
    if (reload.isDone && isSure) await rm(this.#pendingReloadMarker, { force: true });
    return { isChanged, reload };
  }
}

async function modeOf(file: string): Promise<number> {
  return (await exists(file)) ? (await stat(file)).mode & 0o777 : MODE;
}

/**
 * Runs a user's command in a shell, and waits for it to exit. It does not wait for background processes that the
 * command starts.
 *
 * @param signal - cancels the wait; the command keeps running
 * @throws StoreError ABORTED by the signal
 */
async function runCommand(command: string, onSlow: () => void, signal: AbortSignal): Promise<CommandExit> {
  const slow = setInterval(onSlow, SLOW_MS);
  const running = new Subprocess([command], { shell: true, stdio: ['ignore', 'pipe', 'pipe'] });
  const { child } = running;
  let output = '';
  running.onOutput((text) => void (output = (output + text).slice(-OUTPUT_LENGTH_MAX)));
  const closed = once(child, 'close').catch(() => undefined);
  try {
    const [status, name] = (await once(child, 'exit', { signal })) as Exit;
    await Promise.race([closed, sleep(OUTPUT_DRAIN_MS)]);
    const how = status === null ? `signal ${name}` : `status ${status}`;
    return { isDone: status === 0, how, output: output.trim() };
  } catch (cause) {
    if (!signal.aborted) throw cause;
    throw new StoreError('ABORTED', 'the reload command was still running', { cause });
  } finally {
    clearInterval(slow);
    // Close the pipes, because a background process started by the command may hold them open indefinitely.
    child.stdout?.destroy();
    child.stderr?.destroy();
    child.unref();
  }
}
