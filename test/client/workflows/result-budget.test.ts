/** Results never hold up a run that has begun. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { cases } from '../../support/cases.ts';
import { open } from '../collection/fixture.ts';

const [book, page] = [defineWorkflow('book'), defineWorkflow('page')];
const ALONE = { concurrency: 1, signals: false };
const TEXT = 'x'.repeat(10_000);

test('with any budget, a run with children, starts and undos ends, and the results stay bounded', async () => {
  captureWarnings();
  const programs = fc.record({
    calls: fc.array(fc.constantFrom('child', 'children', 'start', 'undo'), { minLength: 3, maxLength: 8 }),
    givesUp: fc.boolean(),
    bytesMax: fc.integer({ min: 5_000, max: 30_000 }),
  });
  const property = fc.property(programs, async ({ calls, givesUp, bytesMax }) => {
    const store = open();
    const [books, pages] = [store.workflow(book), store.workflow(page)];
    await store.queue('page').configure({ bytesMax });
    pages.work(() => TEXT, ALONE);
    const start = ({ tx }: any) => void tx.do(pages.op.start({}));
    books.work(async (_, run) => {
      for (const [at, call] of calls.entries()) {
        const names = { child: ['a'], children: ['a', 'b', 'c'], start: [], undo: [] }[call];
        const texts = await Promise.all(names.map((name) => run.child(`${name}${at}`, page, {})));
        expect(texts).toEqual(names.map(() => TEXT));
        if (call === 'start') await run.step(`${at}`, start);
        if (call === 'undo') await run.step(`${at}`, () => {}, { undo: (__, step) => start(step) });
      }
      if (givesUp) throw run.giveUp('no paper');
    }, ALONE);
    const id = await books.start({});
    await store.runDueJobs();
    expect((await books.getRun(id))?.state).toBe(givesUp ? 'gave-up' : 'completed');
    // The last result that began within the budget exceeds it, and the admitted starts wait.
    expect((await store.queue('page').summary()).bytes).toBeLessThan(bytesMax + 11_000 + 500 * calls.length);
    await store.close();
  });
  await fc.assert(property, { numRuns: cases(25) });
});

test('a child passes a held scheduled run, and `result` says that only its parent has its result', async () => {
  const warnings = captureWarnings();
  const store = open();
  const scheduled = defineWorkflow('index', { everyMs: 60_000 });
  const [books, pages] = [store.workflow(book), store.workflow(scheduled)];
  await store.queue('index').configure({ bytesMax: 5_000 });
  pages.work(() => TEXT, ALONE);
  books.work((_, run) => run.child('first', scheduled, {}), ALONE);
  for (let minute = 0; minute < 3; minute++) {
    await store.runDueJobs();
    store.advance(60_000);
  }
  await store.runDueJobs();
  const id = await books.start({});
  expect(await books.result(id)).toBe(TEXT);
  const childId = (await books.getRun(id))!.steps[0]!.child!.id;
  await expect(pages.result(childId)).rejects.toThrow('only its parent has its result');
  await store.runDueJobs();
  expect(await store.queue('index').summary()).toMatchObject({ waitsForSpace: true, counts: { delayed: 1 } });
  expect(warnings.join()).toContain('new work of "index" waits for space');
});

test('a child whose parent is gone stores its result, even beyond the budget', async () => {
  const store = open();
  const [books, pages] = [store.workflow(book), store.workflow(page)];
  await store.queue('page').configure({ bytesMax: 5_000 });
  await pages.start({});
  books.work((_, run) => run.child('first', page, {}), ALONE);
  const id = await books.start({});
  await store.runDueJobs();
  const childId = (await books.getRun(id))!.steps[0]!.child!.id;
  await store.queue('book').remove(id);
  pages.work(() => TEXT, ALONE);
  expect(await pages.result(childId)).toBe(TEXT);
});
