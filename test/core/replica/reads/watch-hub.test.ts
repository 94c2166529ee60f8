import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import type { StoreEvent } from '../../../../src/core/machine/framework/command.ts';
import type { EventsRead, EventsWanted } from '../../../../src/core/machine/store/history/read-events.ts';
import type { HistorySource } from '../../../../src/core/replica/reads/history-source.ts';
import { WatchHub } from '../../../../src/core/replica/reads/watch-hub.ts';
import { NO_METER } from '../../../../src/core/replica/shared/cost-meter.ts';
import { type Requester } from '../../../../src/core/replica/shared/input.ts';
import type { Untyped } from '../../../support/untyped.ts';

const limits = { watchesMax: 6, watchBytesPerTurnMax: 4 };

/** A history with one event per revision. Each event counts as one unit of the byte limit. */
class History implements HistorySource {
  readonly events: StoreEvent[] = [];
  compactedRevision = 0;
  wholeRevision = 0;
  readWork = 0;
  writeWork = 0;
  permissionState: object = {};
  /** Users who may see nothing. */
  readonly denied = new Set<string>();
  /** Number of events that the hub has read. */
  wanted = 0;

  checkAccess(by: Requester): string | undefined {
    return by !== 'internal' && this.denied.has(by.user) ? `${by.user} may not read this` : undefined;
  }

  get revision(): number {
    return this.events.length;
  }

  put(...keys: string[]): void {
    for (const key of keys) {
      this.events.push({ revision: this.events.length + 1, machine: 'kv', kind: 'put', key, value: null });
    }
  }

  *read({ fromRevision, bytesMax, wants }: EventsWanted): Generator<undefined, EventsRead> {
    yield;
    const read = this.events.slice(fromRevision - 1, fromRevision - 1 + bytesMax);
    const events = read.filter(({ machine, key }) => wants(machine, key));
    this.wanted += events.length;
    return { events, reached: fromRevision - 1 + read.length, bytes: events.length };
  }

  withPrevious(events: readonly StoreEvent[]): readonly StoreEvent[] {
    return events.map((event) => ({ ...event, value: { previous: event.revision - 1 } }));
  }
}

interface OpenOptions {
  readonly prefix?: boolean;
  readonly from?: number | undefined;
  readonly watch?: number;
}

function open(hub: WatchHub, history: History, key: string, options: OpenOptions = {}): void {
  const { prefix = false, from, watch = 1 } = options;
  hub.open(
    { kind: 'watch', watch, selection: { machine: 'kv', key, prefix }, fromRevision: from, by: 'internal' },
    history,
  );
}

/** Returns the revisions that a watch receives until there are no more. */
function drain(hub: WatchHub, history: History, watch = 1): number[] {
  const seen = new Map<number, number[]>();
  drainAll(hub, history, seen);
  return seen.get(watch) ?? [];
}

/** Delivers everything there is, and adds it to what each watch has seen. */
function drainAll(hub: WatchHub, history: History, seen: Map<number, number[]>): void {
  do {
    for (const output of hub.deliver(history)) {
      if (output.kind !== 'events') continue;
      const revisions = output.events.map((event) => event.revision);
      for (const watch of output.watches) seen.set(watch, [...(seen.get(watch) ?? []), ...revisions]);
    }
  } while (hub.hasMore);
}

/** Returns the groups of watches that share their events in the next turn. */
function together(hub: WatchHub, history: History): (readonly number[])[] {
  return hub.deliver(history).flatMap((output) => (output.kind === 'events' ? [output.watches] : []));
}

test('a watch without a start revision gets only later events', () => {
  const hub = new WatchHub(limits);
  const history = new History();
  history.put('a', 'a');
  open(hub, history, 'a');
  expect(hub.deliver(history)).toEqual([{ kind: 'started', watch: 1, fromRevision: 3 }]);
  history.put('a', 'b', 'a');
  expect(drain(hub, history)).toEqual([3, 5]);
});

test('a watch of a long prefix gets exactly its events', () => {
  const hub = new WatchHub(limits);
  const history = new History();
  const path = 'p'.repeat(200);
  open(hub, history, `${path}/a`, { prefix: true });
  history.put(`${path}/b`, `${path}/a1`, path, 'other');
  expect(drain(hub, history)).toEqual([2]);
});

test('a watch from a future revision gets no older event', () => {
  const hub = new WatchHub(limits);
  const history = new History();
  open(hub, history, 'a', { from: 3 });
  history.put('a', 'a');
  expect(drain(hub, history)).toEqual([]);
  history.put('a');
  expect(drain(hub, history)).toEqual([3]);
});

test('every watch gets each selected event once and in order', async () => {
  const watch = fc.integer({ min: 1, max: 6 });
  const key = fc.constantFrom('a', 'ab', 'b');
  const actions = fc.array(
    fc.oneof(
      fc.record({ kind: fc.constant('put' as const), keys: fc.array(key, { maxLength: 9 }) }),
      fc.record({ kind: fc.constantFrom('pause' as const, 'resume' as const, 'close' as const), watch }),
      fc.record({
        kind: fc.constant('open' as const),
        watch,
        prefix: fc.boolean(),
        from: fc.option(fc.integer({ min: 1, max: 20 }), { nil: undefined }),
      }),
      fc.record({ kind: fc.constant('turn' as const) }),
    ),
    { maxLength: 40 },
  );
  await fc.assert(
    fc.property(actions, (all) => {
      const hub = new WatchHub(limits);
      const history = new History();
      const seen = new Map<number, number[]>();
      const opened = new Map<number, { readonly prefix: boolean; readonly from: number }>();
      for (const action of all) {
        if (action.kind === 'put') history.put(...action.keys);
        else if (action.kind === 'turn') drainAll(hub, history, seen);
        else if (action.kind === 'open') {
          if (opened.has(action.watch)) continue;
          open(hub, history, 'a', action);
          opened.set(action.watch, { prefix: action.prefix, from: action.from ?? history.revision + 1 });
        } else if (action.kind === 'close') {
          hub.close(action.watch);
          opened.delete(action.watch);
          seen.delete(action.watch);
        } else hub.pause(action.watch, action.kind === 'pause');
      }
      for (const id of opened.keys()) hub.pause(id, false);
      drainAll(hub, history, seen);
      expect(hub.size).toBe(opened.size);
      for (const [id, { prefix, from }] of opened) {
        const due = history.events.filter(
          (event) => event.revision >= from && (prefix ? event.key.startsWith('a') : event.key === 'a'),
        );
        expect(seen.get(id) ?? []).toEqual(due.map(({ revision }) => revision));
      }
    }),
  );
});

test('watches with the same selection and position share a message', () => {
  const hub = new WatchHub(limits);
  const history = new History();
  for (const watch of [1, 2, 3]) open(hub, history, 'a', { watch });
  open(hub, history, 'a', { watch: 4, prefix: true });
  hub.deliver(history);
  history.put('a');
  expect(together(hub, history)).toEqual([[1, 2, 3], [4]]);
});

test('a paused watch does not delay others, and joins them again later', () => {
  const hub = new WatchHub(limits);
  const history = new History();
  for (const watch of [1, 2, 3]) open(hub, history, 'a', { watch });
  hub.deliver(history);
  hub.pause(2, true);
  history.put('a', 'a');
  expect(together(hub, history)).toEqual([[1, 3]]);
  hub.pause(2, false);
  history.put('a');
  expect(together(hub, history)).toEqual([[1, 3], [2]]);
  history.put('a');
  expect(together(hub, history)).toEqual([[1, 2, 3]]);
});

test('a watch from an older revision is served separately until it has caught up', () => {
  const hub = new WatchHub(limits);
  const history = new History();
  history.put('a', 'a', 'a', 'a', 'a', 'a');
  open(hub, history, 'a', { watch: 1 });
  open(hub, history, 'a', { watch: 2, from: 1 });
  expect(together(hub, history)).toEqual([[2]]);
  expect(hub.hasMore).toBe(true);
  history.put('a');
  expect(together(hub, history)).toEqual([[1], [2]]);
  history.put('a');
  expect(together(hub, history)).toEqual([[1, 2]]);
});

test('a closed watch gets no more events, and the others continue', () => {
  const hub = new WatchHub(limits);
  const history = new History();
  for (const watch of [1, 2, 3]) open(hub, history, 'a', { watch });
  hub.deliver(history);
  hub.close(2);
  history.put('a');
  expect(together(hub, history)).toEqual([[1, 3]]);
  hub.close(1);
  hub.close(3);
  history.put('a');
  expect(hub.deliver(history)).toEqual([]);
  expect(hub.size).toBe(0);
});

test('watches with different last revisions get separate messages, so that each can detect a gap', () => {
  const hub = new WatchHub(limits);
  const history = new History();
  open(hub, history, 'a', { watch: 1 });
  hub.deliver(history);
  history.put('b', 'b');
  hub.deliver(history);
  open(hub, history, 'a', { watch: 2 });
  hub.deliver(history);
  history.put('a');
  expect(hub.deliver(history)).toMatchObject([
    { watches: [1], after: 0, revision: 3 },
    { watches: [2], after: 2, revision: 3 },
  ]);
  history.put('a');
  expect(hub.deliver(history)).toMatchObject([{ watches: [1, 2], after: 3, revision: 4 }]);
});

test('a watch from a compacted revision is canceled, and learns the revision at which the history starts', () => {
  const hub = new WatchHub(limits);
  const history = new History();
  history.put('a', 'a', 'a', 'a');
  for (const watch of [1, 2]) {
    open(hub, history, 'a', { watch, from: 3 });
    hub.pause(watch, true);
  }
  hub.deliver(history);
  history.compactedRevision = 3;
  for (const watch of [1, 2]) hub.pause(watch, false);
  const message = 'revision 3 is compacted; the history starts at 4';
  expect(hub.deliver(history)).toEqual([
    { kind: 'ended', watch: 1, code: 'REVISION_COMPACTED', message, compactedRevision: 3 },
    { kind: 'ended', watch: 2, code: 'REVISION_COMPACTED', message, compactedRevision: 3 },
  ]);
  expect(hub.size).toBe(0);
});

test('the number of watches has a limit', () => {
  const hub = new WatchHub({ ...limits, watchesMax: 0 });
  const history = new History();
  open(hub, history, 'a');
  expect(hub.deliver(history)).toMatchObject([{ kind: 'ended', code: 'WATCH_LIMIT' }]);
});

test('a watch without events still gets the latest revision, so that it can resume there', () => {
  const hub = new WatchHub({ ...limits, watchBytesPerTurnMax: 100_000 });
  const history = new History();
  open(hub, history, 'quiet');
  hub.deliver(history);
  history.put(...Array.from({ length: 1_999 }, () => 'a'));
  expect(hub.deliver(history)).toEqual([]);
  history.put('a');
  expect(hub.deliver(history)).toEqual([
    { kind: 'events', watches: [1], after: 0, revision: 2_000, events: [] },
  ]);
});

test('a watch that requests progress notifications is notified of each revision, never before its events', () => {
  const hub = new WatchHub(limits);
  const history = new History();
  const selection = { machine: 'kv', key: 'a', prefix: false, progress: true };
  hub.open({ kind: 'watch', watch: 1, selection, fromRevision: 1, by: 'internal' }, history);
  history.put('b', 'a', 'b', 'b', 'a', 'b');
  const seen: number[] = [];
  do {
    for (const output of hub.deliver(history)) {
      if (output.kind !== 'events') continue;
      seen.push(...output.events.map(({ revision }) => revision));
      expect(seen).toEqual([2, 5].filter((revision) => revision <= output.revision));
    }
  } while (hub.hasMore);
  history.put('b');
  expect(hub.deliver(history)).toMatchObject([{ after: 6, revision: 7, events: [] }]);
  expect(hub.deliver(history)).toEqual([]);
});

test('a watch without events is notified of a later revision once its last revision is compacted', () => {
  const hub = new WatchHub(limits);
  const history = new History();
  open(hub, history, 'a');
  hub.deliver(history);
  history.put('b', 'b', 'b');
  expect(hub.deliver(history)).toEqual([]);
  history.compactedRevision = 2;
  history.put('b');
  expect(hub.deliver(history)).toMatchObject([{ watches: [1], after: 0, revision: 4, events: [] }]);
  history.put('b');
  expect(hub.deliver(history)).toEqual([]);
});

test('an idle watch is notified of a compaction that no revision follows', () => {
  const hub = new WatchHub(limits);
  const history = new History();
  open(hub, history, 'a');
  history.put('b', 'b');
  hub.deliver(history);
  history.compactedRevision = 2;
  expect(hub.deliver(history)).toMatchObject([{ watches: [1], after: 0, revision: 2, events: [] }]);
  expect(hub.deliver(history)).toEqual([]);
});

test('one message reports the progress of all watches without events', () => {
  const hub = new WatchHub(limits);
  const history = new History();
  for (const [at, key] of ['a', 'b', 'c'].entries()) {
    const selection = { machine: 'kv', key, prefix: false, progress: true };
    hub.open({ kind: 'watch', watch: at + 1, selection, fromRevision: undefined, by: 'internal' }, history);
  }
  hub.deliver(history);
  history.put('b');
  expect(hub.deliver(history)).toMatchObject([
    { watches: [1, 3], after: 0, revision: 1, events: [] },
    { watches: [2], after: 0, revision: 1, events: [{ key: 'b' }] },
  ]);
});

test('a watch for previous records is canceled immediately if the history no longer has them', () => {
  const hub = new WatchHub({ ...limits, watchBytesPerTurnMax: 100_000 });
  const history = new History();
  history.put('a', 'a', 'a');
  history.wholeRevision = 2;
  const selection = { machine: 'kv', key: 'a', prefix: false, previous: true };
  hub.open({ kind: 'watch', watch: 1, selection, fromRevision: 2, by: 'internal' }, history);
  hub.open({ kind: 'watch', watch: 2, selection, fromRevision: 3, by: 'internal' }, history);
  open(hub, history, 'a', { watch: 3, from: 2 });
  const outputs = hub.deliver(history);
  expect(outputs).toContainEqual(
    expect.objectContaining({ watch: 1, code: 'REVISION_COMPACTED', compactedRevision: 2 }),
  );
  expect(outputs).toContainEqual(
    expect.objectContaining({ watches: [2], events: [expect.objectContaining({ value: { previous: 2 } })] }),
  );
  expect(outputs).toContainEqual(expect.objectContaining({ watches: [3] }));
});

test('events that no watch selects are not read', () => {
  const hub = new WatchHub({ ...limits, watchBytesPerTurnMax: 100 });
  const history = new History();
  open(hub, history, 'a');
  open(hub, history, 'b', { watch: 2 });
  history.put('a', 'b', 'c', 'd', 'c');
  expect(drain(hub, history)).toEqual([1]);
  expect(history.wanted).toBe(2);
  hub.close(2);
  history.put('b', 'a', 'c');
  expect(drain(hub, history)).toEqual([7]);
  expect(history.wanted).toBe(3);
});

test('each of many watches gets the events of its own key', () => {
  const hub = new WatchHub({ watchesMax: 100, watchBytesPerTurnMax: 1000 });
  const history = new History();
  const ids = Array.from({ length: 40 }, (_, at) => at + 1);
  for (const watch of ids) open(hub, history, `key ${watch}`, { watch });
  history.put(...ids.map((id) => `key ${id}`));
  const seen = new Map<number, number[]>();
  drainAll(hub, history, seen);
  expect([...seen]).toEqual(ids.map((id) => [id, [id]]));
});

/** Describes the next outputs, such as `1 DENIED` or `1 events`. */
function outputs(hub: WatchHub, history: History | undefined): readonly string[] {
  return hub
    .deliver(history)
    .map((output) =>
      output.kind === 'events'
        ? `${output.watches.join()} events`
        : `${output.watch} ${'code' in output ? output.code : output.kind}`,
    );
}

test('a watch that loses its permission or its state ends once, and gets no further event', () => {
  const hub = new WatchHub(limits);
  const history = new History();
  for (const [watch, user] of ['ann', 'bob'].entries())
    hub.open(
      {
        kind: 'watch',
        watch,
        selection: { machine: 'kv', key: 'a', prefix: false },
        fromRevision: undefined,
        by: { user },
      } as Untyped,
      history,
    );
  outputs(hub, history);
  history.denied.add('ann');
  history.permissionState = {};
  history.put('a');
  expect([outputs(hub, undefined), outputs(hub, history), hub.size]).toEqual([
    [],
    ['0 DENIED', '1 events'],
    1,
  ]);
  hub.open(
    { kind: 'watch', watch: 2, selection: { machine: 'kv' }, by: { user: 'ann' } } as Untyped,
    history,
  );
  hub.endAll();
  history.put('a');
  expect([outputs(hub, history), hub.size]).toEqual([['2 DENIED', '1 NOT_LEADER'], 0]);
});

test.for(['paused', 'closed'])(
  'a watch that is %s during a read for it gets nothing from that read',
  (change) => {
    const hub = new WatchHub(limits);
    const history = new History();
    history.put('a', 'a');
    for (const watch of [1, 2]) open(hub, history, 'a', { from: 1, watch });
    const read = history.read.bind(history);
    history.read = (wanted) => {
      if (change === 'paused') hub.pause(1, true);
      else hub.close(1);
      return read(wanted);
    };
    const seen = new Map<number, number[]>();
    drainAll(hub, history, seen);
    expect([...seen]).toEqual([[2, [1, 2]]]);
  },
);

test('the index of a replay is kept until no watch has lagged for 500 ticks', () => {
  const hub = new WatchHub(limits);
  const history = new History();
  history.put('a');
  const read = vi.spyOn(history, 'read');
  const indexAfter = (ticks: number): unknown => {
    for (let left = ticks; left > 0; left--) hub.tick();
    open(hub, history, 'a', { from: 1 });
    drain(hub, history);
    hub.close(1);
    return read.mock.lastCall![0].nextChanges;
  };
  const first = indexAfter(0);
  expect([499, 499, 500].map((ticks) => indexAfter(ticks) === first)).toEqual([true, true, false]);
});

test('new events and replays are attributed to their watches', () => {
  const log: string[] = [];
  const hub = new WatchHub(limits, new Map(), {
    ...NO_METER,
    noteWatch: (watch, activity, work) => log.push(`${watch} ${activity} ${Math.floor(work)}`),
    divide: () => log.push('divide'),
  });
  const history = new History();
  open(hub, history, 'a', { watch: 1 });
  open(hub, history, 'b', { watch: 2 });
  drain(hub, history);
  history.put('a', 'a');
  drain(hub, history);
  expect(log.splice(0)).toEqual(['divide', '1 watch 2', '2 watch 0', 'divide']);
  open(hub, history, 'a', { watch: 3, from: 1 });
  drain(hub, history);
  expect(log).toContain('3 watch replay 3');
});
