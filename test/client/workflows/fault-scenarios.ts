/** Ordinary handlers that paid twice, hung or lost an undo as steps in jobs. */

import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { RetryAfter } from '../../../src/client/queue/retry-after.ts';
import { Declined, type StepError } from '../../../src/client/workflows/workflow-run.ts';
import { RUN_CALLS_MAX } from '../../../src/core/machine/features/queue/queue-limits.ts';
import { until } from '../../support/until.ts';
import { gate, type Handler, play, type Run, type Site, type Trial } from './fixture.ts';

const HOUR_MS = 3_600_000;

export function fail(error: unknown = new Error('503')): never {
  throw error;
}

export function testFailures(site: Site): void {
  test('an HTTP error has the same shape in every replay', async () => {
    const error = Object.assign(new Error('402'), {
      code: 'ERR_BAD_REQUEST',
      response: new Response('', { status: 402 }),
    });
    const seen: unknown[] = [];
    const t = await play(site, async (run, { did }) => {
      await run
        .step('card', () => fail(error), { attempts: 1 })
        .catch((caught: StepError) => {
          seen.push(Object.fromEntries(Object.entries(caught)));
          return run.step('wallet', did('wallet'));
        });
      await run.waitFor('packed');
      await run.step('ship', did('ship'));
    });
    await t.suspended();
    await t.deploy();
    await t.flow.signal(t.id, 'packed', true);
    await t.is('completed', ['wallet', 'ship']);
    const cause = { name: 'Error', message: '402', code: 'ERR_BAD_REQUEST', status: 402 };
    expect(seen.length).toBeGreaterThan(1);
    for (const each of seen) expect(each).toEqual({ name: 'StepError', step: 'card', inDoubt: true, cause });
  });

  test('a retry does not ship an order that was refunded', async () => {
    const t = await play(site, async (run, { did }) => {
      await run.step('charge', did('charge'));
      try {
        await run.step('ship', () => fail(), { attempts: 3 });
      } catch (error) {
        await run.step('refund', did('refund'));
        throw error;
      }
    });
    await t.is('failed', ['charge', 'refund']);
    await t.flow.retry(t.id);
    await t.refused(/later calls depend on its failure/, ['charge', 'refund']);
    await expect(t.flow.retry(t.id, { from: 'ship' })).rejects.toThrow(/"refund" would run again .* `force`/);
  });

  test('a caught step with one attempt never runs again', async () => {
    let outages = 4;
    const t = await play(site, (run, { calls }) =>
      Promise.all([
        run
          .step('transfer', () => fail(calls.push('transfer')), { attempts: 1 })
          .catch(() => 'check by hand'),
        run.step('statement', () => outages-- > 0 && fail(), { attempts: 3 }),
      ]),
    );
    await t.is('failed');
    await t.flow.retry(t.id);
    expect((await t.is('completed', ['transfer'])).inDoubt).toEqual(['transfer']);
  });

  test.for([true, false])(
    'a retry repeats only the failed item of a batch; with causes: %s',
    async (hasCause) => {
      let tries = 0;
      const t = await play(site, async (run, { did }) => {
        const items = ['a', 'b'].map(async (item) => {
          await run.step(`pay-${item}`, () => item === 'a' && ++tries === 1 && fail(), { attempts: 1 });
          await run.step(`mail-${item}`, did(item));
        });
        const errors = (await Promise.allSettled(items)).flatMap((each) =>
          'reason' in each ? [each.reason] : [],
        );
        if (errors.length > 0) throw hasCause ? new AggregateError(errors) : new Error('1 item failed');
      });
      await t.is('failed', ['b']);
      await t.flow.retry(t.id, hasCause ? {} : { steps: ['pay-a'] });
      await t.is('completed', ['b', 'a']);
    },
  );

  test('a refused write fails its step at once, and in doubt', async () => {
    const t = await play(site, async (run, { calls, did, name }) => {
      const invoices = defineCollection(name, { key: 'id', schema: z.object({ id: z.number() }) });
      await run.step('first', ({ tx }) => void tx.collection(invoices).insert({ id: 1 }));
      await run.step(
        'charge',
        ({ tx }) => void (calls.push('charge'), tx.collection(invoices).insert({ id: 1 })),
      );
      await run.step('ship', did('ship'));
    });
    await t.refused(/^StepError: charge: .* \(in doubt\)$/, ['charge']);
    await t.flow.cancel(t.id);
    expect(await t.is('cancelled')).toMatchObject({ inDoubt: ['charge'], notUndone: ['first'] });
  });

  test('RetryAfter uses no attempt', async () => {
    let tries = 0;
    const charge = () => ++tries < 9 && fail(new RetryAfter(1));
    const t = await play(site, (run) =>
      run.step('charge', charge, { attempts: 5 }).catch(() => run.giveUp('no')),
    );
    await t.is('completed');
  });

  test('a failure that is awaited later kills no process', async () => {
    let tries = 0;
    const landed = gate();
    const t = await play(site, async (run) => {
      const book = async (name: string, action: () => unknown) => ({
        booked: await run.step(name, action, { attempts: 1 }),
      });
      const flight = book('flight', () => landed.opened);
      const hotel = book('hotel', () => ++tries === 1 && fail());
      return [await flight, await hotel];
    });
    await t.until(({ steps }) => steps[1]?.state === 'failed');
    landed.open();
    await t.is('failed');
    await t.flow.retry(t.id);
    await t.is('completed');
  });

  test('a charge that times out is in doubt, and an earlier step can void it by its key', async () => {
    const t = await play(site, async (run, { did }) => {
      await run.step('intent', (step) => step.idempotencyKey, { undo: did('void by key') });
      const options = { timeoutMs: 5, attempts: 1, undo: did('refund') };
      await run
        .step('charge', () => gate().opened, options)
        .catch((error: StepError) => {
          throw run.giveUp(`${error.inDoubt} ${error.cause.code}`);
        });
    });
    expect((await t.is('gave-up', ['void by key'])).inDoubt).toEqual(['charge']);
    await expect(t.flow.result(t.id)).rejects.toThrow('gave up: true TIMEOUT');
  });

  test('a declined step is not in doubt, and has no further attempt', async () => {
    const t = await play(site, (run, { calls }) =>
      run
        .step('card', () => fail(new Declined(`${calls.push('card')}`)))
        .catch((error: StepError) => error.inDoubt),
    );
    expect(await t.is('completed', ['card'])).toMatchObject({ inDoubt: [], result: 'false' });
  });

  test('a crash uses an attempt, so one attempt means at most once', async () => {
    const t = await play(site, (run, { calls }) =>
      run
        .step('transfer', () => (calls.push('transfer'), gate().opened), { attempts: 1 })
        .catch(({ cause }) => cause.code),
    );
    await until('the transfer has begun', () => t.calls.length > 0);
    await t.deploy();
    expect(await t.is('completed', ['transfer'])).toMatchObject({
      inDoubt: ['transfer'],
      result: '"WORKER_LOST"',
    });
  });
}

export function testUndos(site: Site): void {
  const charged =
    (amountOf: (run: Run) => unknown): Handler =>
    async (run, { calls }) => {
      const cents = await amountOf(run);
      await run.step('charge', () => 'charged', { undo: () => calls.push(cents) });
      await run.waitFor('packed');
    };

  test('a step in a catch block is undone', async () => {
    const t = await play(site, async (run, { did }) => {
      await run
        .step('charge', () => fail(), { attempts: 1 })
        .catch(async (error) => {
          await run.step('hold', did('hold'), { undo: did('release') });
          throw error;
        });
    });
    await t.is('failed');
    await t.flow.cancel(t.id);
    await t.is('cancelled', ['hold', 'release']);
  });

  test('no undo gets an invented value after a deployment', async () => {
    const t = await play(
      site,
      charged(() => 995),
    );
    await t.suspended();
    await t.deploy(charged((run) => run.step('price', () => 995)));
    await t.flow.cancel(t.id);
    await t.refused(/could not undo "charge"/, []);
    await t.deploy(
      charged((run) => (run.version >= 2 ? run.step('price', () => 995) : 995)),
      2,
    );
    await t.flow.retry(t.id);
    await t.is('cancelled', [995]);
  });

  test('an undo that a later deployment adds runs', async () => {
    const handler =
      (hasUndo: boolean): Handler =>
      async (run, { did }) => {
        await run.step('reserve', did('reserve'), { undo: did('release') });
        await run.step('charge', did('charge'), hasUndo ? { undo: did('refund') } : {});
        await run.waitFor('packed');
      };
    const t = await play(site, handler(false));
    await t.suspended();
    await t.deploy(handler(true));
    await t.flow.cancel(t.id);
    await t.is('cancelled', ['reserve', 'charge', 'refund', 'release']);
  });

  test('an undo has attempts of its own, and a retry gives it more', async () => {
    let outages = 5;
    const t = await play(site, async (run, { did }) => {
      await run.step('charge', did('charge'), {
        attempts: 3,
        undo: () => (outages-- > 0 ? fail() : did('refund')()),
      });
      throw run.giveUp('out of stock');
    });
    expect((await t.is('failed', ['charge'])).notUndone).toEqual(['charge']);
    await t.flow.retry(t.id);
    expect((await t.is('gave-up', ['charge', 'refund'])).notUndone).toEqual([]);
  });

  test('no catch in a loop blocks a cancellation', async () => {
    const t = await play(site, async (run, { did }) => {
      await run.step('deposit', () => {}, { undo: did('refund') });
      for (let round = 1; ; round++)
        await run
          .step(`poll-${round}`, () => false)
          .then(() => run.sleep('pause', HOUR_MS))
          .catch(() => {});
    });
    await t.suspended();
    await t.flow.cancel(t.id);
    await t.is('cancelled', ['refund']);
  });

  test('no catch in a loop outlasts the deadline', async () => {
    const download = () => pause(5).then(() => fail(new Declined('not ready')));
    const loop: Handler = async (run) => {
      for (let round = 1; ; round++) await run.step(`download-${round}`, download).catch(() => {});
    };
    const t = await play(site, loop, { deadlineMs: 100 });
    await t.is('cancelled');
    await expect(t.flow.result(t.id)).rejects.toThrow(/its deadline has passed/);
  });

  test.for([0, 1, 2, 3, 4, 5])(
    'a pivot step runs exactly if a cancellation at commit boundary %i fails',
    async (boundary) => {
      let [left, isCancelled, t] = [boundary, false, undefined as Trial | undefined];
      const onBoundary = async () => {
        const { flow, id } = await until('the run has started', () => t);
        if (left-- === 0) isCancelled = await flow.cancel(id);
      };
      const transfer: Handler = async (run, { did }) => {
        await run.step('debit', did('debit'), { undo: did('credit back') });
        await run.step('transfer', did('transfer'), { pivot: true });
      };
      t = await play(site, transfer, { onBoundary });
      await t.until(({ endedWallMs }) => endedWallMs !== undefined);
      const undone = t.calls.includes('debit') ? ['debit', 'credit back'] : [];
      await (isCancelled ? t.is('cancelled', undone) : t.is('completed', ['debit', 'transfer']));
      expect(isCancelled).toBe(boundary < 3);
    },
  );

  test('a cancellation aborts an action, and undoes one that returns all the same', async () => {
    const charging = gate();
    const t = await play(site, (run, { did }) =>
      Promise.all([
        run.step('upload', ({ signal }) => pause(HOUR_MS, undefined, { signal }).finally(charging.open), {
          undo: did('delete'),
        }),
        run.step('charge', () => charging.opened, { undo: did('refund') }),
      ]),
    );
    await t.until(({ steps }) => steps.length === 2);
    await t.flow.cancel(t.id);
    expect((await t.is('cancelled', ['refund'])).inDoubt).toEqual(['upload']);
  });

  test('an undo may use a variable that the result of its own step sets', async () => {
    const t = await play(site, async (run, { calls }) => {
      const payment: string = await run.step(
        'charge',
        ({ signal }) => pause(HOUR_MS, 'p0', { signal }).catch(() => 'p1'),
        {
          undo: () => calls.push(payment),
        },
      );
      await run.waitFor('packed');
    });
    await t.until(({ steps }) => steps.length === 1);
    await t.flow.cancel(t.id);
    await t.is('cancelled', ['p1']);
  });

  test('giving up is final, also in a catch or with a finally', async () => {
    const t = await play(site, async (run, { did }) => {
      await run.step('lock', did('lock'), { undo: did('unlock') });
      for (let round = 0; ; round++)
        try {
          throw run.giveUp('no');
        } catch {
          await run.step(`unlock-${round}`, did('unlock'));
        }
    });
    await t.is('gave-up', ['lock', 'unlock']);
  });
}

export function testRefusals(site: Site): void {
  test('a step in an action is refused, and its outer step is in doubt', async () => {
    const t = await play(site, (run, { calls, did }) =>
      run.step('checkout', () => (calls.push('charge'), run.step('seat', did('book'))), {
        undo: did('refund'),
      }),
    );
    await t.refused(/"seat": .* in an action/);
    await t.flow.cancel(t.id);
    expect((await t.is('cancelled', ['charge'])).inDoubt).toEqual(['checkout']);
  });

  test('a step in an undo is refused, and a deployment repairs the run', async () => {
    const handler =
      (isNested: boolean): Handler =>
      async (run, { did }) => {
        await run.step('charge', did('charge'), {
          undo: isNested ? () => run.step('refund', did('refund')) : did('refund'),
        });
        throw run.giveUp('out of stock');
      };
    const t = await play(site, handler(true));
    await t.refused(/in an undo/);
    await t.deploy(handler(false));
    await t.flow.retry(t.id);
    await t.is('gave-up', ['charge', 'refund']);
  });

  const mistakes: readonly [string, RegExp, Handler][] = [
    [
      'a foreign await',
      /move that into a step/,
      async (run, { did }) => (
        await import('node:fs/promises').then((fs) => fs.stat('.')),
        run.step('a', did('a'))
      ),
    ],
    [
      'a name that is used twice',
      /used twice/,
      (run, { did }) => Promise.all([1, 2].map((n) => run.step('charge', did(n)))),
    ],
    ['a name with a line break', /one line/, (run, { did }) => run.step('a\nb', did('a'))],
    [
      'an unknown option',
      /noReturn/,
      (run, { did }) => run.step('a', did('a'), { noReturn: true } as object),
    ],
    ['an undeclared signal', /"paked" in the `signals`/, (run) => run.waitFor('paked')],
    ['an invalid date', /valid date/, (run) => run.sleepUntil('a', new Date('never'))],
    [
      'two open waits for one signal',
      /an earlier wait for "go"/,
      (run) => Promise.race([run.waitFor('go'), run.waitFor('go')]),
    ],
    [
      'too many calls',
      /at most 20000 calls/,
      (run, { did }) =>
        Promise.all(Array.from({ length: RUN_CALLS_MAX + 1 }, (_, at) => run.step(`pay-${at}`, did(at)))),
    ],
  ];
  test.for(mistakes)(
    '%s dead-letters the run before anything starts, unseen by a catch',
    async ([, pattern, handler]) => {
      const t = await play(site, (...given) =>
        Promise.resolve(handler(...given)).catch(given[1].did('caught')),
      );
      await t.refused(pattern, []);
    },
  );

  const steps =
    (namesOf: (run: Run) => string): Handler =>
    async (run, { did }) => {
      for (const name of namesOf(run)) await (name === '|' ? run.waitFor('go') : run.step(name, did(name)));
    };
  test.for(['xab|c', 'a|c', 'aB|c', 'ba|c'])(
    'the deployment of %s stops a run before any effect, until it is guarded',
    async (changed) => {
      const t = await play(
        site,
        steps(() => 'ab|c'),
      );
      await t.suspended();
      const check = (handler: Handler) => t.flow.check((input, run) => handler(run, t, input));
      const guarded = steps((run) => (run.version >= 2 ? changed : 'ab|c'));
      expect(await check(steps(() => changed))).toEqual({
        checked: 1,
        warnings: [],
        stopped: [{ id: t.id, reason: expect.stringMatching(/run\.version/) }],
      });
      expect(await check(guarded)).toEqual({ checked: 1, stopped: [], warnings: [] });
      await t.deploy(
        steps(() => changed),
        2,
      );
      await t.flow.signal(t.id, 'go', true);
      await t.refused(/run\.version/, ['a', 'b']);
      await t.deploy(guarded, 2);
      await t.flow.retry(t.id);
      await t.is('completed', ['a', 'b', 'c']);
    },
  );

  test.for(['ab|xc', 'ab|'])(
    'the deployment of %s, which changes nothing behind a run, continues it',
    async (changed) => {
      const t = await play(
        site,
        steps(() => 'ab|c'),
      );
      await t.suspended();
      await t.deploy(
        steps(() => changed),
        2,
      );
      await t.flow.signal(t.id, 'go', true);
      await t.is('completed', changed.replace('|', '').split(''));
    },
  );

  test('an old worker leaves a run alone that a newer version has advanced', async () => {
    const t = await play(
      site,
      steps(() => '|o|'),
    );
    await t.suspended();
    await t.deploy(
      steps(() => '|n|'),
      2,
    );
    await t.flow.signal(t.id, 'go', true);
    await t.until((run) => run.state === 'delayed' && run.steps.length === 3);
    await t.deploy(
      steps(() => '|o|'),
      1,
    );
    await t.flow.signal(t.id, 'go', true);
    expect((await t.suspended()).unreadSignals).toEqual(['go']);
    await t.deploy(
      steps(() => '|n|'),
      2,
    );
    await t.is('completed', ['n']);
  });
}
