import { expect, test } from 'vitest';
import { readRootState } from '../../../../../src/core/machine/framework/root-records.ts';
import { historyBytes } from '../../../../../src/core/machine/root/state-metrics.ts';
import { COMPACTION_STEP_MAX } from '../../../../../src/core/machine/store/history/history.ts';
import { DELETED_RECORDS, MVCC } from '../../../../../src/core/machine/store/history/mvcc-requests.ts';
import { PROTOCOL_VERSION } from '../../../../../src/lib/base/version.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { PROTOCOL_17 } from '../../../../support/protocols.ts';
import { Store } from '../../store.ts';

const KEYS = 6_500;
const put = (key: string) => ({ kind: 'put', key, value: new Uint8Array(200) });
const tombstones = (store: Store) => store.tree.space(DELETED_RECORDS).size;
const compacted = (store: Store) => readRootState(store.tree).compactedRevision;

function afterDeletion(version = PROTOCOL_VERSION): Store {
  const store = new Store(builtInMachines());
  store.tick({ raiseTo: version });
  store.run('kvorum-txn', { kind: 'txn', success: Array.from({ length: KEYS }, (_, at) => put(`k${at}`)) });
  store.run('kv', { kind: 'delete-prefix', prefix: 'k' });
  return store;
}

/** Applies clock commands for as long as the leader would propose them at once. */
function runSteps(store: Store): void {
  while (store.root.nextDeadlineMs(store.tree)! <= store.timeMs) {
    const before = tombstones(store);
    store.tick();
    expect(before - tombstones(store)).toBeLessThanOrEqual(2 * COMPACTION_STEP_MAX);
  }
}

test.each([
  [PROTOCOL_17, 0],
  [PROTOCOL_VERSION, KEYS - COMPACTION_STEP_MAX],
])('at protocol %d, a compaction leaves %d tombstones to later entries', (version, left) => {
  const store = afterDeletion(version);
  store.run(MVCC, { kind: 'compact', revision: store.revision });
  expect(tombstones(store)).toBe(left);
  runSteps(store);
  expect(tombstones(store)).toBe(0);
});

test.each(['keep', 'reclaim'])(
  'trimming by size (%s) takes steps, and compacts no more than at once',
  (how) => {
    const [before, now] = [PROTOCOL_17, PROTOCOL_VERSION].map((version) => {
      const store = afterDeletion(version);
      for (let at = 0; at < 4_000; at++) store.run('kv', put('later'));
      if (how === 'keep') store.run(MVCC, { kind: 'keep', bytesMax: 2 ** 20 });
      store.tick(how === 'keep' ? null : { historyBytesMax: 2 ** 20, endSessions: [] });
      expect(tombstones(store) > 0).toBe(version === PROTOCOL_VERSION);
      runSteps(store);
      return [compacted(store), historyBytes(store.tree)];
    });
    expect(now).toEqual(before);
  },
);

test('writes alone remove tombstones faster than they can create keys', () => {
  const store = afterDeletion();
  store.run(MVCC, { kind: 'compact', revision: store.revision });
  for (let left = 0.6 * tombstones(store); left > 0; left--) store.run('kv', put(`new${left}`));
  expect(tombstones(store)).toBe(0);
});

test('an erasure takes steps, and leaves no tombstone', () => {
  const store = afterDeletion();
  store.run(MVCC, { kind: 'erase' });
  while (store.ask<{ erasures: [] }>(MVCC, { kind: 'erasures' }).erasures.length === 0) {
    store.timeMs += 1_000;
    runSteps(store);
  }
  expect([tombstones(store), store.tree.space(MVCC).count('k/', 'k0')]).toEqual([0, 0]);
});
