/** Thrifty ReadIndex rounds: which followers are asked to confirm a read, and when the others are. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

const HEARTBEAT_TICKS = 4;

function led(size: number, loneBytesMax = 10): ScriptedCluster {
  const config = { holdsCommitNotice: true, loneBytesMax, heartbeatTicks: HEARTBEAT_TICKS };
  const play = ScriptedCluster.withLeader(size, config);
  play.tick(HEARTBEAT_TICKS);
  return play;
}

/** Reads at node 1, and returns the followers that it asks at once. */
function read(play: ScriptedCluster, id: number): readonly NodeId[] {
  play.raft(1).readIndex(id);
  const { send } = play.cluster.turn(play.cluster.member(1));
  play.settle();
  return send.flatMap(({ kind, to }) => (kind === 'heartbeat-request' ? [to] : []));
}

function confirmed(play: ScriptedCluster): readonly number[] {
  return play.cluster.member(1).reads.map(({ id }) => id);
}

test.each([
  { size: 3, all: [2, 3], quorum: [2] },
  { size: 5, all: [2, 3, 4, 5], quorum: [2, 3] },
])('of $size nodes, the first read of a tick asks all, and later ones $quorum', ({ size, all, quorum }) => {
  const play = led(size);
  expect([read(play, 1), read(play, 2), read(play, 3)]).toEqual([all, quorum, quorum]);
  play.tick(1);
  expect([read(play, 4), read(play, 5)]).toEqual([all, quorum]);
  expect(confirmed(play)).toEqual([1, 2, 3, 4, 5]);
});

test('without thrifty replication, every read asks all followers', () => {
  const play = led(3, 0);
  read(play, 1);
  expect(read(play, 2)).toEqual([2, 3]);
});

test('a thrifty round asks no learner', () => {
  const play = led(3);
  play.addLearner();
  play.tick(HEARTBEAT_TICKS);
  read(play, 1);
  expect(read(play, 2)).toEqual([2]);
});

test('a read is confirmed within one tick if a majority responds, and otherwise never', async () => {
  const step = fc.oneof(fc.constantFrom('read', 'tick'), fc.integer({ min: 2, max: 5 }));
  await fc.assert(
    fc.asyncProperty(fc.constantFrom(3, 5), fc.array(step, { maxLength: 12 }), async (size, steps) => {
      const play = led(size);
      const hanging = new Set<NodeId>();
      const expected: number[] = [];
      for (const [id, step] of steps.entries()) {
        const hasMajority = hanging.size < size / 2;
        if (step === 'tick') play.tick(1, [1]);
        else if (step === 'read') {
          if (read(play, id).length < size - 1 && !confirmed(play).includes(id)) {
            expect(play.raft(1).needsTick).toBe(play.raft(1).role === 'leader');
            play.tick(1, [1]);
          }
          if (hasMajority) expected.push(id);
        } else if (step <= size) {
          hanging.add(step);
          play.isolate(step);
        }
        expect(confirmed(play)).toEqual(expected);
        expect(play.raft(1).needsTick).toBe(false);
      }
    }),
  );
});
