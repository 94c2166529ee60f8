import { expect, test } from 'vitest';
import type { ReclaimSpace } from '../../../../src/core/machine/framework/internal-command.ts';
import { readRootState } from '../../../../src/core/machine/framework/root-records.ts';
import { openSessions } from '../../../../src/core/machine/root/state-metrics.ts';
import { createKv } from '../../../../src/core/machine/store/kv/kv.ts';
import { Store } from '../store.ts';

test('one log entry reclaims space by closing the listed idle sessions and removing old events', () => {
  const store = new Store([createKv()]);
  const ids = [store.open(8_000), store.open(8_000), store.open(8_000)];
  const run = (id: number | undefined, sequence: number): string => {
    const body = { kind: 'put', key: 'k', value: new Uint8Array(1) };
    const outcome = store.applyRaw('kv', body, { id: id ?? 0, sequence, ackedBelow: sequence });
    return outcome.kind === 'refused' ? outcome.code : outcome.kind;
  };
  store.timeMs += 5_000;
  expect(run(ids[1], 1)).toBe('applied');
  const body: ReclaimSpace = { historyBytesMax: 0, endSessions: ids.slice(0, 2) };
  store.applyRaw('clock', body, undefined);
  expect(readRootState(store.tree).compactedRevision).toBe(store.revision);
  expect(ids.map((id) => run(id, 2))).toEqual(['SESSION_EXPIRED', 'applied', 'applied']);
  expect(openSessions(store.tree)).toBe(2);
});
