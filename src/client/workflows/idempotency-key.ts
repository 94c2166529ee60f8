import { hash } from 'node:crypto';
import type { RunIdentity } from '../../core/machine/features/queue/workflow/workflow-types.ts';

/** Identifies the effect that a key stands for, within its run. */
interface Effect {
  readonly name: string;
  readonly role: 'step' | 'undo' | 'child';
  readonly generation: number;
}

/**
 * Returns a UUID of version 8 (RFC 9562), since many providers accept only UUIDs, or no longer keys. A key depends only
 * on what the cluster stores, so it is the same after a restore. Never change this function: the retries of open steps
 * would get new keys, and repeat their effects.
 */
export function idempotencyKey(
  workflow: string,
  { seed, restarts }: Pick<RunIdentity, 'seed' | 'restarts'>,
  { name, role, generation }: Effect,
): string {
  const hex = hash('sha256', JSON.stringify([workflow, seed, restarts, role, name, generation]));
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-8${hex.slice(12, 15)}-8${hex.slice(15, 18)}-${hex.slice(18, 30)}`;
}
