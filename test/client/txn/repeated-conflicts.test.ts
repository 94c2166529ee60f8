import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import type { Transaction } from '../../../src/client/txn/transaction.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';

test('a transaction that conflicts with its own outside write warns once, and its error counts the runs', async () => {
  const warnings = captureWarnings();
  await using store = memoryStore();
  const grantBonus = async (tx: Transaction) => {
    await tx.get('größe');
    await store.kv.put('größe', '');
    tx.put('plan', 'pro');
  };
  await expect(store.transact(grantBonus, { attemptsMax: 12 })).rejects.toMatchObject({
    code: 'TOO_BUSY',
    message: expect.stringContaining('ran 12 times, and effects outside `tx` remain'),
  });
  expect(warnings).toMatchObject([
    { message: expect.stringMatching(/the key "größe".*busy counter.*outside/) },
  ]);
});

test('the warning names collections before keys, since it lists only a few reads', async () => {
  const warnings = captureWarnings();
  await using store = memoryStore();
  const visits = defineCollection('visits', { schema: z.object({ id: z.number() }), key: 'id' });
  const count = async (tx: Transaction) => {
    for (const key of 'abcdef') await tx.get(key);
    await store.collection(visits).insert({ id: await tx.collection(visits).count('id') });
    tx.put('counted', '');
  };
  await expect(store.transact(count, { attemptsMax: 12 })).rejects.toMatchObject({ code: 'TOO_BUSY' });
  expect(warnings).toMatchObject([{ message: expect.stringMatching(/documents of "visits".* and 2 more/) }]);
});

test("the callback's own error is unchanged after a conflict", async () => {
  await using store = memoryStore();
  const own = new StoreError('TIMEOUT', 'of another call');
  const failing = store.transact(async (tx) => {
    if (await tx.get('a')) throw own;
    await store.kv.put('a', '');
    tx.put('b', '');
  });
  await expect(failing).rejects.toBe(own);
});

test.each(['step', 'undo'])(
  'a conflicting %s warns, pauses for at most a minute, and uses no attempt',
  async (kind) => {
    const warnings = captureWarnings();
    await using store = memoryStore({ time: 'virtual' });
    const attempts: number[] = [];
    const act = async ({ tx, attempt }: { tx: Transaction; attempt: number }) => {
      await tx.get('views');
      if (attempts.push(attempt) < 70) await store.kv.put('views', '');
    };
    const digest = store.workflow(defineWorkflow('digest'));
    digest.work(async (_, run) => {
      if (kind === 'step') return run.step('mail', act);
      await run.step('mail', () => undefined, { undo: (_result, step) => act(step) });
      run.giveUp('called off');
    });
    await digest.start({});
    await store.runDueJobs();
    expect(attempts).toHaveLength(50);
    for (let before = 50; before < 70; before = attempts.length) {
      store.advance(60_000);
      await store.runDueJobs();
      expect(attempts.length).toBeGreaterThan(before);
    }
    expect(new Set(attempts)).toEqual(new Set([1]));
    expect(warnings).toMatchObject([{ message: expect.stringMatching(`^the ${kind} .*"mail".*"views"`) }]);
  },
);

const accounts = defineCollection('accounts', {
  schema: z.object({ id: z.string(), n: z.number() }),
  key: 'id',
});
const READS: Record<string, (tx: Transaction) => Promise<unknown>> = {
  key: (tx) => tx.get('ann'),
  range: (tx) => tx.range({ prefix: 'a' }),
  document: (tx) => tx.collection(accounts).get('ann'),
};

test.each(Object.keys(READS))('a step does not back off while other steps write its %s', async (kind) => {
  captureWarnings();
  await using store = memoryStore({ time: 'virtual' });
  const [slow, rival] = ['slow', 'rival'].map((name) => store.workflow(defineWorkflow(name)));
  let n = 0;
  const write = async (tx: Transaction, id: string) => {
    tx.put(id, '');
    await tx.collection(accounts).upsert({ id, n });
  };
  rival!.work((_, run) => run.step('write', ({ tx }) => write(tx, n < 53 ? 'ann' : 'bob')));
  slow!.work((_, run) =>
    run.step('read', async ({ tx }) => {
      if (++n > 60) return;
      await READS[kind]!(tx);
      await store.transact((outside) => write(outside, 'ann'));
      if (n >= 50) await rival!.result(await rival!.start({}));
    }),
  );
  await slow!.start({});
  await store.runDueJobs();
  expect(n).toBe(53);
});
