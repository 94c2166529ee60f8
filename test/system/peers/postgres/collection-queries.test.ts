/** Random indexes, writes, queries and live queries give the same results in a collection as in PostgreSQL. */

import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import type { Client as Postgres } from 'pg';
import { expect, test } from 'vitest';
import { z } from 'zod';
import type { Collection } from '../../../../src/client/collection/collection.ts';
import type { UntypedCollection } from '../../../../src/client/collection/collections-client.ts';
import {
  type DefinedCollection,
  defineCollection,
  each,
} from '../../../../src/client/collection/define-collection.ts';
import type { LiveBatch } from '../../../../src/client/collection/live/live-change.ts';
import type { TransactionCollection } from '../../../../src/client/collection/transaction-collection.ts';
import type { StoreError } from '../../../../src/lib/base/errors.ts';
import { memoryStore } from '../../../../src/testing/memory/memory-store.ts';
import { cases } from '../../../support/cases.ts';
import { PostgresServer } from './postgres-server.ts';
import {
  document,
  id,
  type Index,
  index,
  optionsOf,
  type Query,
  queryOf,
  selectSql,
  uniqueSql,
} from './sql-model.ts';

type Documents = Collection<UntypedCollection> | TransactionCollection<UntypedCollection>;
type Row = UntypedCollection['document'];

const stepOf = (indexes: readonly Index[]) => {
  const query = queryOf(indexes);
  // A patch never adds a document to the unique index, so it cannot fail halfway.
  const patch = fc.record(
    { team: fc.nat(1), due: fc.nat(5), tags: fc.constantFrom([], ['a', 'b']), hidden: fc.constant(true) },
    { requiredKeys: [] },
  );
  const page = fc.record({
    limit: fc.integer({ min: 1, max: 12 }),
    scanLimit: fc.integer({ min: 1, max: 30 }),
  });
  return fc.oneof(
    { weight: 4, arbitrary: fc.record({ kind: fc.constant('put'), document }) },
    fc.record({ kind: fc.constant('delete'), id }),
    fc.record({ kind: fc.constant('increment'), id, by: fc.integer({ min: -2, max: 2 }) }),
    fc.record({ kind: fc.constant('deleteMany'), query }),
    fc.record({ kind: fc.constant('updateMany'), query, patch }),
    {
      weight: 4,
      arbitrary: fc.record({
        kind: fc.constant('read'),
        query,
        page,
        offset: fc.nat(25),
        ids: fc.array(id, { maxLength: 4 }),
      }),
    },
  );
};
type Step = ReturnType<typeof stepOf> extends fc.Arbitrary<infer Value> ? Value : never;

const program = fc.array(index, { minLength: 1, maxLength: 3 }).chain((indexes) =>
  fc.record({
    indexes: fc.constant(indexes),
    unique: fc.record({ collation: fc.constantFrom('alphabetical', 'caseless'), isPartial: fc.boolean() }),
    documents: fc.array(document, { minLength: 40, maxLength: 80 }),
    live: fc.array(
      fc.record({
        query: queryOf(indexes),
        limit: fc.option(fc.integer({ min: 1, max: 3 }), { nil: undefined }),
      }),
      { minLength: 2, maxLength: 4 },
    ),
    // Several steps are one transaction.
    groups: fc.array(fc.array(stepOf(indexes), { minLength: 1, maxLength: 3 }), {
      minLength: 10,
      maxLength: 20,
    }),
  }),
);
type Program = typeof program extends fc.Arbitrary<infer Value> ? Value : never;

const options = ({ on, isPartial, ...rest }: Index): object => ({
  missing: 'omit',
  on: on.map((field) => (field === 'tags' ? each(field) : field)),
  ...(isPartial && { where: { hidden: false } }),
  ...rest,
});

function define(
  { indexes, unique }: Program,
  { hasIndexes }: { readonly hasIndexes: boolean },
): DefinedCollection<UntypedCollection> {
  const byEmail = { ...options({ on: ['email'], ...unique }), unique: true };
  const others = Object.fromEntries(indexes.map((each, at) => [`i${at}`, options(each)]));
  const schema = z.looseObject({ id: z.number() });
  return defineCollection('docs', {
    schema,
    key: 'id',
    indexes: { byEmail, ...(hasIndexes && others) } as never,
  });
}

const outcome = (write: Promise<unknown>) =>
  write.then(
    () => 'ok',
    ({ code }: StoreError) => code.replace('23505', 'DUPLICATE'),
  );

/** Runs each step on both, and compares the results. */
class Pair {
  readonly #sql: Postgres;
  readonly #program: Program;

  constructor(sql: Postgres, given: Program) {
    this.#sql = sql;
    this.#program = given;
  }

  async rows(text: string, values: readonly unknown[] = []): Promise<Row[]> {
    return (await this.#sql.query<{ doc: Row }>(text, [...values])).rows.map(({ doc }) => doc);
  }

  select(query: Query): Promise<Row[]> {
    return this.rows(selectSql(this.#program.indexes, query));
  }

  async run(documents: Documents, step: Step): Promise<void> {
    if (step.kind === 'read') return this.#read(documents, step);
    if (step.kind === 'put') {
      const stored = this.rows('INSERT INTO docs VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET doc = $2', [
        step.document.id,
        step.document,
      ]);
      const [ours, theirs] = await Promise.all([
        outcome(documents.upsert(step.document, { replace: true })),
        outcome(stored),
      ]);
      return expect(ours).toBe(theirs);
    }
    if (step.kind === 'delete') {
      const deleted = await this.rows('DELETE FROM docs WHERE id = $1 RETURNING doc', [step.id]);
      return expect(await documents.delete(step.id)).toBe(deleted.length > 0);
    }
    if (step.kind === 'increment') {
      const sum = "jsonb_build_object('n', coalesce((doc->>'n')::int, 0) + $2)";
      const [row] = await this.rows(`UPDATE docs SET doc = doc || ${sum} WHERE id = $1 RETURNING doc`, [
        step.id,
        step.by,
      ]);
      return expect(await documents.increment(step.id, 'n', step.by)).toBe(row?.['n']);
    }
    const ids = (await this.select(step.query)).map((row) => row['id']);
    const [name, { reverse: _, ...range }] = optionsOf(step.query);
    // A bulk write refuses an empty `equal`.
    if (Reflect.get(range, 'equal')?.length === 0) Reflect.deleteProperty(range, 'equal');
    if (step.kind === 'deleteMany') await this.rows('DELETE FROM docs WHERE id = ANY($1)', [ids]);
    else await this.rows('UPDATE docs SET doc = doc || $2 WHERE id = ANY($1)', [ids, step.patch]);
    const count = await (step.kind === 'deleteMany'
      ? documents.deleteMany(name, range)
      : documents.updateMany(name, range, step.patch));
    expect(count).toBe(ids.length);
  }

  async #read(documents: Documents, { query, page, offset, ids }: Step & { kind: 'read' }): Promise<void> {
    const [expected, found] = [await this.select(query), [] as Row[]];
    const [name, { reverse, ...range }] = optionsOf(query);
    for (let cursor: string | undefined = ''; cursor !== undefined;) {
      const read: Awaited<ReturnType<Documents['query']>> = await documents.query(name, {
        ...range,
        ...page,
        reverse,
        cursor,
      });
      if (read.cursor !== undefined && !query.isFiltered) expect(read.documents).toHaveLength(page.limit);
      found.push(...read.documents);
      cursor = read.cursor;
    }
    expect(found).toEqual(expected);
    if (!query.isFiltered)
      expect(
        (await documents.query(name, { ...range, reverse, offset, limit: page.limit })).documents,
      ).toEqual(
        await this.rows(`${selectSql(this.#program.indexes, query)} LIMIT ${page.limit} OFFSET ${offset}`),
      );
    const tags = query.equal[this.#program.indexes[query.index]?.on.indexOf('tags') ?? -1] ?? [];
    if (!query.isFiltered && tags.length < 2)
      expect(await documents.count(name, range)).toBe(expected.length);
    const byKey = [];
    for (const key of ids) byKey.push((await this.rows('SELECT doc FROM docs WHERE id = $1', [key]))[0]);
    expect(await documents.getMany(ids)).toEqual(byKey);
    const email = `${reverse ? 'e' : 'E'}${ids[0] ?? 0}`;
    const byEmail = { index: 0, equal: [[email]], bounds: {}, reverse, isFiltered: false };
    const [owner] = await this.rows(selectSql([{ on: ['email'], ...this.#program.unique }], byEmail));
    expect(await documents.getBy('byEmail', email)).toEqual(owner);
  }
}

/** Checks that each batch leads to PostgreSQL's result at its revision, until the last change of that result. */
async function checkBatches(
  batches: AsyncIterator<LiveBatch<Row>>,
  copy: Map<unknown, Row>,
  history: readonly (readonly [number, Row[]])[],
): Promise<void> {
  const final = history.at(-1)![1];
  const sorted = (rows: Iterable<Row>): Row[] =>
    [...rows].sort((one, other) => Number(one['id']) - Number(other['id']));
  while (!isDeepStrictEqual(sorted(copy.values()), sorted(final))) {
    const { revision, changes, documents } = (await batches.next()).value as LiveBatch<Row>;
    for (const { kind, key, document: row } of changes.filter((change) => change.kind !== 'ready')) {
      expect(copy.has(key)).toBe(kind !== 'enter');
      if (row === undefined) copy.delete(key);
      else copy.set(key, row);
    }
    const [, expected] = history.findLast(([at]) => at <= revision)!;
    expect(sorted(copy.values())).toEqual(sorted(expected));
    expect(documents ?? expected).toEqual(expected);
  }
}

async function check(sql: Postgres, given: Program): Promise<void> {
  await using store = memoryStore();
  const pair = new Pair(sql, given);
  await sql.query(
    `DROP TABLE IF EXISTS docs; CREATE TABLE docs (id int PRIMARY KEY, doc jsonb); ${uniqueSql(given.unique)}`,
  );
  // The indexes are backfilled, and a deployment without them keeps writing.
  const [old, defined] = [
    store.collection(define(given, { hasIndexes: false })),
    define(given, { hasIndexes: true }),
  ];
  for (const row of given.documents) await pair.run(old, { kind: 'put', document: row });
  const documents = store.collection(defined);
  await documents.ready();
  const histories = given.live.map((): [number, Row[]][] => []);
  const record = async (): Promise<number> => {
    const { revision } = await documents.query('id', { limit: 1 });
    for (const [at, { query, limit }] of given.live.entries())
      histories[at]!.push([revision, (await pair.select(query)).slice(0, limit)]);
    return revision;
  };
  const start = await record();
  const followers = [];
  for (const [at, { query, limit }] of given.live.entries()) {
    const [name, options] = optionsOf(query);
    const resumes = limit === undefined && !query.isFiltered && at % 2 === 0;
    const batches = documents
      .watch(name, { ...options, limit, ...(resumes && { afterRevision: start }) })
      .batches();
    const initial = histories[at]![0]![1];
    const first = resumes
      ? initial
      : ((await batches.next()).value as LiveBatch<Row>).changes.flatMap((change) => change.document ?? []);
    expect(first).toEqual(initial);
    followers.push({
      batches,
      copy: new Map(initial.map((row) => [row['id'], row])),
      history: histories[at]!,
    });
  }
  for (const [at, steps] of given.groups.entries()) {
    if (steps.length === 1) await pair.run(steps[0]!.kind === 'put' ? old : documents, steps[0]!);
    else
      await store.transact(
        async (tx) => {
          // A duplicate would show only at the commit.
          for (const step of steps)
            await pair.run(
              tx.collection(defined),
              step.kind === 'put' ? { ...step, document: { ...step.document, email: null } } : step,
            );
        },
        { attemptsMax: 1 },
      );
    await record();
    if (at % 3 === 0 || at === given.groups.length - 1)
      for (const { batches, copy, history } of followers) await checkBatches(batches, copy, history);
  }
  expect((await documents.query('id', { limit: 1_000 })).documents).toEqual(
    await pair.rows('SELECT doc FROM docs ORDER BY id'),
  );
}

test('a collection agrees with PostgreSQL', { timeout: 900_000 }, async () => {
  await using server = await PostgresServer.start();
  const sql = await server.connect();
  try {
    await fc.assert(
      fc.property(program, (given) => check(sql, given)),
      { numRuns: cases(300), endOnFailure: true },
    );
  } finally {
    await sql.end();
  }
});
