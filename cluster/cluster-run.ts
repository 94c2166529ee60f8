import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ENDPOINTS_FILE, RUN_FILE } from '../src/client/target/project-cluster.ts';
import { isObject } from '../src/lib/base/is-object.ts';
import { removeFileSync } from '../src/lib/files/persist-file.ts';
import { updateJsonBestEffort, readJson, writeJson, writeText } from './json-file.ts';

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
  static begin(directory: string): ClusterRun {
    const id = randomUUID();
    writeJson(pathIn(directory), { id, kept: true });
    return new ClusterRun(pathIn(directory), id);
  }

  /**
   * Returns the current run if it is supervised, meaning that crashed processes are restarted. Returns undefined for a
   * stopped run, and for a run started by an earlier release.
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
