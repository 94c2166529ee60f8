import type { NodeId } from '../src/lib/base/flavor.ts';
import type { LocalProcess } from './local-process.ts';
import { isOpen } from './ports.ts';
import { probeStatus } from './probe-status.ts';
import { PROGRAM_KINDS, type ProgramKind } from './supervisor/program-kinds.ts';
import { waitUntil } from './wait-until.ts';

const RESPONSE_TIMEOUT_MS = 1_000;
/** Timeout in ms for a process to become ready. On a busy host, a process needs several seconds before it responds. */
const READY_TIMEOUT_MS = 60_000;

/** One process of a local cluster, running or not. */
export interface LocalPart {
  /** A node id, or a name such as `shop-1`. Commands accept both. */
  readonly id: NodeId | string;
  readonly kind: ProgramKind;
  readonly process: LocalProcess;
  /** Returns the `host:port` on which the process listens. */
  readonly address: () => string;
  /** Starts the process, unless it is running. */
  readonly start: () => Promise<void>;
}

/** Whether a process is ready to accept requests. */
export async function isReady(kind: ProgramKind, address: string): Promise<boolean> {
  const { readyPath } = PROGRAM_KINDS[kind];
  if (readyPath === undefined) return isOpen(Number(address.split(':').at(-1)));
  const signal = AbortSignal.timeout(RESPONSE_TIMEOUT_MS);
  const status = await probeStatus(`http://${address}${readyPath}`, signal).catch(() => undefined);
  return status !== undefined && status < 300;
}

/** Waits until all these processes are ready to accept requests. Throws ClusterError `node-failed` if one exits. */
export async function waitUntilReady(parts: readonly LocalPart[], signal?: AbortSignal): Promise<void> {
  const what = `a response from ${parts.map(({ id }) => id).join(', ')}`;
  await waitUntil({ what, timeoutMs: READY_TIMEOUT_MS, signal }, async () => {
    for (const { process: local } of parts) local.requireLiving();
    const ready = await Promise.all(parts.map(({ kind, address }) => isReady(kind, address())));
    return ready.every(Boolean) ? true : undefined;
  });
}
