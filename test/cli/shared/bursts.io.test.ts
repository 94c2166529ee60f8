import { expect, test } from 'vitest';
import { bursts } from '../../../cli/shared/bursts.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';

test('changes that were compacted count as a burst, and the watch continues behind them', async () => {
  await using store = memoryStore();
  await store.kv.put('a', '');
  const { revision } = await store.kv.put('a', '');
  await store.past.compact(revision);
  const starts = [1, revision];
  const source = {
    readRevision: () => Promise.resolve(starts.shift()!),
    watch: (fromRevision: number) => store.watch({ key: 'a', fromRevision }),
  };
  const revisions = bursts(source, { withState: false });
  expect((await revisions.next()).value).toBe(revision);
  await store.kv.put('a', '');
  expect((await revisions.next()).value).toBe(revision + 1);
});
