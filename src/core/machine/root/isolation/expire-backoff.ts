/**
 * Exponential backoff for a custom state machine whose `expire` throws. The failure is the same on every node, so the
 * backoff is a record: all nodes skip the same calls, and it survives restarts. It applies from cluster version 13.
 */

import type { RecordTree } from '../../../records/record-tree.ts';

export interface ExpireBackoff {
  /** Number of consecutive failures. */
  readonly failures: number;
  /** Log time before which `expire` is not called again. */
  readonly retryMs: number;
  /** The last failure, as described by `failureMessage`. */
  readonly message: string;
}

const SPACE = 'root';
const FIRST_DELAY_MS = 100;
const DELAY_MS_MAX = 30_000;

/** Returns undefined unless the last call of the machine's `expire` failed. */
export function readExpireBackoff(tree: RecordTree, machine: string): ExpireBackoff | undefined {
  return tree.space(SPACE).settled.get(keyOf(machine));
}

export function extendExpireBackoff(
  tree: RecordTree,
  machine: string,
  timeMs: number,
  message: string,
): void {
  const before = readExpireBackoff(tree, machine)?.failures ?? 0;
  const retryMs = timeMs + Math.min(DELAY_MS_MAX, FIRST_DELAY_MS * 2 ** before);
  tree.space(SPACE).put(keyOf(machine), { failures: before + 1, retryMs, message } satisfies ExpireBackoff);
}

export function clearExpireBackoff(tree: RecordTree, machine: string): void {
  tree.space(SPACE).delete(keyOf(machine));
}

function keyOf(machine: string): string {
  return `expire-backoff/${machine}`;
}
