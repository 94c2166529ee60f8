import { expect, test } from 'vitest';
import type { AnyMachine } from '../../../../src/core/machine/framework/machine.ts';
import type { KvQueryResult, KvQueryRequest } from '../../../../src/core/machine/store/keys/kv-types.ts';
import { createKv } from '../../../../src/core/machine/store/kv/kv.ts';
import {
  type CompletedQuery,
  LongQueries,
  type DueQuery,
  type LongQueryLimits,
} from '../../../../src/core/replica/reads/long-queries.ts';
import { NO_METER } from '../../../../src/core/replica/shared/cost-meter.ts';
import type { QueryInput } from '../../../../src/core/replica/shared/input.ts';
import { Store } from '../../machine/store.ts';
import { put, started } from '../replica-cluster.ts';

const LIMITS: LongQueryLimits = {
  queryWorkPerTurn: 40,
  queriesOpenMax: 2,
  queryTicksMax: 3,
  queryHeldBytesMax: 1000,
};
const ALL: KvQueryRequest = { kind: 'range', prefix: '' };

function staleQuery(caller: number, body: unknown): QueryInput {
  return { kind: 'query', caller, machine: 'kv', body, consistency: 'stale', by: 'internal' };
}

/** A store of 100 keys, and queries to it that run over several turns. */
class QueryFixture {
  readonly store: Store = new Store([createKv()]);
  readonly long: LongQueries = new LongQueries(LIMITS, NO_METER);
  #callers = 0;

  constructor() {
    for (let key = 0; key < 100; key++) this.put(`k${key}`);
  }

  put(key: string, bytes = 1): void {
    this.store.run('kv', { kind: 'put', key, value: new Uint8Array(bytes) });
  }

  ask(request: KvQueryRequest): number {
    const caller = ++this.#callers;
    this.long.add(this.due(request, caller));
    return caller;
  }

  due(request: KvQueryRequest, caller: number): DueQuery {
    const parsed = this.store.root.parseQuery('kv', request);
    if (parsed.kind !== 'parsed') throw new Error(parsed.message);
    return { query: staleQuery(caller, parsed.value), staleMs: 0 };
  }

  turn(): readonly CompletedQuery[] {
    return this.long.runTurn(this.store.root, this.store.tree, this.store.index);
  }

  /** Runs turns until every query is complete. Calls `between` after each turn. */
  finish(between: () => void = () => undefined): {
    readonly turns: number;
    readonly completed: CompletedQuery[];
  } {
    const completed: CompletedQuery[] = [];
    let turns = 0;
    for (; this.long.size > 0; turns++) {
      completed.push(...this.turn());
      between();
    }
    return { turns, completed };
  }
}

const callers = (completed: readonly CompletedQuery[]): readonly number[] =>
  completed.map(({ due }) => due.query.caller);

test('a long query takes several turns, and returns the state as it was when the query started', () => {
  const turns = new QueryFixture();
  const expected = turns.store.ask<KvQueryResult>('kv', ALL);
  const { index, revision } = turns.store;
  turns.ask(ALL);
  let key = 0;
  const { turns: count, completed } = turns.finish(() => {
    turns.put(`k${key}`, 2);
    turns.put(`new${key}`);
    turns.store.run('kv', { kind: 'delete', key: `k${99 - key++}` });
  });
  expect(count).toBeGreaterThanOrEqual((2 * 100) / (2 * LIMITS.queryWorkPerTurn));
  expect(completed).toEqual([
    expect.objectContaining({
      outcome: expect.objectContaining({ kind: 'answered', result: expected, revision }) as unknown,
      index,
    }),
  ]);
});

test('a short query completes immediately, even while many long queries run', () => {
  const turns = new QueryFixture();
  const long = Array.from({ length: 10 }, () => turns.ask(ALL));
  for (let turn = 0; turn < 4; turn++) turns.turn();
  const short = turns.ask({ kind: 'range', prefix: 'k1', limit: 3 });
  expect(callers(turns.turn())).toEqual([short]);
  expect(callers(turns.finish().completed).toSorted((a, b) => a - b)).toEqual(long);
});

test('large results are sent in separate turns', () => {
  const turns = new QueryFixture();
  turns.put('large', 64 * 1024);
  for (let caller = 1; caller <= 5; caller++)
    turns.long.postpone(turns.due({ kind: 'get', key: 'large' }, caller));
  const sent: number[] = [];
  while (turns.long.size > 0) sent.push(turns.turn().length);
  expect(sent).toEqual([1, 1, 1, 1, 1]);
});

test('a query fails if it takes too long, or if too much changes meanwhile', () => {
  const turns = new QueryFixture();
  const first = turns.ask(ALL);
  turns.turn();
  expect(turns.long.tick(0)).toEqual([]);
  const second = turns.ask(ALL);
  turns.put('k0', 1100);
  turns.turn();
  turns.put('k0');
  expect(turns.long.tick(0).map(({ caller }) => caller)).toEqual([second]);
  expect(turns.long.tick(0).map(({ caller }) => caller)).toEqual([first]);
  expect(turns.long.size).toBe(0);
});

test('work on a query stops once its deadline has passed', () => {
  const turns = new QueryFixture();
  const { query, staleMs } = turns.due(ALL, 1);
  turns.long.add({ query: { ...query, deadlineMs: 100 }, staleMs });
  turns.long.postpone({ query: { ...query, caller: 2, deadlineMs: 200 }, staleMs });
  expect(turns.turn()).toEqual([]);
  expect(turns.long.tick(99)).toEqual([]);
  expect(turns.long.tick(100).map(({ caller }) => caller)).toEqual([1]);
  expect(turns.long.size).toBe(1);
});

test('a query restarts if a snapshot replaces the state meanwhile', () => {
  const turns = new QueryFixture();
  turns.ask({ kind: 'range', prefix: '', limit: 1000 });
  turns.turn();
  turns.store.tree = new QueryFixture().store.tree;
  turns.store.run('kv', { kind: 'delete-prefix', prefix: 'k1' });
  turns.long.stateReplaced();
  const [completed] = turns.finish().completed;
  expect(completed?.outcome).toMatchObject({ result: { count: 89 } });
});

test('a replica serves short queries while a long query runs', () => {
  const cluster = started();
  const id = cluster.open();
  for (let sequence = 1; sequence <= 40; sequence++)
    cluster.command('kv', put(`k${sequence}`), { id, sequence, ackedBelow: sequence });
  const { replica } = cluster.leader;
  const now = { monotonicMs: 10_000, wallMs: 0 };
  const range = { from: 'k', to: 'l', limit: 100, reverse: false, keysOnly: false, countOnly: false };
  const replies = [...replica.turn([staleQuery(1, { kind: 'range', ...range })], now).replies];
  expect(replies).toEqual([]);
  expect(replica.hasMore).toBe(true);
  replies.push(...replica.turn([staleQuery(2, { kind: 'get', key: 'k1' })], now).replies);
  expect(replies).toMatchObject([{ caller: 2, kind: 'result' }]);
  while (replica.hasMore) replies.push(...replica.turn([], now).replies);
  expect(replies).toMatchObject([{ caller: 2 }, { caller: 1, kind: 'result', result: { count: 40 } }]);
});

test('a small get overtakes postponed gets of a large value', () => {
  const { replica } = started().leader;
  const store = new Store([createKv()]);
  store.run('kv', { kind: 'put', key: 'large', value: new Uint8Array(100_000) });
  replica.records.space('kv').put('large', store.tree.space('kv').get('large'));
  const keys = ['large', 'large', 'large', 'large', 'small'];
  const queries = keys.map((key, caller) => staleQuery(caller, { kind: 'get', key }));
  const { replies } = replica.turn(queries, { monotonicMs: 10_000, wallMs: 0 });
  expect(replies.map(({ caller }) => caller)).toEqual([0, 4, 1]);
});

/** A custom state machine whose queries read more than a turn's budget allows. */
const reader: AnyMachine = {
  name: 'reader',
  parseCommand: (value) => ({ kind: 'parsed', value }),
  parseQuery: (value) => ({ kind: 'parsed', value }),
  apply: () => ({ result: null, events: [] }),
  query: (records) => {
    for (let read = 0; read < 100; read++) records.get('k');
    return null;
  },
};

test('large queries of custom state machines are served in separate turns', () => {
  const cluster = started();
  const { leader } = cluster;
  leader.machines = [reader];
  leader.restart();
  const now = { monotonicMs: 10_000, wallMs: 0 };
  const queries = [1, 2, 3].map((caller) => ({ ...staleQuery(caller, null), machine: 'reader' }));
  const replyCounts = [leader.replica.turn(queries, now).replies.length];
  while (leader.replica.hasMore) replyCounts.push(leader.replica.turn([], now).replies.length);
  expect(replyCounts.filter((count) => count > 0)).toEqual([2, 1]);
});

test('a query of an unknown state machine is rejected immediately, even at a busy node', () => {
  const cluster = started();
  const { leader } = cluster;
  leader.machines = [reader];
  leader.restart();
  const queries = ['reader', 'missing'].map((machine, at) => ({ ...staleQuery(at + 1, null), machine }));
  const { replies } = leader.replica.turn(queries, { monotonicMs: 10_000, wallMs: 0 });
  expect(replies).toMatchObject([
    { caller: 2, kind: 'error', code: 'UNKNOWN_MACHINE' },
    { caller: 1, kind: 'result' },
  ]);
});
