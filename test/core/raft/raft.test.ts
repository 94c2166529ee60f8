import { expect, test } from 'vitest';
import { bootstrapConfiguration, type Configuration } from '../../../src/core/raft/configuration.ts';
import type { Entry } from '../../../src/core/raft/entry.ts';
import type { AppendRequest, Message } from '../../../src/core/raft/message.ts';
import type { RaftConfig } from '../../../src/core/raft/raft-config.ts';
import { Raft, type RestoredLog } from '../../../src/core/raft/raft.ts';
import type { Ready } from '../../../src/core/raft/ready.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { RAFT_CONFIG } from '../../../src/testing/simulation/scenario/cluster.ts';

const entry = (index: number, term: number): Entry => ({
  index,
  term,
  kind: 'command',
  data: new Uint8Array(4),
});
const EMPTY: RestoredLog = {
  hardState: { term: 0, vote: undefined },
  base: { index: 0, term: 0 },
  entries: [],
  appliedIndex: 0,
  configuration: bootstrapConfiguration([]),
  configurationIndex: 0,
};

const configurationOf = (size: number): Configuration =>
  bootstrapConfiguration(
    Array.from({ length: size }, (_, n) => ({ id: n + 1, address: '', incarnation: '' })),
  );

/** Returns node 1 of a cluster of `size` members. */
function node(size = 3, restored: Partial<RestoredLog> = {}, config: Partial<RaftConfig> = {}): Raft {
  const configuration = configurationOf(size);
  return new Raft({ ...RAFT_CONFIG, ...config, id: 1 }, new SeededRandom(1), {
    ...EMPTY,
    configuration,
    ...restored,
  });
}

/** Runs turns until nothing is left to do, completing every write immediately. Returns what `ready` returned. */
function settle(raft: Raft): Ready[] {
  const readies: Ready[] = [];
  while (raft.hasReady) {
    const ready = raft.ready();
    readies.push(ready);
    if (ready.write !== undefined) raft.written(ready.write.id);
  }
  return readies;
}
const sent = (raft: Raft): readonly Message[] => settle(raft).flatMap(({ send }) => send);
const kinds = (messages: readonly Message[]): readonly string[] =>
  messages.map(({ kind, to }) => `${kind}>${to}`);

/** Returns node 1 of three. Node 2 elected it in term 1, and its first entry is committed. */
function leader(config: Partial<RaftConfig> = {}): Raft {
  const raft = node(3, {}, config);
  raft.campaign();
  raft.step({ kind: 'pre-vote-response', from: 2, to: 1, term: 1, granted: true });
  settle(raft);
  raft.step({ kind: 'vote-response', from: 2, to: 1, term: 1, granted: true });
  settle(raft);
  raft.step({ kind: 'append-accepted', from: 2, to: 1, term: 1, matchIndex: 1 });
  settle(raft);
  expect([raft.role, raft.commitIndex]).toEqual(['leader', 1]);
  return raft;
}

/** Returns a request with entries from node 2, which leads `term`. */
const append = (
  term: number,
  previous: [number, number],
  entries: Entry[],
  commitIndex = 0,
): AppendRequest => ({
  kind: 'append-request',
  from: 2,
  to: 1,
  term,
  previous: { index: previous[0], term: previous[1] },
  entries,
  commitIndex,
});

/** Returns node 1 of five, a candidate in term 1 that has its own vote. */
function candidate(): Raft {
  const raft = node(5);
  raft.campaign();
  for (const from of [2, 3]) raft.step({ kind: 'pre-vote-response', from, to: 1, term: 1, granted: true });
  settle(raft);
  expect(raft.role).toBe('candidate');
  return raft;
}

test('a duplicate vote counts once', () => {
  const raft = candidate();
  for (let n = 0; n < 3; n++) raft.step({ kind: 'vote-response', from: 2, to: 1, term: 1, granted: true });
  expect(raft.role).toBe('candidate');
  raft.step({ kind: 'vote-response', from: 3, to: 1, term: 1, granted: true });
  expect(raft.role).toBe('leader');
});

test('only the first response of a voter counts', () => {
  const raft = candidate();
  for (const from of [2, 3]) raft.step({ kind: 'vote-response', from, to: 1, term: 1, granted: false });
  for (const from of [2, 3]) raft.step({ kind: 'vote-response', from, to: 1, term: 1, granted: true });
  expect(raft.role).toBe('candidate');
});

test('a vote of an earlier term does not count', () => {
  const raft = candidate();
  for (let n = 0; n < 40 && raft.role === 'candidate'; n++) raft.tick();
  for (const from of [2, 3]) raft.step({ kind: 'pre-vote-response', from, to: 1, term: 2, granted: true });
  settle(raft);
  expect([raft.role, raft.term]).toEqual(['candidate', 2]);
  for (const from of [2, 3, 4]) raft.step({ kind: 'vote-response', from, to: 1, term: 1, granted: true });
  expect(raft.role).toBe('candidate');
});

test('a single node becomes leader when its vote is on disk', () => {
  const raft = node(1, { hardState: { term: 1, vote: 1 }, entries: [entry(1, 1)] });
  raft.installSnapshot({ index: 1, term: 1 }, configurationOf(1));
  const earlier = raft.ready().write?.id ?? 0;
  raft.campaign();
  const vote = raft.ready().write;
  expect(vote?.hardState).toEqual({ term: 2, vote: 1 });
  raft.written(earlier);
  expect(raft.role).toBe('candidate');
  raft.written(vote?.id ?? 0);
  expect(raft.role).toBe('leader');
});

test('a single node commits an entry when it is on disk', () => {
  const raft = node(1);
  raft.campaign();
  settle(raft);
  expect(raft.propose([new Uint8Array(1)])).toEqual({ kind: 'accepted', firstIndex: 2, term: 1 });
  const ready = raft.ready();
  expect([raft.commitIndex, ready.committed]).toEqual([1, []]);
  raft.written(ready.write?.id ?? 0);
  expect(raft.ready().committed.map(({ index }) => index)).toEqual([2]);
});

test('acknowledgements from an earlier term or from a non-member commit nothing', () => {
  const raft = leader();
  raft.step({
    kind: 'heartbeat-response',
    from: 3,
    to: 1,
    term: 2,
    readRound: 0,
    sentMs: 0,
    clockMs: 0,
    promiseMs: 0,
  });
  expect([raft.role, raft.term]).toEqual(['follower', 2]);
  raft.campaign();
  raft.step({ kind: 'pre-vote-response', from: 2, to: 1, term: 3, granted: true });
  settle(raft);
  raft.step({ kind: 'vote-response', from: 2, to: 1, term: 3, granted: true });
  settle(raft);
  raft.step({ kind: 'append-accepted', from: 2, to: 1, term: 1, matchIndex: 2 });
  raft.step({ kind: 'append-accepted', from: 9, to: 1, term: 3, matchIndex: 2 });
  raft.step({ kind: 'append-accepted', from: 2, to: 3, term: 3, matchIndex: 2 });
  expect([raft.role, raft.commitIndex, raft.lastIndex]).toEqual(['leader', 1, 2]);
  raft.step({ kind: 'append-accepted', from: 2, to: 1, term: 3, matchIndex: 2 });
  expect(raft.commitIndex).toBe(2);
});

test('all proposals of a turn are sent in one request to each follower', () => {
  const raft = leader();
  raft.step({ kind: 'append-accepted', from: 3, to: 1, term: 1, matchIndex: 1 });
  settle(raft);
  raft.propose([new Uint8Array(1), new Uint8Array(2)]);
  raft.propose([new Uint8Array(3)]);
  const ready = raft.ready();
  expect(kinds(ready.send)).toEqual(['append-request>2', 'append-request>3']);
  expect(ready.write?.entries.map(({ index }) => index)).toEqual([2, 3, 4]);
});

test('a follower acknowledges only the entries of the request, not its whole log', () => {
  const raft = node(3, {
    hardState: { term: 2, vote: undefined },
    entries: [entry(1, 1), entry(2, 1), entry(3, 2)],
  });
  raft.step(append(3, [0, 0], [entry(1, 1)], 3));
  const [response] = sent(raft);
  expect(response).toMatchObject({ kind: 'append-accepted', matchIndex: 1 });
  expect([raft.commitIndex, raft.lastIndex]).toEqual([1, 3]);
});

test('a late request truncates nothing, but a conflicting entry replaces all entries from its index on', () => {
  const raft = node();
  raft.step(append(1, [0, 0], [entry(1, 1), entry(2, 1), entry(3, 1)]));
  raft.step(append(1, [0, 0], [entry(1, 1)]));
  expect(raft.lastIndex).toBe(3);
  raft.step(append(2, [1, 1], [entry(2, 2)]));
  expect(raft.inspect().entries.map(({ term }) => term)).toEqual([1, 2]);
});

test('a request that also contains committed entries is accepted up to its last entry', () => {
  const raft = node(3, { hardState: { term: 1, vote: 2 }, base: { index: 4, term: 1 }, appliedIndex: 4 });
  raft.step(append(1, [2, 1], [entry(3, 1), entry(4, 1), entry(5, 1)], 5));
  expect(sent(raft)).toMatchObject([{ kind: 'append-accepted', matchIndex: 5 }]);
  raft.step(append(1, [1, 1], [entry(2, 1)]));
  expect(sent(raft)).toMatchObject([{ kind: 'append-accepted', matchIndex: 5 }]);
  expect([raft.firstIndex, raft.lastIndex, raft.commitIndex]).toEqual([5, 5, 5]);
});

test("a message is refused if it contradicts a committed entry or the term's leader", () => {
  const raft = node();
  raft.step(append(1, [0, 0], [entry(1, 1), entry(2, 1)], 1));
  settle(raft);
  const what = 'entry 1 is committed, and of term 1, not 2';
  expect(raft.step(append(2, [0, 0], [entry(1, 2)]))).toEqual({ what, isOwnLoss: false });
  expect(raft.inspect().entries.map(({ term }) => term)).toEqual([1, 1]);
  expect(raft.term).toBe(1);
  expect(raft.step({ ...append(1, [1, 1], []), from: 3 })).toMatchObject({ what: 'node 2 leads term 1' });
  expect(raft.leader).toBe(2);
});

test('a commit index beyond this log is refused, since this node may have lost entries', () => {
  const raft = node();
  raft.step(append(1, [0, 0], [entry(1, 1)], 1));
  settle(raft);
  const heartbeat = { kind: 'heartbeat-request', from: 2, to: 1, term: 1, readRound: 0, sentMs: 0 } as const;
  expect(raft.step({ ...heartbeat, commitIndex: 2 })).toEqual({
    what: 'this log was never acknowledged up to 2: it ends at 1',
    isOwnLoss: true,
  });
  expect(raft.commitIndex).toBe(1);
  expect(raft.step({ ...heartbeat, commitIndex: 1 })).toBeUndefined();
});

test('ABA: replaced entries are acknowledged and applied only after their own write', () => {
  const raft = node();
  raft.step(append(1, [0, 0], [entry(1, 1), entry(2, 1)]));
  const first = raft.ready();
  raft.step({ ...append(2, [1, 1], [entry(2, 2)], 2), from: 3 });
  const second = raft.ready();
  expect(second.write).toMatchObject({ truncateFrom: 2, entries: [{ term: 2 }] });
  raft.written(first.write?.id ?? 0);
  const between = raft.ready();
  expect(between.send).toEqual([]);
  expect(between.committed.map(({ index }) => index)).toEqual([1]);
  raft.written(second.write?.id ?? 0);
  const after = raft.ready();
  expect(after.send).toMatchObject([{ kind: 'append-accepted', to: 3, term: 2, matchIndex: 2 }]);
  expect(after.committed).toMatchObject([{ index: 2, term: 2 }]);
});

test('each committed entry is returned once, in batches of limited size', () => {
  const raft = node(3, {}, { committedBytesMax: 8 });
  raft.step(
    append(
      1,
      [0, 0],
      [1, 2, 3, 4, 5].map((index) => entry(index, 1)),
      5,
    ),
  );
  const handed = settle(raft).map(({ committed }) => committed.map(({ index }) => index));
  expect(handed.filter((indexes) => indexes.length > 0)).toEqual([[1, 2], [3, 4], [5]]);
});

test('each election timeout is a new random number between its limits', () => {
  const raft = node();
  const waits = new Set<number>();
  for (let campaigns = 0; campaigns < 200; campaigns++) {
    let ticks = 0;
    do {
      raft.tick();
      ticks += 1;
    } while (raft.ready().send.length === 0);
    waits.add(ticks);
  }
  expect([...waits].sort((a, b) => a - b)).toEqual([10, 11, 12, 13, 14, 15, 16, 17, 18, 19]);
});

test('granting a pre-vote changes no state, and needs no write', () => {
  const raft = node(3, { hardState: { term: 3, vote: 2 } });
  raft.step({ kind: 'pre-vote-request', from: 3, to: 1, term: 4, last: { index: 0, term: 0 } });
  const ready = raft.ready();
  expect([ready.write, ready.send]).toMatchObject([
    undefined,
    [{ kind: 'pre-vote-response', term: 4, granted: true }],
  ]);
  expect([raft.term, raft.inspect().vote]).toEqual([3, 2]);
});

test('a leader ignores vote requests of later terms, but steps down on a response of a later term', () => {
  const raft = leader();
  raft.step({ kind: 'vote-request', from: 3, to: 1, term: 9, last: { index: 9, term: 9 }, transfer: false });
  expect([raft.role, raft.term]).toEqual(['leader', 1]);
  raft.step({ kind: 'vote-response', from: 3, to: 1, term: 9, granted: false });
  expect([raft.role, raft.term]).toEqual(['follower', 9]);
});

test('the response to a request of an earlier term carries the current term', () => {
  const raft = node(3, { hardState: { term: 5, vote: undefined } });
  const last = { index: 0, term: 0 };
  raft.step({ kind: 'pre-vote-request', from: 2, to: 1, term: 3, last });
  raft.step({ kind: 'vote-request', from: 2, to: 1, term: 3, last, transfer: false });
  raft.step(append(3, [0, 0], []));
  raft.step({ kind: 'heartbeat-request', from: 2, to: 1, term: 3, commitIndex: 0, readRound: 4, sentMs: 0 });
  const data = new Uint8Array(0);
  raft.step({
    kind: 'snapshot-request',
    from: 2,
    to: 1,
    term: 3,
    snapshot: last,
    chunk: 0,
    last: true,
    data,
  });
  raft.step({ kind: 'append-accepted', from: 2, to: 1, term: 3, matchIndex: 0 });
  const responses = sent(raft);
  expect(responses.map(({ term }) => term)).toEqual([5, 5, 5, 5, 5]);
  expect(
    responses.filter((response) => response.kind === 'heartbeat-response').map(({ readRound }) => readRound),
  ).toEqual([0, 0, 0]);
});

test('a snapshot that the log has already reached is acknowledged, not installed', () => {
  const raft = node(3, {
    hardState: { term: 1, vote: 2 },
    entries: [entry(1, 1), entry(2, 1)],
    appliedIndex: 2,
  });
  const data = new Uint8Array(0);
  const chunk = { kind: 'snapshot-request', from: 2, to: 1, term: 1, chunk: 0, last: true, data } as const;
  raft.step({ ...chunk, snapshot: { index: 2, term: 1 } });
  raft.step({ ...chunk, snapshot: { index: 3, term: 1 } });
  const ready = raft.ready();
  expect(ready.send).toMatchObject([{ kind: 'append-accepted', matchIndex: 2 }]);
  expect(ready.snapshotChunks).toMatchObject([{ snapshot: { index: 3 } }]);
});

test('a snapshot keeps later log entries, and is acknowledged after a write', () => {
  const raft = node(3, { hardState: { term: 1, vote: 2 }, entries: [entry(1, 1), entry(2, 1), entry(3, 1)] });
  raft.step(append(1, [0, 0], []));
  settle(raft);
  raft.installSnapshot({ index: 2, term: 1 }, configurationOf(3));
  const ready = raft.ready();
  expect([ready.write, ready.send, raft.lastIndex, raft.commitIndex]).toEqual([
    { id: 1, entries: [] },
    [],
    3,
    2,
  ]);
  raft.written(1);
  expect(raft.ready().send).toMatchObject([{ kind: 'append-accepted', to: 2, matchIndex: 2 }]);
});

test('a candidate that installs a snapshot aborts its campaign', () => {
  const raft = candidate();
  raft.installSnapshot({ index: 4, term: 1 }, configurationOf(3));
  for (const from of [2, 3]) raft.step({ kind: 'vote-response', from, to: 1, term: 1, granted: true });
  expect([raft.role, raft.lastIndex]).toEqual(['follower', 4]);
});

test('a node without its state requests a snapshot, and refuses one older than its log', () => {
  const raft = node(3, {
    hardState: { term: 1, vote: 2 },
    base: { index: 5, term: 1 },
    entries: [entry(6, 1)],
  });
  expect(raft.isStateLost).toBe(true);
  raft.step(append(1, [6, 1], [entry(7, 1)], 7));
  const data = new Uint8Array(0);
  const chunk = { kind: 'snapshot-request', from: 2, to: 1, term: 1, chunk: 0, last: true, data } as const;
  raft.step({ ...chunk, snapshot: { index: 4, term: 1 } });
  const ready = raft.ready();
  const refusal = { kind: 'append-rejected', needsSnapshot: true, hint: { index: 5 } };
  expect(ready.send).toMatchObject([refusal, refusal]);
  expect([ready.snapshotChunks, ready.committed, raft.lastIndex]).toEqual([[], [], 6]);
  for (let n = 0; n < 40; n++) raft.tick();
  expect(kinds(sent(raft))).toEqual([]);
  raft.step({ ...chunk, snapshot: { index: 5, term: 1 } });
  expect(raft.ready().snapshotChunks).toHaveLength(1);
  raft.installSnapshot({ index: 5, term: 1 }, configurationOf(3));
  expect([raft.isStateLost, raft.lastIndex]).toEqual([false, 6]);
});

test('a node that discards its state for a snapshot can vote, but cannot lead', () => {
  const raft = node();
  raft.step(append(1, [0, 0], [entry(1, 1), entry(2, 1), entry(3, 1)], 2));
  settle(raft);
  expect(raft.discardState({ index: 3, term: 1 })).toBe(false);
  expect([raft.discardState({ index: 9, term: 1 }), raft.isStateLost]).toEqual([true, true]);
  raft.step(append(1, [3, 1], [entry(4, 1)], 4));
  const refusal = { kind: 'append-rejected', needsSnapshot: true, hint: { index: 2, term: 1 } };
  expect([sent(raft), raft.lastIndex]).toMatchObject([[refusal], 3]);
  for (let n = 0; n < 40; n++) raft.tick();
  expect(kinds(sent(raft))).toEqual([]);
  const last = { index: 9, term: 1 };
  raft.step({ kind: 'vote-request', from: 3, to: 1, term: 2, last, transfer: false });
  expect(sent(raft)).toMatchObject([{ kind: 'vote-response', granted: true }]);
  const data = new Uint8Array(0);
  const chunk = { kind: 'snapshot-request', from: 3, to: 1, term: 2, chunk: 0, last: true, data } as const;
  raft.step({ ...chunk, snapshot: { index: 1, term: 1 } });
  expect(raft.ready().snapshotChunks).toEqual([]);
  raft.step({ ...chunk, snapshot: { index: 2, term: 1 } });
  expect(raft.ready().snapshotChunks).toHaveLength(1);
  raft.installSnapshot({ index: 2, term: 1 }, configurationOf(3));
  expect([raft.isStateLost, raft.lastIndex]).toEqual([false, 3]);
});

test('the log is compacted only up to entries that are applied and on disk', () => {
  const raft = node();
  raft.step(append(1, [0, 0], [entry(1, 1), entry(2, 1), entry(3, 1)], 2));
  settle(raft);
  expect(() => raft.compact(3)).toThrow('in the state');
  raft.compact(2);
  expect(raft.ready().write).toEqual({ id: 2, entries: [], compactTo: 2 });
  expect([raft.firstIndex, raft.logEntries, raft.logBytes]).toEqual([3, 1, 4]);
  raft.compact(1);
  expect(raft.hasReady).toBe(false);
});
