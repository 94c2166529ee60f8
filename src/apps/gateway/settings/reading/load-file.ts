import { once } from 'node:events';
import { existsSync, realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { Worker } from 'node:worker_threads';
import { entryPointUrl } from '../../../../lib/base/entry-point-url.ts';
import { SettingsError, type SettingsIssue } from '../../../../lib/config/settings-error.ts';
import { CPU_LIMIT_MESSAGE, untilCpuLimit } from '../../../../lib/files/import-module.ts';
import { type CheckOptions, checkSettings } from '../../../../routing/checking/check-settings.ts';
import type { GatewaySettings } from '../../../../routing/gateway-settings.ts';
import { isModule } from './import-settings.ts';
import { loadSettings } from './load-settings.ts';
import type { ReadReply } from './settings-worker.ts';

/**
 * Reads a configuration from a file, or from stdin if the name is `-`. A module runs in a worker thread; otherwise a
 * timer or connection that it opens would keep this process alive.
 *
 * @throws SettingsError with all errors
 */
export async function loadFile(file: string, options: CheckOptions = {}): Promise<GatewaySettings> {
  if (!isModule(file)) return loadSettings(file, options);
  return checkSettings(await loadInWorker(file), file, options);
}

const EXITED_ERROR: SettingsIssue = { path: [], detail: 'exits the process that loads it' };
const ENDLESS_LOOP_ERROR: SettingsIssue = {
  path: [],
  detail: `cannot be read: ${CPU_LIMIT_MESSAGE}; look for an infinite loop`,
};

/**
 * Reads a configuration file in a worker thread, so that requests are not blocked; a large YAML file takes 100 ms. A
 * module is reloaded with all its imports, which Node would otherwise cache.
 *
 * @throws SettingsError with all errors
 */
export async function loadInWorker(file: string): Promise<GatewaySettings> {
  const program = entryPointUrl(import.meta.url, './settings-worker.ts');
  // Load in this thread if the worker's file is gone, as when a deployment has deleted this process's release.
  if (!existsSync(program)) return loadSettings(file);
  leaveDeletedDirectory(file);
  const worker = new Worker(program, { workerData: file });
  try {
    const ended = once(worker, 'exit').then(() => [{ faults: [EXITED_ERROR] }]);
    const endless = untilCpuLimit(worker).then(() => [{ faults: [ENDLESS_LOOP_ERROR] }]);
    const [reply] = (await Promise.race([once(worker, 'message'), ended, endless])) as [ReadReply];
    if ('faults' in reply) throw new SettingsError(file, reply.faults);
    return reply.settings;
  } finally {
    await worker.terminate();
  }
}

/**
 * Changes to the configuration's directory if the working directory was deleted, because a worker cannot start without one.
 */
function leaveDeletedDirectory(file: string): void {
  try {
    realpathSync.native('.');
  } catch {
    process.chdir(dirname(file));
  }
}
