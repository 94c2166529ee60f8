/** Worker thread that reads a configuration file. Its `workerData` is the file name. */

import { parentPort, workerData } from 'node:worker_threads';
import { errorMessage } from '../../../../lib/base/errors.ts';
import { SettingsError, type SettingsIssue } from '../../../../lib/config/settings-error.ts';
import type { GatewaySettings } from '../../../../routing/gateway-settings.ts';
import { loadSettings } from './load-settings.ts';

/** The configuration, or the errors in the file. */
export type ReadReply =
  | { readonly settings: GatewaySettings }
  | { readonly faults: readonly SettingsIssue[] };

async function read(file: string): Promise<ReadReply> {
  try {
    return { settings: await loadSettings(file) };
  } catch (error) {
    if (error instanceof SettingsError) return { faults: error.faults };
    return { faults: [{ path: [], detail: errorMessage(error) }] };
  }
}

parentPort?.postMessage(await read(String(workerData)));
