/** Generated programs of increments, bulk calls, derived fields and saved documents agree with a model. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import type { Collection } from '../../../src/client/collection/collection.ts';
import type { UntypedCollection } from '../../../src/client/collection/collections-client.ts';
import {
  type DefinedCollection,
  defineCollection,
} from '../../../src/client/collection/define-collection.ts';
import type { TransactionCollection } from '../../../src/client/collection/transaction-collection.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';
import { useSmallSteps } from './use-small-steps.ts';

interface Task {
  id: number;
  owner: string;
  done: boolean;
  points: number;
  meta: { note?: string; size?: string };
  openFor?: string;
}
type Tasks = Collection<UntypedCollection> | TransactionCollection<UntypedCollection>;

const schema = z.object({
  id: z.number(),
  owner: z.string().toLowerCase(),
  done: z.boolean(),
  points: z.number().max(9).default(0),
  meta: z.object({ note: z.string().optional() }).default({}),
});
const indexes = { byPoints: { on: ['points'] } };
const derive = ({ done, owner, points }: Task) => ({
  ...(!done && { openFor: owner }),
  meta: points > 3 ? { size: 'big' } : {},
});
const define = (options: object): DefinedCollection<UntypedCollection> =>
  defineCollection('tasks', { schema, key: 'id', indexes, ...options } as never) as never;

const id = fc.nat(4);
const owner = fc.constantFrom('ann', 'Ann', 'bob');
const input = fc.record(
  { id, owner, done: fc.boolean(), points: fc.nat(10), meta: fc.constant({ note: 'given' }) },
  { requiredKeys: ['id', 'owner', 'done'], noNullPrototype: true },
);
const step = fc.oneof(
  fc.record({
    kind: fc.constant('insertMany'),
    inputs: fc.array(input, { maxLength: 4 }),
    replace: fc.boolean(),
  }),
  fc.record({ kind: fc.constant('increment'), id, by: fc.integer({ min: -3, max: 5 }) }),
  fc.record({ kind: fc.constant('patch'), id, done: fc.boolean() }),
  fc.record({ kind: fc.constant('save'), id, owner, how: fc.constantFrom('update', 'upsert', 'replace') }),
  fc.record({ kind: fc.constant('updateMany'), from: fc.nat(5), by: fc.nat(4) }),
  fc.record({ kind: fc.constant('deleteMany'), owner }),
);
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

async function run(t: Tasks, given: Step): Promise<unknown> {
  switch (given.kind) {
    case 'insertMany':
      return (await t.insertMany(given.inputs, { replace: given.replace })).map(({ kind }) => kind);
    case 'increment':
      return t.increment(given.id, 'points', given.by, { max: 9 });
    case 'patch':
      return t.update(given.id, { done: given.done });
    case 'save': {
      const read = await t.get(given.id);
      const changed = { ...read, owner: given.owner };
      if (read !== undefined)
        await (given.how === 'update'
          ? t.update(given.id, changed)
          : t.upsert(changed, { replace: given.how === 'replace' }));
      return t.get(given.id);
    }
    case 'updateMany':
      return t.updateMany('byPoints', { gte: given.from }, (task) => ({
        ...task,
        points: Number(task['points']) + given.by,
      }));
    default:
      return t.deleteMany('byOwner', { equal: [given.owner] });
  }
}

/** Applies a step to the model, and returns its result. A step that fails changes nothing. */
function model(tasks: Map<number, Task>, hasDerive: boolean, given: Step): unknown {
  const put = ({ openFor: _, meta: { note }, ...task }: Task): Task => {
    const stored: Task = {
      ...task,
      owner: task.owner.toLowerCase(),
      meta: note === undefined ? {} : { note },
    };
    if (hasDerive && !stored.done) stored.openFor = stored.owner;
    if (hasDerive && stored.points > 3) stored.meta.size = 'big';
    tasks.set(stored.id, stored);
    return stored;
  };
  const task = 'id' in given ? tasks.get(given.id) : undefined;
  switch (given.kind) {
    case 'insertMany':
      return given.inputs.map((each) => {
        const exists = tasks.has(each.id);
        if ((each.points ?? 0) > 9 || (exists && !given.replace)) return 'refused';
        put({ points: 0, meta: {}, ...each });
        return exists ? 'replaced' : 'inserted';
      });
    case 'increment':
      return (
        task &&
        (task.points + given.by > 9 ? 'BAD_REQUEST' : put({ ...task, points: task.points + given.by }).points)
      );
    case 'patch':
      return task && put({ ...task, done: given.done });
    case 'save':
      return task && put({ ...task, owner: given.owner });
    case 'updateMany': {
      const found = [...tasks.values()].filter(({ points }) => points >= given.from);
      if (found.some(({ points }) => points + given.by > 9)) return 'BAD_REQUEST';
      return found.map((each) => put({ ...each, points: each.points + given.by })).length;
    }
    default:
      return [...tasks.values()].filter((each) => each.owner === given.owner && tasks.delete(each.id)).length;
  }
}

test('a program gives the results of the model, inside and outside transact', async () => {
  const groups = fc.array(fc.tuple(fc.boolean(), fc.array(step, { maxLength: 6 })), {
    minLength: 4,
    maxLength: 8,
  });
  const property = fc.property(fc.boolean(), groups, async (hasDerive, program) => {
    await using store = memoryStore({ time: 'virtual' });
    const byOwner = { ...indexes, byOwner: { on: ['owner'] } };
    const deriving = {
      derive,
      derived: ['openFor', 'meta.size'],
      indexes: { ...byOwner, open: { on: ['openFor'] } },
    };
    const defined = define(hasDerive ? deriving : { indexes: byOwner });
    const tasks = new Map<number, Task>();
    await store.collection(defined).ready();
    for (const [isInside, steps] of program) {
      const runAll = async (t: Tasks): Promise<void> => {
        for (const each of steps)
          expect(await run(t, each).catch(({ code }) => code)).toEqual(model(tasks, hasDerive, each));
      };
      await (isInside
        ? store.transact((tx) => runAll(tx.collection(defined)))
        : runAll(store.collection(defined)));
      const expected = [...tasks.values()].sort((one, other) => one.id - other.id);
      const raw = await store.collections.open('tasks');
      expect((await raw.query('id')).documents).toEqual(expected);
      if (hasDerive) expect(await raw.count('open')).toBe(expected.filter(({ openFor }) => openFor).length);
    }
  });
  await fc.assert(property, { numRuns: cases(90) });
});

test('patches succeed although every attempt meets an increment, and lose none', async () => {
  const patch = fc.record(
    {
      title: fc.string(),
      stats: fc.record({ note: fc.constantFrom('x', 'y') }),
      tags: fc.array(fc.string()),
    },
    { requiredKeys: [], noNullPrototype: true },
  );
  const calls = fc.array(fc.tuple(fc.constantFrom('update', 'upsert', 'updateMany'), patch), {
    maxLength: 3,
  });
  const property = fc.property(calls, fc.constantFrom(undefined, 5_000), async (program, ttlMs) => {
    await using store = memoryStore({ time: 'virtual' });
    const counted = z.object({
      id: z.number(),
      title: z.string().default(''),
      tags: z.array(z.string()).default([]),
      stats: z.object({ views: z.number().optional(), note: z.string().optional() }).optional(),
    });
    const increments: Promise<unknown>[] = [];
    const disturb = (): boolean =>
      increments.push(store.txn().do(raw.op.increment(1, 'stats.views')).commit()) > 0;
    const options = { key: 'id', indexes: { byViews: { on: ['stats.views'] } } };
    await store
      .collection(define({ ...options, schema: counted }))
      .insert({ id: 1, stats: { views: 0, note: 'old' } }, { ttlMs });
    const raw = await store.collections.open('tasks');
    const t = store.collection(
      define({ ...options, schema: counted.refine(disturb), independentCounters: true }),
    );
    let expected = { id: 1, title: '', tags: [] as string[], stats: { note: 'old' as string | undefined } };
    for (const [method, each] of program) {
      if (method === 'update') await t.update(1, each);
      else if (method === 'upsert') await t.upsert({ id: 1, ...each });
      else expect(await t.updateMany('byViews', { gte: 0 }, each)).toBe(1);
      expected = { ...expected, ...each };
    }
    await Promise.all(increments);
    expect(await raw.get(1)).toEqual({ ...expected, stats: { ...expected.stats, views: increments.length } });
    store.advance(5_000);
    expect(await raw.count()).toBe(ttlMs === undefined ? 1 : 0);
  });
  await fc.assert(property, { numRuns: cases(30) });
});

test('a failed updateMany continues from its cursor, and changes each document once', async () => {
  useSmallSteps();
  const bad = fc.uniqueArray(fc.nat(249), { minLength: 1, maxLength: 3 });
  const property = fc.property(bad, fc.constantFrom(-300, 0, 120), async (keys, by) => {
    await using store = memoryStore({ time: 'virtual' });
    const t = store.collection(
      define({ schema: z.object({ id: z.number(), points: z.number(), runs: z.number() }) }),
    );
    await t.insertMany(Array.from({ length: 250 }, (_, at) => ({ id: at, points: at, runs: 0 })));
    const failing = new Set<unknown>(keys);
    const change = (task: UntypedCollection['document']) => ({
      ...task,
      points: Number(task['points']) + by,
      runs: failing.has(task['id']) ? 'bad' : Number(task['runs']) + 1,
    });
    let count = 0;
    let cursor: string | undefined;
    while (failing.size > 0) {
      const error = (await t
        .updateMany('byPoints', { cursor }, change)
        .catch((each: unknown) => each)) as StoreError;
      expect(failing.delete(error.key)).toBe(true);
      count = count + (error.count ?? Number.NaN);
      cursor = error.cursor;
    }
    expect(count + (await t.updateMany('byPoints', { cursor }, change))).toBe(250);
    expect((await t.query('id', { filter: ({ runs }) => runs !== 1 })).documents).toEqual([]);
  });
  await fc.assert(property, { numRuns: cases(12) });
});
