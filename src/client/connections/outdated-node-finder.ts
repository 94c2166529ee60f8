import type { StoreError } from '../../lib/base/errors.ts';
import { requiredVersionOf } from '../../wire/downgrade-frame.ts';
import type { ClientFrame } from '../../wire/frames.ts';
import type { ClientSettings } from '../options.ts';
import { probeStatus, type StatusProbe } from './status-probe.ts';
import { versionUnsupportedError } from './version-unsupported-error.ts';

/** Time in ms that each node has to report its version. */
const PROBE_MS = 1_000;

/** Finds the nodes that run an older release, so that an error can name all of them at once. */
export class OutdatedNodeFinder {
  readonly #settings: ClientSettings;
  #probing: Promise<readonly StatusProbe[]> | undefined;

  constructor(settings: ClientSettings) {
    this.#settings = settings;
  }

  /** Returns an error that names all nodes that do not understand the frame, not only the one in the original error. */
  async explain(frame: ClientFrame, error: StoreError): Promise<StoreError> {
    this.#probing ??= this.#probeAll().finally(() => {
      this.#probing = undefined;
    });
    const needed = requiredVersionOf(frame);
    const statuses = new Map((await this.#probing).map(({ status }) => [status.nodeId, status]));
    const outdated = [...statuses.values()].filter(({ protocol }) => protocol < needed);
    return outdated.length === 0 ? error : versionUnsupportedError(frame, outdated);
  }

  async #probeAll(): Promise<readonly StatusProbe[]> {
    const probes = this.#settings.table.endpoints.map((endpoint) =>
      probeStatus(endpoint, this.#settings, { timeoutMs: PROBE_MS }),
    );
    const results = await Promise.allSettled(probes);
    return results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  }
}
