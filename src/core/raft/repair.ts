import type { Entry } from './entry.ts';
import type { LogGap } from './log-gap.ts';
import type { RepairRequest, RepairResponse } from './message.ts';
import type { RaftState } from './state.ts';

/**
 * Log repair: periodically requests lost entries from the leader, whose log is authoritative. If no leader is known,
 * requests them from all members.
 */
export function tickRepair(state: RaftState, repair: LogGap): void {
  repair.ticksLeft -= 1;
  if (repair.ticksLeft > 0) return;
  repair.ticksLeft = state.config.heartbeatTicks * REPAIR_HEARTBEATS;
  requestLostEntries(state, repair);
}

/** A repair request is retried after this many heartbeat intervals, in case it was lost or no node had the entries. */
const REPAIR_HEARTBEATS = 2;

function requestLostEntries(state: RaftState, repair: LogGap): void {
  const first = state.log.lastIndex + 1;
  const last = repair.gapEnd(state.log.lastIndex);
  const others = state.leader === undefined ? state.membership.peersOf(state.id) : [state.leader];
  for (const to of others) {
    state.outbox.send({ kind: 'repair-request', ...state.envelope(to), first, last });
  }
}

/**
 * Responds to a repair request with the requested entries that this node has. They need not be on this node's disk
 * yet, since an entry with a given index and term is the same everywhere. A leader sends no response: it records that
 * the follower lacks the entries, and normal replication resends them.
 */
export function onRepairRequest(state: RaftState, { from, first, last }: RepairRequest): void {
  if (state.role.kind === 'leader') {
    // The leader now knows that the follower lacks these entries, and sends them through normal replication.
    state.role.followers.get(from)?.lost(first);
    return;
  }
  const { appendEntriesMax, appendBytesMax } = state.config;
  const entries: Entry[] = [];
  let bytes = 0;
  // Start after the log's base, to avoid looping over what may be millions of compacted indexes.
  const start = Math.max(first, state.log.base.index + 1);
  for (let index = start; index <= last && entries.length < appendEntriesMax; index++) {
    const entry = state.log.entryAt(index) ?? state.repair?.entryAt(index);
    if (entry === undefined) {
      if (index > state.lastPromised.index) break;
      continue;
    }
    bytes += entry.data.length;
    if (bytes > appendBytesMax && entries.length > 0) break;
    entries.push(entry);
  }
  if (entries.length === 0) return;
  state.outbox.send({ kind: 'repair-response', ...state.envelope(from), entries });
}

/** Accepts lost entries from another node, and requests more if they extended the log. */
export function onRepairResponse(state: RaftState, { entries }: RepairResponse): void {
  const { repair, log } = state;
  if (repair === undefined) return;
  const before = log.lastIndex;
  repair.addRecovered(entries.filter(({ index }) => index > before));
  state.append(repair.takeBehind(before));
  // The other nodes may have the next lost entries too.
  if (state.repair !== undefined && log.lastIndex > before) requestLostEntries(state, repair);
}
