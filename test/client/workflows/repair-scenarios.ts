/** Children that are retried, and parallel steps that are repeated after conflicts. */

import { once } from 'node:events';
import { expect, test } from 'vitest';
import { Declined, type StepContext } from '../../../src/client/workflows/workflow-run.ts';
import { until } from '../../support/until.ts';
import { fail } from './fault-scenarios.ts';
import { gate, type Handler, play, type Site, type Trial } from './fixture.ts';

/** Starts a line of descendants. The last one charges, and fails unless `calls` has `repaired`. */
const child: Handler = async (run, t, { depth = 0 }) => {
  if (depth > 0)
    return run.child('c', t.child, { depth: depth - 1 }).catch(() => fail(new Error('no child')));
  await run.step('charge', t.did('charge'));
  return run.step('label', () => t.calls.includes('repaired') || fail(new Declined('no')));
};

const catching: Handler = async (run, trial) => {
  const seen = await run.child('c', trial.child, {}).catch(({ cause, inDoubt }) => [cause.name, inDoubt]);
  await run.waitFor('go');
  return seen;
};

/** Corrects the cause, and returns the ids of the dead descendants, the deepest first. */
async function repair(t: Trial): Promise<readonly number[]> {
  t.calls.push('repaired');
  const ids: number[] = [];
  for await (const { id } of t.client.workflow(t.child).list({ state: 'failed' })) ids.unshift(id);
  return ids;
}

export function testChildRepairs(site: Site): void {
  test('the retry of a descendant resumes all ancestors that have failed by it', async () => {
    const t = await play(site, child, { child, input: { depth: 3 } });
    await t.is('failed');
    const [last = 0] = await repair(t);
    expect(await t.client.workflow(t.child).retry(last)).toBe(true);
    expect((await t.is('completed', ['charge', 'repaired'])).inDoubt).toEqual([]);
  });

  test('a retry of all dead letters repairs a line of descendants', async () => {
    const t = await play(site, child, { child, input: { depth: 3 } });
    await t.is('failed');
    await repair(t);
    expect(await t.client.queue(t.child.name).returnFailed()).toBe(3);
    await t.is('completed', ['charge', 'repaired']);
  });

  test('a parent that has failed by something else stays a dead letter', async () => {
    const t = await play(
      site,
      (run, trial) =>
        Promise.all([run.child('c', trial.child, {}), run.step('own', () => fail(new Declined('no')))]),
      {
        child: (run, trial) => run.waitFor('go').then(() => child(run, trial, {})),
      },
    );
    const children = t.client.workflow(t.child);
    const before = await t.is('failed');
    const id = before.steps[0]?.child?.id ?? 0;
    await children.signal(id, 'go', true);
    await expect(children.result(id)).rejects.toThrow('dead-letter');
    await repair(t);
    await children.retry(id);
    await children.result(id);
    expect(await t.is('failed')).toMatchObject({
      failure: before.failure,
      steps: [{ state: 'done' }, { state: 'failed' }],
    });
  });

  test('a failure that the parent has seen needs force, and stays the same in its replays', async () => {
    const t = await play(site, catching, { child });
    await t.until(({ steps }) => steps.length === 2);
    const children = t.client.workflow(t.child);
    const [id = 0] = await repair(t);
    await expect(children.retry(id)).rejects.toThrow(/`force`/);
    await children.retry(id, { force: true });
    expect(await children.result(id)).toBe(true);
    await t.deploy();
    await t.flow.signal(t.id, 'go', true);
    expect(await t.is('completed')).toMatchObject({ result: '["failed",true]', inDoubt: ['c'] });
  });

  test('a failure that the parent has seen stays the same in its replays if the child is cancelled', async () => {
    const t = await play(site, catching, {
      child: (run) => run.step('label', () => fail(new Declined('no'))),
    });
    await t.until(({ steps }) => steps.length === 2);
    const [id = 0] = await repair(t);
    await t.client.workflow(t.child).cancel(id);
    await expect(t.client.workflow(t.child).result(id)).rejects.toThrow('was cancelled');
    await t.deploy();
    await t.flow.signal(t.id, 'go', true);
    expect(await t.is('completed')).toMatchObject({ result: '["failed",true]', inDoubt: [] });
  });

  test('a child whose undo has failed needs no force, although its parent has ended', async () => {
    const t = await play(site, (run, trial) => run.child('c', trial.child, {}).catch(() => {}), {
      child: async (run, { calls }) => {
        await run.step('charge', () => {}, { attempts: 1, undo: () => calls.includes('repaired') || fail() });
        throw run.giveUp('no stock');
      },
    });
    await t.is('completed');
    const [id = 0] = await repair(t);
    await t.client.workflow(t.child).retry(id);
    await expect(t.client.workflow(t.child).result(id)).rejects.toThrow('gave up: no stock');
  });
}

/** Returns a handler whose steps all read one counter before any of them writes it. */
function counting(steps: number, onRepeat: (step: StepContext) => unknown): Handler {
  const allRead = gate();
  return (run, { name, calls }) => {
    const add = async (step: StepContext) => {
      const before = Number((await step.tx.get(name))?.text() ?? 0);
      if (calls.push(before) === steps) allRead.open();
      await (before === 0 ? allRead.opened : onRepeat(step));
      step.tx.put(name, String(before + 1));
    };
    return Promise.all(Array.from({ length: steps }, (_, at) => run.step(`add-${at}`, add)));
  };
}

export function testConflicts(site: Site): void {
  test('parallel steps that conflict take a linear number of attempts', async () => {
    const t = await play(
      site,
      counting(24, () => {}),
    );
    await t.is('completed');
    expect((await t.client.kv.get(t.name))?.text()).toBe('24');
    expect(t.calls.length).toBeLessThan(3 * 24);
  });

  test('repeated steps that wait for each other finish', async () => {
    const met = gate();
    let arrived = 0;
    const t = await play(
      site,
      counting(3, () => (++arrived === 2 ? met.open() : met.opened)),
    );
    await t.is('completed');
    expect((await t.client.kv.get(t.name))?.text()).toBe('3');
  });

  test('a cancellation ends the attempts that wait for their turn', async () => {
    const t = await play(
      site,
      counting(24, ({ signal }) => (signal.throwIfAborted(), once(signal, 'abort'))),
    );
    await until('a step is repeated', () => t.calls.length > 24);
    await t.flow.cancel(t.id);
    await t.is('cancelled');
    expect(t.calls.length).toBeLessThan(24 + 23);
  });
}
