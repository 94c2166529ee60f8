/** A run completes only if it has lost no signal, no failure and no part of a result that it reads. */

import { expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { Client } from '../../../src/client/client.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { Declined } from '../../../src/client/workflows/workflow-run.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { type Handler, play, type Run, type Site, type Trial } from './fixture.ts';

const decline = (): Promise<never> => Promise.reject(new Declined('no funds'));
const send = (run: Run, t: Trial, name: string, data: unknown = name) =>
  run.step(`send-${name}`, () => t.flow.signal(t.id, name, data));

export function testLostRaces(site: Site): void {
  test('an entrant that begins to wait after it has lost leaves the signal', async () => {
    const t = await play(site, async (run, trial) => {
      const slow = async () => {
        await run.waitFor('go', { timeoutMs: Infinity }).then(() => run.step('never', trial.did('never')));
      };
      const pause = run.sleep('pause', 1);
      await run.race([pause.then(() => run.step('first', () => 1)).then(slow), pause]);
      await send(run, trial, 'go');
      await run.sleep('later', 5);
      return run.waitFor('go');
    });
    expect(await t.is('completed', [])).toMatchObject({ result: '"go"' });
  });

  test('a wait that loses to a child is not shown, and wakes the run once it is awaited again', async () => {
    const handler: Handler = async (run, { child }) => {
      const stop = run.waitFor('stop');
      await Promise.race([stop, run.child('c', child, {})]);
      await run.waitFor('go');
      return stop;
    };
    const t = await play(site, handler, { child: () => 1 });
    const { steps } = await t.until((run) => run.steps.at(-1)?.name === 'go');
    expect(steps.map(({ name }) => name)).toEqual(['c', 'go']);
    await t.flow.signal(t.id, 'go', true);
    await t.until((run) => run.state === 'delayed' && run.steps[0]?.name === 'stop');
    await t.flow.signal(t.id, 'stop', 7);
    expect(await t.flow.result(t.id)).toBe(7);
  });

  test('a lost wait keeps its timeout, and leaves a signal that came after it', async () => {
    const t = await play(site, async (run, trial) => {
      const timed = run.waitFor('go', { timeoutMs: 0 });
      await Promise.race([timed, Promise.resolve()]);
      await run.sleep('pause', 5);
      await send(run, trial, 'go');
      return [(await timed) ?? 'timeout', await run.waitFor('go')];
    });
    expect(await t.flow.result(t.id)).toEqual(['timeout', 'go']);
  });

  test('a callback outside the race still gets the signal', async () => {
    const t = await play(site, async (run, trial) => {
      let seen: unknown;
      const stop = run.waitFor('stop');
      void stop.then((data) => (seen = data));
      await Promise.race([stop, run.sleep('timer', 0)]);
      await send(run, trial, 'stop');
      await run.sleep('pause', 5);
      return seen;
    });
    expect(await t.flow.result(t.id)).toBe('stop');
  });

  test.for(['wait', 'restart', 'reuse'])(
    'a signal in a Promise.all that has lost a race: %s',
    async (next) => {
      const t = await play(site, async (run, trial) => {
        await send(run, trial, 'go');
        const go = run.waitFor('go');
        await Promise.race([Promise.all([go, run.waitFor('packed')]), run.sleep('timer', 0)]);
        if (next === 'restart') return run.restart({});
        return next === 'reuse' ? go : run.waitFor('go');
      });
      if (next === 'reuse') expect(await t.flow.result(t.id)).toBe('go');
      else await t.refused(/the signal "go" would be lost/);
    },
  );

  test('a retry from a step after a race lets the wait receive a signal again', async () => {
    let isFixed = false;
    const t = await play(site, async (run, trial) => {
      const stop = run.waitFor('stop');
      await Promise.race([stop, run.sleep('timer', 0)]);
      await run.step('check', () => isFixed || decline());
      return Promise.all([stop, send(run, trial, 'stop')]);
    });
    await t.is('failed');
    isFixed = true;
    await t.flow.retry(t.id, { from: 'check' });
    expect(await t.flow.result(t.id)).toEqual(['stop', true]);
  });

  test('a handler that only depends on a callback of a lost wait is refused', async () => {
    const t = await play(site, async (run) => {
      const { promise, resolve } = Promise.withResolvers();
      await run.race([run.waitFor('go').then(resolve), run.sleep('timer', 0)]);
      await promise;
    });
    await t.refused(/only if you await it again/);
  });

  test.for<[string, (run: Run, pause: Promise<void>) => Promise<unknown>]>([
    ['then', (run) => run.waitFor('go').then(() => 1)],
    ['a function that waits after it has lost', async (run, pause) => [await pause, await run.waitFor('go')]],
    ['a function that uses run.race', async (run) => [await run.race([run.waitFor('go')])]],
    ['then, inside run.race', (run) => run.race([run.waitFor('go').then(() => 1)])],
    [
      'then, inside Promise.all',
      (run) => Promise.all([run.waitFor('go').then(() => 1), run.sleep('nap', 0)]),
    ],
  ])('Promise.race refuses a wait behind %s, and run.race continues the run', async ([, entrant]) => {
    const handlerOf =
      (race: (run: Run, entrants: Promise<unknown>[]) => Promise<unknown>): Handler =>
      async (run, { did }) => {
        const pause = run.sleep('pause', 0);
        await race(run, [entrant(run, pause), pause]);
        await run.step('ship', did('ship'));
      };
    const t = await play(
      site,
      handlerOf((_, entrants) => Promise.race(entrants)),
    );
    await t.refused(/wait for "go".*use run\.race.*race the wait itself/, []);
    await t.deploy(handlerOf((run, entrants) => run.race(entrants)));
    await t.flow.retry(t.id);
    await t.is('completed', ['ship']);
  });

  test('Promise.race accepts code after a sleep, a step, or a wait that is no longer open or awaited', async () => {
    const t = await play(site, async (run, trial) => {
      await send(run, trial, 'go');
      const go = run.waitFor('go');
      await go;
      const polling = async () => [
        await run.race([run.waitFor('stop'), false]),
        await run.step('a', () => 1),
      ];
      return Promise.race([go.then(polling), run.sleep('timer', 60_000).then(() => 'timer')]);
    });
    expect(await t.flow.result(t.id)).toEqual([false, 1]);
  });

  test.for(['correct', 'drop'])('a rejected signal is kept until a retry: %s', async (repair) => {
    captureWarnings();
    const client = new Client({}, site());
    const version = (...methods: string[]) =>
      client.workflow(defineWorkflow(`rejected-${repair}`, { signals: { paid: z.enum(methods) } }));
    const work = (flow: ReturnType<typeof version>) => {
      const worker = flow.work((_, run) => run.waitFor('paid'), { signals: false });
      onTestFinished(() => worker.close());
      return worker;
    };
    const [older, newer] = [version('card'), version('card', 'wallet')];
    const id = await newer.start({});
    for (const method of ['wallet', 'card']) await newer.signal(id, 'paid', method);
    const worker = work(older);
    await expect(older.result(id)).rejects.toThrow(/the signal is kept.*dropSignal/);
    await expect(older.retry(id, { dropSignal: 'other' })).rejects.toThrow('no unread signal "other"');
    await expect(older.retry(id, { dropSignal: 'paid', from: 'none' })).rejects.toThrow('no step "none"');
    await worker.close();
    work(repair === 'drop' ? older : newer);
    await newer.retry(id, repair === 'drop' ? { dropSignal: 'paid' } : {});
    expect(await newer.result(id)).toBe(repair === 'drop' ? 'card' : 'wallet');
  });
}

export function testPolledWaits(site: Site): void {
  const poll = (wait: Promise<unknown>) => Promise.race([wait, Promise.resolve(false)]);

  test.for<[string, (run: Run) => Promise<Promise<unknown>[]> | Promise<unknown>[]]>([
    ['a new wait', (run) => [run.waitFor('stop')]],
    ['a wait behind then', (run) => [run.waitFor('stop').then(() => true)]],
    [
      'a wait that has lost a race',
      async (run) => {
        const stop = run.waitFor('stop');
        await Promise.race([stop, run.sleep('trial', 0)]);
        return [stop];
      },
    ],
  ])('a poll sees the signal of %s', async ([, open]) => {
    const t = await play(site, async (run, trial) => {
      const [stop] = await open(run);
      for (const month of [0, 1, 2]) {
        if (await run.race([stop, false])) return 'stopped';
        await run.step(`bill-${month}`, trial.did(month));
        if (month === 1) await send(run, trial, 'stop');
      }
      return 'never stopped';
    });
    expect(await t.is('completed', [0, 1])).toMatchObject({ result: '"stopped"' });
  });

  test('a wait wins against a finished step, and keeps the handler from throwing', async () => {
    const t = await play(site, async (run, trial) => {
      const stop = run.waitFor('stop');
      const work = send(run, trial, 'stop');
      await work;
      if ((await Promise.race([stop, work])) !== 'stop') throw new Error('not stopped');
    });
    await t.is('completed');
  });

  test('a poll sees the timeout of a wait', async () => {
    const t = await play(site, async (run) => {
      const timed = run.waitFor('stop', { timeoutMs: 0 });
      await run.sleep('pause', 5);
      return (await poll(timed)) ?? 'timeout';
    });
    expect(await t.flow.result(t.id)).toBe('timeout');
  });

  test('a wait that is listed after a finished step leaves its signal', async () => {
    const t = await play(site, async (run, trial) => {
      const stop = run.waitFor('stop');
      const work = send(run, trial, 'stop');
      await work;
      return [await Promise.race([work, stop]), await run.waitFor('stop')];
    });
    expect(await t.flow.result(t.id)).toEqual([true, 'stop']);
  });

  test('new waits may lose to steps that have finished out of order', async () => {
    const t = await play(site, async (run) => {
      const steps = ['a', 'b'].map((name) => run.step(name, () => name));
      for (const each of [run.sleep('slow', 5), ...steps]) await Promise.race([run.waitFor('stop'), each]);
    });
    await t.is('completed');
  });

  test.for(['loop', 'restart'])('a %s that polls only new waits is refused', async (kind) => {
    const t = await play(site, async (run, { did }, { isRestarted }) => {
      for (const month of [0, 1]) {
        await run.sleep('month', 0);
        if (isRestarted || (await poll(run.waitFor('stop')))) return 'stopped';
        await run.step(`bill-${month}`, did(month));
        if (kind === 'restart') return run.restart({ isRestarted: true });
      }
      return 'never stopped';
    });
    await t.refused(/run\.waitFor\("stop", \{ timeoutMs: 0 \}\)/);
  });
}

export function testSignalsInAll(site: Site): void {
  const fail = (run: Run) => run.sleep('pause', 5).then(() => run.step('charge', decline));

  test.for<[string, (run: Run, sent: Promise<unknown>) => Promise<unknown>]>([
    ['then', (run) => run.waitFor('go').then((data) => ({ data }))],
    ['finally', (run) => run.waitFor('go').finally(() => undefined)],
    ['an async function', async (run) => ({ data: await run.waitFor('go') })],
    ['a function that then sleeps', async (run) => [await run.waitFor('go'), await run.sleep('nap', 0)]],
    [
      'a function that outlasts another step',
      async (run) => [await run.waitFor('go'), await run.sleep('nap', 20)],
    ],
    ['a function that begins with a step', async (run, sent) => [await sent, await run.waitFor('go')]],
  ])('a signal that reaches a failed or losing Promise.all through %s is not lost', async ([, entrant]) => {
    for (const isRaced of [false, true]) {
      const t = await play(site, async (run, trial) => {
        const sent = send(run, trial, 'go');
        await sent;
        const [got, failed] = [entrant(run, sent), fail(run)];
        const end = isRaced
          ? run.race([Promise.all([got, run.waitFor('packed')]), failed])
          : Promise.all([got, failed]);
        await end.catch(() => undefined);
        return run.waitFor('go');
      });
      await t.refused(/the signal "go" would be lost/);
    }
  });

  test.for(['race', 'all'])('a signal that makes %s fail is consumed', async (name) => {
    const t = await play(site, async (run, trial) => {
      await send(run, trial, 'stop');
      const entrants = [run.waitFor('stop').then(decline), run.waitFor('go')];
      await (name === 'race' ? run.race(entrants) : Promise.all(entrants)).catch(() => undefined);
      return (await run.waitFor('stop', { timeoutMs: 0 })) ?? 'consumed';
    });
    expect(await t.flow.result(t.id)).toBe('consumed');
  });

  test('an entrant that awaits a step after its signal has consumed the signal', async () => {
    const t = await play(site, async (run, trial) => {
      await send(run, trial, 'go');
      const use = run.waitFor('go').then((data) => run.step('use', trial.did(data)));
      await Promise.all([use, fail(run)]).catch(() => undefined);
      return (await run.waitFor('go', { timeoutMs: 0 })) ?? 'consumed';
    });
    expect(await t.is('completed', ['go'])).toMatchObject({ result: '"consumed"' });
  });
}

export function testLostFailures(site: Site): void {
  test('failures that nothing awaits dead-letter the run, and a retry repeats only their steps', async () => {
    let isDown = true;
    const t = await play(site, (run, { did }) => {
      const charge = (item: string) => () => (isDown && item !== 'b' ? decline() : did(item)());
      // oxlint-disable-next-line typescript/no-misused-promises -- the mistake under test
      ['a', 'b', 'c'].forEach(async (item) => await run.step(item, charge(item)));
    });
    await t.refused(/nothing awaits or catches this failure \(and 1 more\): StepError: a: no funds/, ['b']);
    isDown = false;
    await t.flow.retry(t.id);
    await t.is('completed', ['b', 'a', 'c']);
  });

  test.for<[string, Handler]>([
    ['a child', (run, { child }) => void run.child('c', child, {})],
    [
      'a wrapped error',
      (run) => void run.step('a', decline).catch(() => Promise.reject(new Error('wrapped'))),
    ],
    [
      'a function that first awaits a value',
      (run) => void (async () => [await (0 as any), await run.step('a', decline)])(),
    ],
    [
      "a function that is called after a read of a promise's constructor",
      (run) => [run.sleep('pause', 0).constructor, (async () => [await run.step('a', decline)])()].length,
    ],
    [
      "a step that is called after a read of a promise's constructor",
      (run) => [run.sleep('pause', 0).constructor, run.step('a', decline)].length,
    ],
  ])('an unhandled failure of %s dead-letters the run', async ([, handler]) => {
    const t = await play(site, handler, { child: decline });
    await t.refused(/nothing awaits or catches/);
  });

  test('for await, a race and a caught Promise.all handle the failures of their steps', async () => {
    const t = await play(site, async (run) => {
      await Promise.all([run.step('a', decline), run.step('b', decline)]).catch(() => undefined);
      await Promise.race([run.step('c', decline), Promise.resolve()]);
      try {
        // oxlint-disable-next-line typescript/await-thenable -- it awaits each item of a list
        for await (const each of [run.step('d', decline)]) return each;
      } catch {}
      return 'handled';
    });
    expect(await t.flow.result(t.id)).toBe('handled');
  });
}

class Account {
  readonly id = 1;
  readonly #cents = 5;
  get cents(): number {
    return this.#cents;
  }
}

class Decimal {
  readonly #value = 15;
  valueOf(): number {
    return this.#value;
  }
  toJSON(): string {
    return String(this.#value);
  }
}

export function testUnstoredResults(site: Site): void {
  test.for<[string, () => unknown, (result: any) => unknown]>([
    ['error.message', () => ({ error: new Error('no') }), ({ error }) => error.message],
    ['1.cents', () => [0, new Account()], (list) => list[1].cents],
    ['1.cents', () => new Map([['ann', new Account()]]), (map) => map.get('ann').cents],
    ['price.Symbol.toPrimitive', () => ({ price: new Decimal() }), ({ price }) => price + 5],
    ['valueOf', () => new Decimal(), (price) => price.valueOf()],
    ['0.valueOf', () => new Set([new Decimal()]), (prices) => structuredClone(prices)],
    ['toString', () => Buffer.from('text'), (bytes) => bytes.toString()],
    ['count', () => Object.assign([], { count: 3 }), (rows) => rows.count],
    ['next', () => ({ next: () => 1 }), (page) => page.next?.()],
    ['0.then', () => [1, 2].map(async (item) => item), (list) => Promise.all(list)],
    ['ok.then', () => ({ ok: Promise.resolve(false) }), async ({ ok }) => await ok],
    ['Symbol.iterator', () => new Headers({ a: 'b' }), (headers) => Array.from(headers)],
    ['Symbol.iterator', () => new ArrayBuffer(1), (buffer) => new Uint8Array(buffer)],
  ])(
    'a read of %s dead-letters the run, even if the handler catches the error (%#)',
    async ([path, make, read]) => {
      const t = await play(site, async (run, { did }) => {
        const result = await run.step('load', () => did('load', make())());
        await run.sleep('pause', 1);
        await Promise.try(read, result).catch(() => undefined);
        await run.step('ship', did('ship'));
      });
      await t.refused(new RegExp(`reads "${path}" of the result of the step "load"`), ['load']);
    },
  );

  test('the stored parts of a result can be read, changed and passed on', async () => {
    const t = await play(site, async (run) => {
      const [none, account]: any[] = await run.step('load', () => [undefined, new Account()]);
      const again = await run.step('pass', () => account);
      account.cents = 9;
      return [none === undefined, again.id, again.missing ?? 'missing', { ...account }];
    });
    expect(await t.flow.result(t.id)).toEqual([true, 1, 'missing', { id: 1, cents: 9 }]);
  });

  test('an instance that is stored as a primitive can be serialized and passed on', async () => {
    const handler: Handler = async (run, { child }) => {
      const result = await run.step('load', () => ({ price: new Decimal() }));
      const again = await run.step('pass', () => result.price);
      return [JSON.stringify(result), again, await run.child('c', child, result)];
    };
    const t = await play(site, handler, { child: (_run, _trial, input) => input });
    expect(await t.flow.result(t.id)).toEqual(['{"price":"15"}', '15', { price: '15' }]);
  });

  test('keys that are stored as the same text become one, and the others keep their types', async () => {
    const t = await play(site, async (run) => {
      const urls = () => ['a', 'a', 'b'].map((host) => new URL(`http://${host}`));
      const set = await run.step('load', () => new Set([...urls(), 'text']));
      return Array.from(set, (each) => (each instanceof URL ? each.host : each));
    });
    expect(await t.flow.result(t.id)).toEqual(['a', 'b', 'text']);
  });

  test("an undo gets a step's URL, and a parent gets a child's as text", async () => {
    const handler: Handler = async (run, { child, calls }) => {
      await run.step('load', () => new URL('http://a.test'), { undo: (url) => calls.push(url.host) });
      const url = await run.child('c', child, {});
      await run.step('note', () => calls.push(url));
      throw run.giveUp('no');
    };
    const t = await play(site, handler, { child: () => new URL('http://b.test') });
    await t.is('gave-up', ['http://b.test/', 'a.test']);
  });

  test('a later action cannot read it, and a retry without the read repeats no finished step', async () => {
    const handlerOf =
      (field: string): Handler =>
      async (run, { did, calls }) => {
        const account: any = await run.step('load', did('load', new Account()));
        await run.step('pay', () => calls.push(account[field]));
      };
    const t = await play(site, handlerOf('cents'));
    await t.refused(/reads "cents"/, ['load']);
    await t.deploy(handlerOf('id'));
    await t.flow.retry(t.id);
    await t.is('completed', ['load', 1]);
  });

  test('a retry from the corrected step gives the handler its data', async () => {
    let load = (): unknown => new Account();
    const t = await play(site, async (run) => Object(await run.step('load', () => load())).cents);
    await t.refused(/retry the run with `from`/);
    load = () => ({ cents: 5 });
    await t.flow.retry(t.id, { from: 'load', force: true });
    expect(await t.flow.result(t.id)).toBe(5);
  });

  test('an undo cannot read it', async () => {
    const t = await play(site, async (run, { calls }) => {
      await run.step('load', () => new Account(), { undo: (account: any) => calls.push(account.cents) });
      throw run.giveUp('no');
    });
    await t.refused(/reads "cents"/, []);
  });

  test("a parent cannot read it in a child's result", async () => {
    const t = await play(site, async (run, { child }) => (await run.child('c', child, {})).cents, {
      child: (run) => run.step('load', () => new Account()),
    });
    await t.refused(/reads "cents" of the result of the child "c"/);
  });
}
