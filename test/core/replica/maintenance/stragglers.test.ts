import { expect, test } from 'vitest';
import { Stragglers } from '../../../../src/core/replica/maintenance/stragglers.ts';
import type { MemberStatus } from '../../../../src/core/replica/shared/status.ts';

interface Seen {
  readonly matchIndex: number;
  readonly sentBytes?: number;
  readonly recentlyActive?: boolean;
}

function follower({ matchIndex, sentBytes, recentlyActive = true }: Seen, lastIndex: number): MemberStatus {
  const progress = {
    matchIndex,
    recentlyActive,
    ...(lastIndex - matchIndex > 100 && { behind: `ends at ${matchIndex}` }),
  };
  const member = { id: 2, address: '', incarnation: '', role: 'voter', ...progress } as const;
  if (sentBytes === undefined) return member;
  const position = { index: 1, term: 1 };
  const snapshot = { position, done: { records: 1, bytes: sentBytes }, total: { records: 9, bytes: 900 } };
  return { ...member, snapshot };
}

/** Returns the stragglers after 5000 ticks. The log grows by 10 entries in every 50 ticks. */
function after100Polls(seen: (look: number) => Seen): readonly unknown[] {
  const stragglers = new Stragglers();
  for (let tick = 0; tick < 5000; tick++) {
    const look = Math.floor(tick / 50);
    stragglers.tick(() => [follower(seen(look), 1000 + 10 * look)], 1000 + 10 * look);
  }
  return stragglers.current;
}

test('a follower that needs one snapshot after another is a straggler', () => {
  const found = after100Polls((look) => ({ matchIndex: 5 * look, sentBytes: 100 * (look % 9) }));
  expect(found).toMatchObject([{ node: 2, behind: 'ends at 495' }]);
});

test('a follower that falls further behind is a straggler', () => {
  expect(after100Polls((look) => ({ matchIndex: 5 * look }))).toHaveLength(1);
});

test('a follower that makes progress is not a straggler', () => {
  expect(after100Polls((look) => ({ matchIndex: 1, sentBytes: look }))).toEqual([]);
  expect(after100Polls((look) => ({ matchIndex: 11 * look }))).toEqual([]);
});

test('a follower that has caught up or is down is not a straggler', () => {
  expect(after100Polls((look) => ({ matchIndex: 900 + 10 * look }))).toEqual([]);
  expect(after100Polls(() => ({ matchIndex: 1, recentlyActive: false }))).toEqual([]);
});
