import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ENDPOINTS_FILE, RUN_FILE } from '../src/client/target/project-cluster.ts';
import { isObject } from '../src/lib/base/is-object.ts';
import { removeFileSync } from '../src/lib/files/persist-file.ts';
import { STATE_POLL_INTERVAL_MS } from '../src/lib/platform/process-identity.ts';
import { ClusterError } from './cluster-error.ts';
import { dirFlag } from './dir-flag.ts';
import { updateJsonBestEffort, readJson, writeJson, writeText } from './json-file.ts';
import { migrateNodeFlags } from './migrate-node-flags.ts';

/**
 * One run of a local cluster, from `cluster start` to `cluster stop`. The latest run is recorded in `run.json`. A
 * foreground `cluster start` reads that file to detect that another command has stopped its cluster, and to avoid
 * interfering with a later run.
 */
export class ClusterRun {
  readonly #path: string;
  readonly #id: string;

  private constructor(path: string, id: string) {
    this.#path = path;
    this.#id = id;
  }

  /** Starts a run. Call it before the first process starts. */
  static begin(directory: string, startingFlags?: readonly string[]): ClusterRun {
    const id = randomUUID();
    writeJson(pathIn(directory), { id, kept: true, startingFlags });
    return new ClusterRun(pathIn(directory), id);
  }

  /**
   * Returns the current run if it is supervised, meaning that crashed processes are restarted. Returns undefined for a
   * stopped run, and for one whose file lacks `kept`.
   */
  static present(directory: string): ClusterRun | undefined {
    const last = readJson(pathIn(directory));
    if (!isObject(last) || last['kept'] !== true || last['stopped'] === true) return undefined;
    return new ClusterRun(pathIn(directory), String(last['id']));
  }

  /**
   * Returns `stopped` if another command has stopped this run, and `replaced` if a newer run has started. Returns
   * undefined while this run is active, even if a user has deleted the cluster directory.
   */
  end(): 'stopped' | 'replaced' | undefined {
    const last = readJson(this.#path);
    if (!isObject(last)) return undefined;
    if (last['id'] !== this.#id) return 'replaced';
    return last['stopped'] === true ? 'stopped' : undefined;
  }

  /** Throws ClusterError `node-failed` if the run has ended. */
  requireActive(): void {
    if (this.end() === undefined) return;
    const start = `npx kvorum cluster start${dirFlag({ dir: dirname(this.#path) })}`;
    throw new ClusterError('node-failed', `another command has stopped the cluster; \`${start}\` starts it`);
  }

  /**
   * Runs `action` with a signal that the end of the run aborts. It then fails like {@link ClusterRun.requireActive}.
   */
  async whileActive<T>(action: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const ended = new AbortController();
    const timer = setInterval(() => this.end() !== undefined && ended.abort(), STATE_POLL_INTERVAL_MS);
    try {
      return await action(ended.signal);
    } finally {
      clearInterval(timer);
      this.requireActive();
    }
  }

  /** The nodes' flags, until `cluster start` has made the cluster ready. The next start continues with them. */
  get startingFlags(): readonly string[] | undefined {
    const last = readJson(this.#path);
    const flags = isObject(last) ? (last['startingFlags'] as readonly string[] | undefined) : undefined;
    return flags && migrateNodeFlags(flags);
  }

  /** Records that the cluster is ready. Call it under the cluster lock, while the run is active. */
  recordReady(): void {
    writeJson(this.#path, { id: this.#id, kept: true });
  }
}

/** Marks the current run as stopped. Call it before stopping its processes, since the next run may start once they exit. */
export function endRun(directory: string): void {
  const path = pathIn(directory);
  const last = readJson(path);
  if (isObject(last)) updateJsonBestEffort(path, { ...last, stopped: true });
  unpublishEndpoints(directory);
}

/** Directs the project's clients to these endpoints, until the run ends. */
export function publishEndpoints(directory: string, endpoints: readonly string[]): void {
  writeText(join(directory, ENDPOINTS_FILE), `${endpoints.join(',')}\n`);
}

/** Replaces the published endpoints, if there are any. Another cluster may take the port of a deleted node. */
export function republishEndpoints(directory: string, endpoints: readonly string[]): void {
  if (existsSync(join(directory, ENDPOINTS_FILE))) publishEndpoints(directory, endpoints);
}

/** Reverses {@link publishEndpoints}. */
export function unpublishEndpoints(directory: string): void {
  removeFileSync(join(directory, ENDPOINTS_FILE));
}

function pathIn(directory: string): string {
  return join(directory, RUN_FILE);
}
