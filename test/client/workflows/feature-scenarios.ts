/** Transactions, signals, children, restarts and retries. */

import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Declined } from '../../../src/client/workflows/workflow-run.ts';
import { until } from '../../support/until.ts';
import { fail } from './fault-scenarios.ts';
import { gate, type Handler, play, type Site } from './fixture.ts';

const HOUR_MS = 3_600_000;

export function testSteps(site: Site): void {
  test('n steps in a row take n + 1 commits, and the handler gets a copy of each result', async () => {
    const value = { at: new Date(1), count: 2n };
    const results: unknown[] = [];
    let boundaries = 0;
    const handler: Handler = async (run) => {
      for (let at = 0; at < 20; at++) results.push(await run.step(`s${at}`, () => value));
    };
    await (
      await play(site, handler, {
        onBoundary: () => {
          boundaries++;
        },
      })
    ).is('completed');
    expect(boundaries / 2).toBe(21);
    for (const result of results) expect([result === value, result]).toEqual([false, value]);
  });

  test('a conflict repeats the action under its key, and the handler goes on with the committed result only', async () => {
    const keys: string[] = [];
    const t = await play(site, async (run, { client, name, did }) => {
      const seen = await run.step('count', async ({ tx, idempotencyKey }) => {
        const before = Number((await tx.get(name))?.text() ?? 0);
        if (keys.push(idempotencyKey) === 1) await client.kv.put(name, '10');
        tx.put(name, String(before + 1));
        return before;
      });
      await run.step(`after-${seen}`, did(seen));
    });
    await t.is('completed', [10]);
    expect([(await t.client.kv.get(t.name))?.text(), keys.length, new Set(keys).size]).toEqual(['11', 2, 1]);
  });

  test('runs, restarts, steps and undos all have keys of their own', async () => {
    const handler: Handler = async (run, { calls }, { again }) => {
      await run.step('charge', (step) => calls.push(step.idempotencyKey), {
        undo: (_, step) => calls.push(step.idempotencyKey),
      });
      return again ? run.restart({}) : run.giveUp('no');
    };
    const t = await play(site, handler, { input: { again: true } });
    await t.is('gave-up');
    t.id = await t.flow.start({ again: true });
    await t.is('gave-up');
    expect(new Set(t.calls).size).toBe(6);
    for (const key of t.calls)
      expect(key).toMatch(/^[\da-f]{8}-[\da-f]{4}-8[\da-f]{3}-8[\da-f]{3}-[\da-f]{12}$/);
  });

  test('async generators and their finally blocks work', async () => {
    const t = await play(site, async (run, { did }) => {
      async function* pages() {
        try {
          for (let page = 0; ; page++) yield* await run.step(`page-${page}`, () => [2 * page, 2 * page + 1]);
        } finally {
          await run.step('close', did('close'));
        }
      }
      for await (const item of pages()) {
        if (item === 3) break;
        await run.step(`item-${item}`, did(item));
      }
    });
    await t.is('completed', [0, 1, 2, 'close']);
  });

  test('a helper that is not awaited runs all its steps, and its open wait is dropped', async () => {
    const t = await play(site, (run, { did }) => {
      void run
        .step('a', did('a'))
        .then(() => run.step('b', did('b')))
        .then(() => run.sleep('later', 0))
        .then(() => run.step('c', did('c')));
    });
    await t.is('completed', ['a', 'b']);
  });

  test('after a pivot step, only a forced cancellation stops the run', async () => {
    const handler: Handler = async (run, { did }) => {
      await run.step('ship', did('ship'), { pivot: true, undo: did('recall') });
      await run.waitFor('go');
    };
    const t = await play(site, handler);
    await t.suspended();
    expect(await t.flow.cancel(t.id)).toBe(false);
    expect(await t.flow.cancel(t.id, { force: true })).toBe(true);
    await t.is('cancelled', ['ship', 'recall']);
  });
}

export function testSignals(site: Site): void {
  test('a signal that came before the timer wins, however late a worker looks', async () => {
    const t = await play(site, (run) => Promise.race([run.sleep('t', HOUR_MS), run.waitFor('go')]));
    await t.suspended();
    await t.flow.signal(t.id, 'go', 'signal');
    expect(await t.flow.result(t.id)).toBe('signal');
  });

  test('a timer that was due before the signal wins, however late a worker looks', async () => {
    const t = await play(site, async (run) => {
      await run.waitFor('approved');
      return Promise.race([run.waitFor('go'), run.sleepUntil('t', new Date(1)).then(() => 'timer')]);
    });
    await t.flow.signal(t.id, 'go', 'signal');
    await t.flow.signal(t.id, 'approved', true);
    expect(await t.is('completed')).toMatchObject({ result: '"timer"', unreadSignals: ['go'] });
  });

  test('a signal and a timer reach a run while one of its steps is running', async () => {
    const done = gate();
    const t = await play(site, async (run, { did }) => {
      const slow = run.step('slow', () => done.opened);
      await run.sleep('short', 20);
      await run.step('timer', did('timer'));
      await run.waitFor('go');
      await run.step('signal', () => (did('signal')(), done.open()));
      await slow;
    });
    await t.until(({ steps }) => steps.at(-1)?.name === 'go');
    await t.flow.signal(t.id, 'go', true);
    await t.is('completed', ['timer', 'signal']);
  });

  test('a loop of signals that restarts loses none', async () => {
    const loop: Handler = async (run, { did }, { count }) => {
      for (let round = 0; round < 10; round++, count++) {
        const { name, data } = await run.waitFor(['item', 'stop']);
        if (name === 'stop') return count;
        await run.step(`item-${count}`, did(data));
      }
      return run.restart({ count });
    };
    const t = await play(site, loop, { input: { count: 0 } });
    const items = Array.from({ length: 45 }, (_, at) => at);
    for (const at of items) await t.flow.signal(t.id, 'item', at);
    await t.flow.signal(t.id, 'stop', true);
    expect(await t.is('completed', items)).toMatchObject({ result: '45', restarts: 4 });
    expect(await t.flow.signal(t.id, 'item', 0)).toBe(false);
  });

  test('a restart that is not returned dead-letters the run, which continues once that is corrected', async () => {
    let isCorrected = false;
    const monthly: Handler = async (run, { did }, { month }) => {
      await run.step('bill', did(month));
      const next = month < 2 ? run.restart({ month: month + 1 }) : undefined;
      return isCorrected ? next : undefined;
    };
    const t = await play(site, monthly, { input: { month: 1 } });
    await t.refused(/return run\.restart/, [1]);
    isCorrected = true;
    await t.flow.retry(t.id);
    await t.is('completed', [1, 2]);
  });
}

export function testChildren(site: Site): void {
  const double: Handler = (run, _, { at }) => run.step('double', () => 2 * at);

  test('a parent gets the results of its children, and runs link to each other', async () => {
    const all: Handler = (run, { child }) =>
      Promise.all([0, 1, 2].map((at) => run.child(`c${at}`, child, { at })));
    const t = await play(site, all, { child: double });
    expect(await t.flow.result(t.id)).toEqual([0, 2, 4]);
    const { child } = (await t.is('completed')).steps[1] ?? {};
    expect(child?.queue).toBe(t.child.name);
    expect(await t.client.workflow(t.child).getRun(child?.id ?? 0)).toMatchObject({
      result: '2',
      parent: { queue: t.name, id: t.id },
    });
  });

  test.for(['retry', 'cancel'] as const)(
    "a child's failure reaches its parent, which is repaired by %s",
    async (repair) => {
      let isDown = true;
      const parent: Handler = (run, { child, did }) =>
        Promise.all(
          ['a', 'b', 'c'].map((name) => run.child(name, child, { name }, { undo: did(`return ${name}`) })),
        );
      const child: Handler = async (run, { did }, { name }) => {
        await run.step('hold', () => {}, { undo: did(`release ${name}`) });
        if (name === 'c') await run.waitFor('go');
        await run.step('pay', () => name === 'b' && isDown && fail(new Declined('no')));
      };
      const t = await play(site, parent, { child });
      const children = t.client.workflow(t.child);
      await t.refused(/b: StepError: pay: no/);
      const { steps } = await t.until((run) => run.steps[0]?.state === 'done');
      const [, , c = 0] = steps.map((step) => step.child?.id);
      await until('c waits', async () => (await children.getRun(c))?.state === 'delayed');
      isDown = false;
      await t.flow[repair](t.id);
      await children.signal(c, 'go', true);
      await t.is(repair === 'retry' ? 'completed' : 'cancelled');
      if (repair === 'retry') expect(t.calls).toEqual([]);
      else
        expect(t.calls).toEqual(
          expect.arrayContaining(['release b', 'return a', expect.stringMatching(/(release|return) c/)]),
        );
    },
  );

  test('a retry does not start a child again that has given up', async () => {
    const child: Handler = async (run, { did }) => {
      await run.step('pay', did('pay'));
      throw run.giveUp('no');
    };
    const t = await play(site, (run, trial) => run.child('c', trial.child, {}), { child });
    await t.refused(/c: no/);
    await t.flow.retry(t.id);
    expect((await t.is('failed', ['pay'])).inDoubt).toEqual(['c']);
  });

  test('a cancelled parent waits for a child that is past its pivot, and then undoes it', async () => {
    const child: Handler = (run, { did }) =>
      run.step('ship', did('ship'), { pivot: true }).then(() => run.waitFor('go'));
    const t = await play(
      site,
      (run, trial) => run.child('c', trial.child, {}, { undo: trial.did('return') }),
      { child },
    );
    await until('the child has shipped', () => t.calls.length > 0);
    await t.flow.cancel(t.id);
    const { steps } = await t.suspended();
    await t.client.workflow(t.child).signal(steps[0]?.child?.id ?? 0, 'go', true);
    await t.is('cancelled', ['ship', 'return']);
  });

  test("a child that is deleted fails its parent's call, in doubt", async () => {
    const t = await play(
      site,
      (run, { child }) => run.child('c', child, {}).catch((error) => [error.cause.name, error.inDoubt]),
      {
        child: (run) => run.step('slow', ({ signal }) => pause(HOUR_MS, undefined, { signal })),
      },
    );
    const { steps } = await t.suspended();
    await until(
      'the child runs',
      async () => (await t.client.workflow(t.child).getRun(steps[0]?.child?.id ?? 0))?.steps.length === 1,
    );
    await t.client.queue(t.child.name).remove(steps[0]?.child?.id ?? 0);
    expect(await t.flow.result(t.id)).toEqual(['deleted', true]);
  });
}

export function testRetries(site: Site): void {
  test('one retry repairs parallel steps that failed in one outage', async () => {
    let isDown = true;
    const t = await play(site, (run) =>
      Promise.all(
        Array.from({ length: 20 }, (_, at) => run.step(`s${at}`, () => isDown && fail(), { attempts: 1 })),
      ),
    );
    await t.is('failed');
    isDown = false;
    await t.flow.retry(t.id);
    await t.is('completed');
  });

  test('a retry from a step undoes the later ones, and repeats them with new keys and the same signals', async () => {
    let price = -1;
    const keys = new Set<string>();
    const t = await play(site, async (run, { did, calls }) => {
      await run.step('reserve', did('reserve'), { undo: did('release') });
      const cents = await run.step('price', () => price);
      await run.waitFor('approved');
      await run.step('charge', ({ idempotencyKey }) => keys.add(idempotencyKey).size + calls.push(cents), {
        undo: did('refund'),
      });
      if (cents < 0) throw new Error('bad price');
    });
    await t.flow.signal(t.id, 'approved', true);
    await t.is('failed');
    price = 995;
    await expect(t.flow.retry(t.id, { from: 'price' })).rejects.toThrow(/force/);
    await expect(t.flow.retry(t.id, { from: 'prize' })).rejects.toThrow(/no step "prize"/);
    await t.flow.retry(t.id, { from: 'price', force: true });
    expect((await t.is('completed', ['reserve', -1, 'refund', 995])).notUndone).toEqual([]);
    expect(keys.size).toBe(2);
  });

  test('a retry from a step gives an earlier wait its signal again', async () => {
    let isBad = true;
    const t = await play(site, async (run, { flow, id }) => {
      const approval = run.waitFor('approved');
      await run.step('a', () => {});
      const result = await run.step('b', () => isBad && flow.signal(id, 'approved', 'ann'));
      await approval;
      await run.step('c', () => {});
      return result ? fail() : approval;
    });
    await t.is('failed');
    isBad = false;
    await t.flow.retry(t.id, { from: 'b', force: true });
    expect(await t.is('completed')).toMatchObject({ result: '"ann"', unreadSignals: [] });
  });

  test('a completed child stays named if a retry repeats it, and the repetition has no effect', async () => {
    let isRepeated = false;
    const child: Handler = (run, { did }) => (isRepeated ? run.giveUp('no') : run.step('pay', did('pay')));
    const parent: Handler = async (run, trial) => {
      await run.child('c', trial.child, {}).catch(() => run.giveUp('no child'));
      await run.step('mail', () => fail(new Declined('no')));
    };
    const t = await play(site, parent, { child });
    await t.is('failed', ['pay']);
    isRepeated = true;
    await t.flow.retry(t.id, { from: 'c', force: true });
    expect((await t.is('gave-up', ['pay'])).inDoubt).toEqual(['c']);
  });

  test('a retry from a step in doubt keeps its key', async () => {
    const keys: string[] = [];
    const t = await play(site, async (run, { did }) => {
      try {
        await run.step('charge', (step) => keys.push(step.idempotencyKey) === 1 && fail(), { attempts: 1 });
      } finally {
        await run.step('report', did('report'));
      }
    });
    await t.is('failed');
    await t.flow.retry(t.id, { from: 'charge', force: true });
    expect((await t.is('completed', ['report', 'report'])).inDoubt).toEqual([]);
    expect([keys.length, new Set(keys).size]).toEqual([2, 1]);
  });

  test('a step in backoff shows its next attempt, which promote makes now', async () => {
    const t = await play(site, (run) =>
      run.step('charge', ({ attempt }) => attempt === 1 && fail(), { retryMs: () => HOUR_MS }),
    );
    const [step] = (await t.suspended()).steps;
    expect(step).toMatchObject({
      state: 'retrying',
      attempts: 1,
      error: { message: '503' },
      untilWallMs: (step?.wallMs ?? 0) + HOUR_MS,
    });
    expect(await t.client.queue(t.name).promote(t.id)).toBe(true);
    await t.is('completed');
  });
}
