import { readMembers } from '../../core/machine/framework/root-records.ts';
import { decodeConfiguration } from '../../core/raft/configuration-codec.ts';
import type { Configuration } from '../../core/raft/configuration.ts';
import type { HardState, Position } from '../../core/raft/entry.ts';
import type { Restored } from '../../core/replica/shared/restored.ts';
import { assert } from '../../lib/base/assert.ts';
import { ERROR_FACTS, StoreError } from '../../lib/base/errors.ts';
import type { EventLog } from '../event-log.ts';
import type { Identity } from '../storage/identity.ts';
import type { LogContents, LogStorage } from '../storage/log-storage.ts';
import type { StateContents } from '../storage/state-storage.ts';
import { rebaseDamagedLog } from './damaged-log.ts';
import type { NodeStorages } from './storages.ts';

/** How a node's log relates to its state. */
export type Fit =
  /**
   * The state's last entry is in the log, or precedes the log. In the latter case state was lost, and Raft requests a
   * snapshot.
   */
  | { readonly kind: 'fits' }
  /**
   * The state is ahead of the log, or conflicts with the log. The log is emptied, and restarts after the state's last entry.
   */
  | { readonly kind: 'reset'; readonly hardState: HardState };

/**
 * Compares a log with a state. If they conflict, the log is wrong, since a state includes only committed entries. A
 * conflict arises when a node stores a snapshot and stops before it has updated its log.
 */
export function fit(log: LogContents, applied: Position): Fit {
  const { base, entries, hardState } = log;
  if (applied.index < base.index) return { kind: 'fits' };
  const at = applied.index === base.index ? base : entries[applied.index - base.index - 1];
  if (at?.term === applied.term) return { kind: 'fits' };
  // The vote can be cleared for a newer term, because this node has never voted in a term above its stored term.
  const isNewer = applied.term > hardState.term;
  return { kind: 'reset', hardState: isNewer ? { term: applied.term, vote: undefined } : hardState };
}

/**
 * Reconciles the stored log with the state, and returns the replica's initial state.
 *
 * @param configuration - the members with which the node was set up
 * @throws StoreError LOG_CORRUPT, DISK_FULL, DISK_FAILED
 */
export async function restore(
  log: Pick<LogStorage, 'write'>,
  opened: LogContents,
  state: StateContents,
  configuration: Configuration,
): Promise<Restored> {
  const { applied, tree } = state;
  const { contents, rebase } = rebaseDamagedLog(opened, applied);
  for (const [at, entry] of contents.entries.entries()) {
    assert(entry.index === contents.base.index + 1 + at, 'a log is read without a gap');
  }
  // Write id 0 cannot collide with Raft's writes, whose ids start at 1.
  if (rebase !== undefined) await log.write({ id: 0, reset: rebase, fills: true, entries: [] });
  const found = fit(contents, applied);
  if (found.kind === 'fits') return { ...contents, tree, applied, configuration };
  const { hardState } = found;
  await log.write({ id: 0, hardState, reset: applied, entries: [] });
  return { hardState, base: applied, entries: [], tree, applied, configuration };
}

/**
 * Logs any corruption found on the disk, before the node starts from it.
 *
 * @throws StoreError LOG_CORRUPT if no other node has the lost entries
 */
export function reportDamage(
  { damage }: LogContents,
  { setAside, tree }: StateContents,
  restored: Restored,
  identity: Identity,
  log: EventLog,
): void {
  if (setAside !== undefined) log.warn('state set aside', { ...setAside });
  if (damage === undefined) return;
  const { what, first, anchor } = damage;
  const inState = restored.damage === undefined;
  log.warn('log damaged', { what, first, last: anchor.index, inState });
  if (inState) return;
  const members = readMembers(tree);
  const isAlone =
    members === undefined
      ? identity.peers?.size === 0 && identity.joined === undefined
      : decodeConfiguration(members).members.size === 1;
  if (isAlone) throw new StoreError('LOG_CORRUPT', `${what}; no other node has the lost entries`);
}

/**
 * Removes surplus quarantined states. If the state is behind the log's base, logs an error that names the others.
 *
 * @throws StoreError DISK_FULL, DISK_FAILED
 */
export async function reviewQuarantine(
  { state }: NodeStorages,
  { applied, base }: Restored,
  log: EventLog,
): Promise<void> {
  const isComplete = applied.index >= base.index;
  const kept = (await state.pruneQuarantine?.({ isComplete })) ?? [];
  if (isComplete) return;
  log.error('state incomplete', {
    message: `the state ends at entry ${applied.index}, but the log starts after entry ${base.index}`,
    quarantined: kept.join(', '),
    advice:
      'The node waits for a snapshot from a leader. If no other node has the data, a quarantined state may be the only ' +
      'copy: see "Quarantined states" in the troubleshooting guide.',
  });
}

/** Rethrows the error of a state that does not open. For a disk failure of unknown cause, a node with peers gets advice. */
export function adviseRebuild(error: unknown, { identity, addresses }: NodeStorages): never {
  // The membership is in the unreadable state, but the node has stored the address of each member that it has reached.
  const hasPeers =
    identity.beginsAlone !== true && [...addresses.keys()].some((id) => id !== identity.nodeId);
  if (!hasPeers || !(error instanceof StoreError) || error.advice !== ERROR_FACTS.DISK_FAILED.advice)
    throw error;
  const advice =
    'Check the disk, and start the node again. If the error persists and the other nodes are healthy, start it once ' +
    'with --rebuild.';
  throw new StoreError(error.code, error.message, { cause: error.cause, outcome: error.outcome, advice });
}
