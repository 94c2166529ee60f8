/** Two deployments with generated schemas write one document. Each call gives the model's result, or changes nothing. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Collection } from '../../../../src/client/collection/collection.ts';
import type { UntypedCollection } from '../../../../src/client/collection/collections-client.ts';
import type { DefinedCollection } from '../../../../src/client/collection/define-collection.ts';
import { defineMigration } from '../../../../src/client/collection/migrations/define-migration.ts';
import type { TransactionCollection } from '../../../../src/client/collection/transaction-collection.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { type MemoryStore, memoryStore } from '../../../../src/testing/memory/memory-store.ts';
import { cases } from '../../../support/cases.ts';
import { applyWrite, declares, type Deployment, edited, type Order, viewOf, type Write } from './model.ts';
import { definitionOf } from './schemas.ts';

type Writer = Collection<UntypedCollection> | TransactionCollection<UntypedCollection>;

interface Step extends Write {
  readonly writer: 0 | 1;
  /** Whether the write may name fields that its deployment does not declare. */
  readonly isCareless: boolean;
}

const of = fc.constantFrom;
const deployment = fc.record<Deployment>({
  library: of('zod', 'valibot', 'arktype'),
  name: of('plain', 'trimmed'),
  plan: of('absent', 'optional', 'default'),
  cents: of('absent', 'plain', 'plain', 'rounded', 'converted'),
  stock: of('absent', 'bounded', 'bounded'),
  pay: of('absent', 'union'),
  lines: of('absent', 'plain', 'plain', 'sorted'),
  gift: of('absent', 'optional', 'default'),
  login: of('absent', 'absent', 'computed', 'derived'),
  ignoreUndefined: fc.boolean(),
});
const line = fc.record(
  { sku: of('a', 'b', 'c'), count: of(1, 2), gift: fc.boolean() },
  { requiredKeys: ['sku', 'count'], noNullPrototype: true },
);
const fields = fc.record(
  {
    name: of('Ann', 'Bob', ' Cy '),
    plan: of('paid', 'paid', 'free', undefined),
    cents: of(0, 2, 2.5),
    stock: of(0, 1, 5, 5, 6),
    pay: of({ by: 'cash' }, { by: 'card', last4: '1234' }),
    lines: fc.uniqueArray(line, { selector: ({ sku }) => sku, maxLength: 3 }),
    typo: fc.constant(true),
  },
  { requiredKeys: ['name'], noNullPrototype: true },
);
const step = fc.record<Step>({
  kind: of(
    'replace',
    'upsert',
    'upsert',
    'patch',
    'patch',
    'change',
    'edit',
    'increment',
    'op.upsert',
    'insert',
    'migrate',
  ),
  fields,
  by: of(-1, 1, 4),
  writer: of(0, 1),
  isInside: fc.boolean(),
  isCareless: of(false, false, false, false, true),
});

/** Omits what the deployment cannot know, and lets some patches leave the name alone. */
function writeOf(by: Deployment, { kind, fields: all, by: amount, isInside, isCareless }: Step): Write {
  const lines = all.lines?.map(({ gift: _, ...known }) => known);
  const careful = { ...all, ...(by.gift === 'absent' && lines && { lines }) };
  const keepsName = (kind === 'patch' || kind === 'change') && amount > 0;
  const named = Object.entries(isCareless ? all : careful).filter(
    ([name, value]) =>
      (declares(by, name) || (isCareless && value !== undefined)) && !(keepsName && name === 'name'),
  );
  const isPossible =
    !(kind === 'edit' && by.lines === 'absent') && !(kind === 'increment' && by.stock === 'absent');
  return { kind: isPossible ? kind : 'patch', fields: Object.fromEntries(named), by: amount, isInside };
}

async function run(
  store: MemoryStore,
  collection: DefinedCollection<UntypedCollection>,
  { kind, fields: given, by, isInside }: Write,
  name: string,
): Promise<unknown> {
  const whole = { id: 1, ...given };
  if (kind === 'migrate') return store.migrate([defineMigration(name, { collection })]);
  if (kind === 'op.upsert') return store.txn().do(store.collection(collection).op.upsert(whole)).commit();
  const write = (t: Writer): Promise<unknown> =>
    ({
      insert: () => t.insert(whole),
      replace: () => t.upsert(whole, { replace: true }),
      upsert: () => t.upsert(whole),
      patch: () => t.update(1, given),
      change: () => t.update(1, (order) => ({ ...order, ...given })),
      edit: () => t.update(1, (order) => ({ ...order, lines: edited((order as Order).lines) })),
      increment: () => t.increment(1, 'stock', by),
    })[kind]();
  return isInside
    ? store.transact((tx) => write(tx.collection(collection)))
    : write(store.collection(collection));
}

/** The documented refusals of writes that the model could apply. */
function mayRefuse(by: Deployment, stored: Order | undefined, { kind, fields: given }: Write): boolean {
  if (
    kind === 'op.upsert' &&
    (by.login !== 'absent' || given.pay || given.lines?.length || (by.plan === 'default' && !given['plan']))
  )
    return true;
  if (stored === undefined) return false;
  const lists = [stored.lines ?? [], given.lines ?? []];
  const hasUnknownFields = by.gift === 'absent' && lists.flat().some(({ gift }) => gift !== undefined);
  const isUnsorted = stored.lines?.some(({ sku }, at, all) => sku < (all[at - 1]?.sku ?? '')) === true;
  return by.lines === 'sorted' && (hasUnknownFields || isUnsorted);
}

function isRefusal(error: unknown): true {
  if (error instanceof StoreError && ['BAD_REQUEST', 'DUPLICATE', 'MIGRATION_FAILED'].includes(error.code))
    return true;
  throw error;
}

test('each write stores what the model says, or is refused without a change', async () => {
  const steps = fc.array(step, { minLength: 8, maxLength: 20 });
  const property = fc.property(fc.tuple(deployment, deployment), steps, async (deployments, program) => {
    await using store = memoryStore({ time: 'virtual' });
    const definitions = [definitionOf(deployments[0]), definitionOf(deployments[1])] as const;
    await store.collection(definitions[0]).ready();
    const raw = await store.collections.open('things', { defaults: false });
    let stored: Order | undefined;
    for (const [at, each] of program.entries()) {
      const [by, collection] = [deployments[each.writer], definitions[each.writer]];
      const write = writeOf(by, each);
      const expected = applyWrite(by, stored, write);
      const isRefused = await run(store, collection, write, `m${at}`).then(() => false, isRefusal);
      if (!mayRefuse(by, stored, write) || expected === 'refused')
        expect(isRefused).toBe(expected === 'refused');
      if (!isRefused && expected !== 'refused') stored = expected;
      expect(await raw.get(1)).toEqual(stored);
      expect(await store.collection(collection).get(1)).toEqual(stored && viewOf(by, stored));
    }
  });
  await fc.assert(property, { numRuns: cases(300) });
});
