import { HOUR_MS } from '../../../../lib/base/time-units.ts';
import type { RecordTree } from '../../../records/record-tree.ts';
import type { ReadRecords } from '../../../records/records.ts';
import { defineBuiltInMachine, type MachineOf, withoutEvents } from '../../framework/built-in-machine.ts';
import type { At } from '../../framework/machine.ts';
import { LEADER, LEADER_REQUESTS, type LeaderPreferenceState } from './leader-requests.ts';

const STATE = 'state';
const NO_TRANSFERS = { transfers: 0, transferWallMs: 0 };
const NO_PREFERENCE: LeaderPreferenceState = { members: [], afterMs: 0, ...NO_TRANSFERS };
/** Longest delay that the backoff leads to. */
const BACKOFF_MAX_MS = HOUR_MS;
/** The backoff resets after this time without an automatic transfer. */
const BACKOFF_RESET_MS = 2 * BACKOFF_MAX_MS;

/** Body of the clock command with which a leader announces a transfer to a preferred leader. */
export const PREFERRED_TRANSFER: { readonly preferredTransfer: true } = { preferredTransfer: true };

/** The state machine `kvorum-leader` stores the preferred leaders. It emits no events. */
export const leaderPreference: MachineOf<typeof LEADER_REQUESTS> = defineBuiltInMachine(LEADER_REQUESTS, {
  apply: (records, { members, afterMs }) => {
    if (members.length === 0) records.delete(STATE);
    else records.put(STATE, { members: [...new Set(members)], afterMs, ...NO_TRANSFERS });
    return withoutEvents({ kind: 'preferred' });
  },
  query: (records) => readLeaderPreference(records),
  // A full store accepts the command, since there is only one small record.
  mayGrow: () => false,
  internalCommands: { preferredTransfer: recordPreferredTransfer },
});

export function readLeaderPreference(records: ReadRecords): LeaderPreferenceState {
  return records.get<LeaderPreferenceState>(STATE) ?? NO_PREFERENCE;
}

/**
 * Returns the time for which a preferred leader must be healthy before it takes over. The time doubles with each recent
 * automatic transfer (exponential backoff), so a node that keeps losing the leadership cannot make it flap.
 */
export function takeoverDelayMs(state: LeaderPreferenceState, wallMs: number): number {
  const backoffMs = Math.min(state.afterMs * 2 ** recentTransfers(state, wallMs), BACKOFF_MAX_MS);
  return Math.max(state.afterMs, backoffMs);
}

/** Counts an automatic transfer. The count is replicated, so it survives the transfer. */
function recordPreferredTransfer(tree: RecordTree, _: unknown, { wallMs }: At): void {
  const records = tree.space(LEADER);
  const state = readLeaderPreference(records);
  if (state.members.length === 0) return;
  records.put(STATE, { ...state, transfers: recentTransfers(state, wallMs) + 1, transferWallMs: wallMs });
}

function recentTransfers({ transfers, transferWallMs }: LeaderPreferenceState, wallMs: number): number {
  return wallMs - transferWallMs > BACKOFF_RESET_MS ? 0 : transfers;
}
