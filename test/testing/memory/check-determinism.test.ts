import { expect, test } from 'vitest';
import { command, defineMachine } from '../../../src/core/machine/framework/define-machine.ts';
import type { AnyMachine } from '../../../src/core/machine/framework/machine.ts';
import type { Records } from '../../../src/core/records/records.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { until } from '../../support/until.ts';

type Use = (records: Records, id: number) => unknown;

/** Returns a state machine whose IDs come from a variable. */
function ordersWith(use: Use, version: { readonly version?: number } = { version: 1 }): AnyMachine {
  let lastId = 0;
  const add = command({ fields: {}, apply: (records) => ({ result: use(records, ++lastId) ?? null }) });
  return defineMachine({ name: 'orders', ...version, commands: { add }, queries: {} });
}

test.each<readonly [string, Use]>([
  ['the result', (_, id) => id],
  ['a key', (records, id) => records.put(`order/${id}`, true)],
  ['a value', (records, id) => records.put('last', { id })],
  [
    'a condition',
    (records, id) => {
      if (id === 1) records.put('first', true);
    },
  ],
])('a counter in a variable fails the command if it affects %s', async (_, use) => {
  await using store = memoryStore({ machines: [ordersWith(use)] });
  await expect(store.machine('orders').command({ kind: 'add' })).rejects.toMatchObject({
    code: 'MACHINE_FAILED',
    message: expect.stringContaining('the command add did something else when it was repeated'),
  });
});

test('a state machine without a version gets a warning', async () => {
  const warnings = captureWarnings();
  await using store = memoryStore({ machines: [ordersWith((_, id) => id, {})] });
  expect((await store.machine('orders').command({ kind: 'add' })).result).toBe(1);
  await until('the warning', () => warnings.length > 0);
  expect(String(warnings[0])).toContain('outside variables');
});

const append: Use = (records) => {
  const list = records.get<number[]>('list') ?? [];
  list.push(list.length);
  records.put('list', list);
  for (const [key] of records.range('old', 'ole')) records.delete(key);
  records.put(`old${list.length}`, true);
  return list;
};

test('a command that changes what it has read passes, and takes effect once', async () => {
  await using store = memoryStore({ machines: [ordersWith(append)] });
  await store.machine('orders').command({ kind: 'add' });
  expect((await store.machine('orders').command({ kind: 'add' })).result).toEqual([0, 1]);
});

test('without the check, each command is called once', async () => {
  await using store = memoryStore({ machines: [ordersWith((_, id) => id)], checkDeterminism: false });
  await store.machine('orders').command({ kind: 'add' });
  expect((await store.machine('orders').command({ kind: 'add' })).result).toBe(2);
});
