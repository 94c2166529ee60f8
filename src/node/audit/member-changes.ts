import type { Principal } from '../../core/machine/framework/requests.ts';
import type { AppliedChange } from '../../core/machine/root/applied-change.ts';
import type { AdminFrame } from '../../wire/admin-frames.ts';

/** Describes a membership or leadership change for the audit log, as a change of a pseudo state machine `cluster`. */
export function memberChange(
  frame: AdminFrame,
  by: Principal,
  position: Pick<AppliedChange, 'index' | 'revision'>,
): AppliedChange {
  const events = changesIn(frame).map(([kind, key]) => [kind, key, null] as const);
  return {
    ...position,
    by,
    wallMs: Date.now(),
    machine: 'cluster',
    kind: frame.kind,
    record: ['cluster', events],
  };
}

function changesIn(frame: AdminFrame): readonly (readonly [kind: string, key: string])[] {
  switch (frame.kind) {
    case 'member-change':
      return frame.changes.map((change) => [
        change.kind,
        `member ${'member' in change ? change.member.id : change.id}`,
      ]);
    case 'leader-transfer':
      return [['lead', frame.to === undefined ? 'another member' : `member ${frame.to}`]];
    case 'skip-entry':
      return [[frame.force ? 'force-skip' : 'skip', `entry ${frame.index}`]];
    case 'join':
      return [['join', frame.address]];
    default:
      return [];
  }
}
