import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { KeyValue } from '../../../src/client/kv/key-value.ts';
import type { MirrorSource } from '../../../src/client/mirror/mirror-source.ts';
import { Mirror } from '../../../src/client/mirror/mirror.ts';
import { prefixSource } from '../../../src/client/mirror/prefix-source.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { until } from '../../support/until.ts';

type State = Readonly<Record<string, string>>;

const INVALID = '{';
const decode = (entry: KeyValue): string => String(entry.json());

/**
 * Connects a source only during `deliver`, as a client behind a broken link does. Its mirror then receives several
 * revisions at once, or reloads if they are compacted.
 */
function intermittent(source: MirrorSource<string>) {
  let wanted = 0;
  let link = Promise.withResolvers<void>();
  let idle = Promise.withResolvers<void>();
  const watch: typeof source.watch = (options) => {
    let fromRevision = options.fromRevision!;
    const take = async () => {
      if (fromRevision > wanted) {
        idle.resolve();
        await link.promise;
      }
      await using real = source.watch({ ...options, fromRevision });
      const taken = await real.take();
      fromRevision = (taken?.revision ?? 0) + 1;
      return taken;
    };
    return { take, [Symbol.asyncDispose]: async () => {} } as ReturnType<typeof watch>;
  };
  const deliver = (revision: number): Promise<void> => {
    wanted = revision;
    link.resolve();
    [link, idle] = [Promise.withResolvers(), Promise.withResolvers()];
    return idle.promise;
  };
  return { source: { ...source, watch }, deliver, [Symbol.dispose]: () => link.resolve() };
}

/** The values of one transaction; undefined deletes the key. */
const writes = fc.dictionary(
  fc.constantFrom('n/a', 'n/b', 'n/c'),
  fc.constantFrom('1', '2', '3', INVALID, undefined),
);
const rounds = fc.array(
  fc.record({ revisions: fc.array(writes, { minLength: 1, maxLength: 4 }), reloads: fc.boolean() }),
  { maxLength: 8 },
);

test('an atomic mirror shows only states that the store had, and catches up once its values are corrected', async () => {
  const property = fc.property(rounds, async (given) => {
    await using store = memoryStore();
    const { source, deliver, ...link } = intermittent(prefixSource(store.channel, store.kv, 'n/', decode));
    await using mirror = new Mirror(source, { atomic: true });
    using _ = link;
    await mirror.ready;
    await setImmediate();
    let state: State = {};
    let expected = { state, revision: mirror.revision };
    const states = new Map([[mirror.revision, state]]);
    const seen: (readonly [number, State])[] = [];
    const notified = new Map<string, string | undefined>();
    mirror.onFault(() => undefined);
    mirror.onChange(({ key, value }) => {
      notified.set(key, value);
      seen.push([mirror.revision, Object.fromEntries(mirror)]);
    });
    for (const { revisions, reloads } of [
      ...given,
      { revisions: [{ 'n/a': '9', 'n/b': undefined, 'n/c': '9' }], reloads: false },
    ]) {
      let revision = 0;
      for (const [at, values] of revisions.entries()) {
        const changes = Object.entries(values).map(([key, value]) =>
          value === undefined ? op.delete(key) : op.put(key, value),
        );
        ({ revision } = await store
          .txn()
          .do([...changes, op.put('other', '')])
          .commit());
        state = Object.fromEntries(
          Object.entries({ ...state, ...values }).filter(([, value]) => value !== undefined),
        ) as State;
        states.set(revision, state);
        const isSeen = !reloads || at === revisions.length - 1;
        if (isSeen && !Object.values(state).includes(INVALID)) expected = { state, revision };
      }
      if (reloads) await store.past.compact(revision);
      await deliver(revision);
      expect({ state: Object.fromEntries(mirror), revision: mirror.revision }).toEqual(expected);
      expect(Object.fromEntries(notified)).toEqual(expected.state);
    }
    for (const [revision, shown] of seen) expect(shown).toEqual(states.get(revision));
  });
  await fc.assert(property, { numRuns: 25 });
});

test('an invalid key holds up the others only in an atomic mirror, which warns of that', async () => {
  const warnings = captureWarnings();
  await using store = memoryStore();
  await using atomic = store.mirror('n/', { decode, atomic: true });
  await using independent = store.mirror('n/', { decode });
  independent.onFault(() => undefined);
  await Promise.all([atomic.ready, independent.ready]);
  await store.txn().do(op.put('n/a', INVALID), op.put('n/b', '1')).commit();
  await until('the warning', () => warnings.length > 0 && independent.has('n/b'));
  expect([atomic.size, warnings[0]?.message]).toEqual([0, expect.stringContaining('no further change')]);
  await store.kv.delete('n/a');
  await until('the held change', () => atomic.has('n/b'));
});
