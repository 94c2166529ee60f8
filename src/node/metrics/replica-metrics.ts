import { entriesBehind } from '../../core/raft/member-status.ts';
import type { ReplicaStatus } from '../../core/replica/shared/status.ts';
import { gauge, type Metric } from '../../lib/metrics/metrics-text.ts';
import { quotaMetrics } from '../quota-report.ts';

/** Returns the metrics of a node's log and state and, on a leader, of its followers' progress. */
export function replicaMetrics(status: ReplicaStatus): readonly Metric[] {
  const { id, role, leader, term, commitIndex, appliedIndex, firstIndex, lastIndex, logBytes } = status;
  const { revision, compactedRevision, sessions, counts, watches, stateBytes } = status;
  const { stateShare, members } = status;
  const followers = role === 'leader' ? members.filter((member) => member.id !== id) : [];
  // The lag is unknown until a follower has confirmed a part of its log to this leader.
  const responded = followers.filter(({ matchIndex, state }) => matchIndex !== 0 || state !== 'probe');
  return [
    gauge('kvorum_has_leader', 'Whether the node knows a leader: 1 or 0.', leader === undefined ? 0 : 1),
    gauge('kvorum_is_leader', 'Whether the node is the leader: 1 or 0.', role === 'leader' ? 1 : 0),
    gauge('kvorum_term', 'Current Raft term of the node.', term),
    gauge('kvorum_commit_index', 'Last log entry that a majority has stored.', commitIndex),
    gauge('kvorum_applied_index', 'Last log entry that is applied to the state.', appliedIndex),
    gauge('kvorum_log_entries', 'Entries in the log.', lastIndex - firstIndex + 1),
    gauge('kvorum_log_bytes', 'Size of the entries in the log.', logBytes),
    gauge('kvorum_revision', 'Revision of the store.', revision),
    gauge('kvorum_compacted_revision', 'Last revision that is compacted.', compactedRevision),
    gauge(
      'kvorum_history_seconds',
      'Age of the oldest change in the history.',
      (counts['keptMs'] ?? 0) / 1_000,
    ),
    gauge('kvorum_sessions', 'Client sessions.', sessions),
    gauge('kvorum_leases', 'Active leases.', counts['leases'] ?? 0),
    gauge('kvorum_locks', 'Locks that are held.', counts['locks'] ?? 0),
    gauge('kvorum_queue_messages', 'Messages in all queues.', counts['messages'] ?? 0),
    gauge('kvorum_queue_messages_failed', 'Messages in dead-letter queues.', counts['failedMessages'] ?? 0),
    gauge('kvorum_watches', 'Watches that are open at the node.', watches),
    gauge('kvorum_state_bytes', 'Size of all records, with the history and the values on disk.', stateBytes),
    gauge(
      'kvorum_state_used_ratio',
      'Fraction of stateBytesMax that is used. At 1 the store is full.',
      stateShare,
    ),
    gauge(
      'kvorum_state_bytes_max',
      'The limit stateBytesMax. See kvorum_state_used_ratio for its use.',
      status.stateLimit.bytes,
    ),
    ...diskValueMetrics(status),
    ...quotaMetrics(status.quotas),
    {
      kind: 'gauge',
      name: 'kvorum_follower_lag_entries',
      help: 'Entries that a follower has not applied yet, as seen by its leader.',
      samples: responded.map((member) => ({
        labels: { follower: member.id },
        value: entriesBehind(member, lastIndex),
      })),
    },
    {
      kind: 'gauge',
      name: 'kvorum_follower_active',
      help: 'Whether a follower responded to its leader recently: 1 or 0.',
      samples: followers.map(({ id: follower, recentlyActive }) => ({
        labels: { follower },
        value: recentlyActive === true ? 1 : 0,
      })),
    },
  ];
}

function diskValueMetrics({ diskValues }: ReplicaStatus): readonly Metric[] {
  if (diskValues === undefined) return [];
  const { bytes, bytesMax } = diskValues;
  return [
    gauge('kvorum_disk_value_bytes', 'Size of the values that are only on disk.', bytes),
    gauge('kvorum_disk_value_bytes_max', 'Size limit of the values on disk, diskValueBytesMax.', bytesMax),
  ];
}
