/** When a query may run, with read indexes that each test grants or refuses. */

import { expect, onTestFinished, test, vi } from 'vitest';
import { createKv } from '../../../../src/core/machine/store/kv/kv.ts';
import { QueryRunner } from '../../../../src/core/replica/reads/query-runner.ts';
import { Reads } from '../../../../src/core/replica/reads/reads.ts';
import { NO_METER } from '../../../../src/core/replica/shared/cost-meter.ts';
import type { Untyped } from '../../../support/untyped.ts';
import { Store } from '../../machine/store.ts';

const USER = { user: 'a' };

function setUp() {
  const { root, tree } = new Store([createKv()]);
  const requests: { readonly id: number; readonly options: object }[] = [];
  const raft: Untyped = {
    leader: 2,
    readIndex: (id: number, options: object) => {
      requests.push({ id, options });
      return raft.refusal === undefined ? { kind: 'accepted' } : { kind: 'refused', code: raft.refusal };
    },
  };
  const config = {
    pendingQueriesMax: 4,
    queryWorkPerTurn: 100,
    raft: { readTicksMax: 2, clockDriftMax: 0.5 },
  };
  const reads = new Reads({ config, raft, costs: NO_METER } as Untyped, () => expect.fail('no dry run'));
  return {
    raft,
    reads,
    requests,
    take: (caller: string, consistency: string, fields: object = {}, nowMs = 0): Untyped => {
      const query = {
        caller,
        machine: 'kv',
        body: { kind: 'get', key: 'a' },
        consistency,
        by: USER,
        ...fields,
      };
      return reads.take(query as Untyped, { isReadable: true }, nowMs);
    },
    confirmAll: (index: number) =>
      reads.confirm({
        reads: requests.splice(0).map(({ id }) => ({ id, index })),
        abortedReads: [],
      } as Untyped),
    serve: (applied: number, monotonicMs = 0) =>
      reads
        .serve(root, tree, applied, { monotonicMs, wallMs: 0 })
        .map(({ caller, staleMs }: Untyped) => `${caller} ${staleMs}`),
  };
}

const codesOf = (replies: readonly Untyped[]): readonly string[] => replies.map(({ code }) => code);

test("a turn's queries share one read index of each kind, and only those of clients may move to another node", () => {
  const { reads, requests, take, confirmAll, serve } = setUp();
  take('a', 'lease', { by: 'internal' });
  take('b', 'linearizable', { by: 'internal' });
  take('c', 'lease');
  take('d', 'linearizable');
  for (let turns = 0; turns < 2; turns++) expect(reads.requestReadIndexes(0)).toEqual([]);
  expect(requests.map(({ options }) => options)).toEqual([
    { lease: true, isMovable: true },
    { lease: false, isMovable: true },
    { lease: false },
  ]);
  confirmAll(1);
  expect(serve(1)).toEqual(['a 0', 'c 0', 'd 0', 'b 0']);
});

test.for(['linearizable', 'stale'])('a %s query counts as waiting until it is served', (consistency) => {
  const { reads, take, confirmAll, serve } = setUp();
  const steps = [
    () => undefined,
    () => take('a', consistency),
    () => reads.requestReadIndexes(0),
    () => confirmAll(1),
    () => serve(1),
  ];
  const waits = steps.map((step) => {
    step();
    return reads.hasWaitingQueries;
  });
  expect(waits).toEqual([false, true, true, true, false]);
});

test('queries that wait for the leader fill the limit, but not for a stale query', () => {
  const { reads, take } = setUp();
  for (const caller of 'ab') take(caller, 'linearizable');
  reads.requestReadIndexes(0);
  const replies = ['lease', 'lease', 'lease', 'stale'].map((consistency) => take('c', consistency)?.code);
  expect(replies).toEqual([undefined, undefined, 'TOO_BUSY', undefined]);
});

test.for([
  ['NO_LEADER', 'NO_LEADER'],
  ['TOO_BUSY', 'TOO_BUSY'],
])('a query whose read index is refused with %s fails once', ([refusal, code]) => {
  const { raft, reads, take } = setUp();
  raft.refusal = refusal;
  take('a', 'linearizable');
  expect([codesOf(reads.requestReadIndexes(0)), reads.hasWaitingQueries]).toEqual([[code], false]);
});

test.for([
  [2, 'READ_UNCONFIRMED'],
  [undefined, 'NO_LEADER'],
] as const)(
  'with the leader %s, an aborted read and one that is not applied in time fail with %s',
  ([leader, code]) => {
    const { raft, reads, requests, take, confirmAll } = setUp();
    raft.leader = leader;
    take('aborted', 'lease');
    take('late', 'linearizable');
    reads.requestReadIndexes(0);
    expect(codesOf(reads.confirm({ reads: [], abortedReads: [requests.shift()!.id] } as Untyped))).toEqual([
      code,
    ]);
    confirmAll(9);
    expect(codesOf([0, 0, 0].flatMap((nowMs) => reads.tick(nowMs)))).toEqual([code]);
  },
);

test('staleness counts from the request of the last applied read index, and a lease read does not renew it', () => {
  const { reads, take, confirmAll, serve } = setUp();
  const read = (consistency: string, nowMs: number): readonly string[] => {
    take('fresh', consistency);
    reads.requestReadIndexes(nowMs);
    confirmAll(1);
    return serve(1, nowMs + 1);
  };
  take('unknown', 'stale');
  take('bounded', 'stale', { maxStaleMs: 1_000 });
  expect(serve(1)).toEqual(['unknown undefined']);
  expect(read('linearizable', 100)).toEqual(['bounded 0', 'fresh 0']);
  read('lease', 105);
  // The clock may run at half speed, so 10 ms count as 20.
  for (const maxStaleMs of [19, 20]) take(String(maxStaleMs), 'stale', { maxStaleMs }, 110);
  expect(serve(1, 110)).toEqual(['20 20']);
});

test('a stale query waits for a snapshot to be stored, and needs a read index if the state is lost meanwhile', () => {
  const { raft, reads, requests, take, serve } = setUp();
  take('a', 'stale');
  raft.isSnapshotUnstored = true;
  expect(serve(1)).toEqual([]);
  Object.assign(raft, { isSnapshotUnstored: false, isStateLost: true });
  expect(serve(1)).toEqual([]);
  reads.requestReadIndexes(0);
  expect(requests).toHaveLength(1);
});

test.for(['isStateLost', 'isSnapshotUnstored'])(
  'with %s, a long query asks for no further turn',
  (reason) => {
    const { raft, reads } = setUp();
    const hasMore = vi.spyOn(QueryRunner.prototype, 'hasMore', 'get').mockReturnValue(true);
    onTestFinished(() => hasMore.mockRestore());
    expect(reads.hasMore).toBe(true);
    raft[reason] = true;
    expect(reads.hasMore).toBe(false);
  },
);
