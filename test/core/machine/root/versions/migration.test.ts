import { expect, test } from 'vitest';
import { command, defineMachine, query } from '../../../../../src/core/machine/framework/define-machine.ts';
import { field } from '../../../../../src/core/machine/framework/field.ts';
import type { AnyMachine } from '../../../../../src/core/machine/framework/machine.ts';
import { firstUnknown, shapeOf } from '../../../../../src/core/machine/framework/request-shape.ts';
import { MACHINES } from '../../../../../src/core/machine/root/versions/machines-requests.ts';
import { readActive } from '../../../../../src/core/machine/root/versions/version-records.ts';
import { createKv } from '../../../../../src/core/machine/store/kv/kv.ts';
import { walletV0, walletV1, walletV2 } from '../../../../testing/simulation/faults/wallet-upgrade.ts';
import { all, Store } from '../../store.ts';

function activate(store: Store, version: number, migrations: readonly number[] = [], name = 'wallet'): void {
  store.tick({ enable: [name], activate: [{ name, version, migrations, known: [] }] });
}

/** Returns a store at version 0 whose wallets `a` to `e` hold 1 to 5 euros. */
function filled(machine: AnyMachine): Store {
  const store = new Store([createKv(), machine]).upgrade();
  activate(store, 0);
  ['a', 'b', 'c', 'd', 'e'].forEach((who, at) => store.run('wallet', { kind: 'pay', who, euros: at + 1 }));
  return store;
}

const step = (store: Store, records = 2): void => store.tick({ migrate: 'wallet', records });
const active = (store: Store): ReturnType<typeof readActive> =>
  readActive(store.tree.space(MACHINES), 'wallet');

test('each record is migrated once, through skipped versions, whatever is written meanwhile', () => {
  const store = filled(walletV2);
  expect(store.tree.get('wallet/a')).toBe(1);
  activate(store, 2, [1, 2]);
  step(store);
  expect(store.ask('wallet', { kind: 'total' })).toBe(15);
  const part = { kind: 'command', machine: 'wallet', body: { kind: 'pay', who: 'c', euros: 10 } };
  store.run('kvorum-txn', { kind: 'txn', compare: [], success: [part], failure: [] });
  store.run('wallet', { kind: 'close', who: 'd' });
  for (const who of ['a', 'd', 'dd', 'z']) store.run('wallet', { kind: 'pay', who, euros: 1 });
  expect(store.ask(MACHINES, { kind: 'records', machine: 'wallet', from: 'dd', limit: 2 })).toEqual({
    items: [
      { key: 'dd', value: { cents: 100 } },
      { key: 'e', value: 5, isUnmigrated: true },
    ],
    more: true,
  });
  store.restart();
  step(store);
  step(store);
  expect(active(store)).toEqual({ version: 2 });
  const cents = all(store.tree.space('wallet')).map(
    ([key, value]) => `${key}=${(value as { cents: number }).cents}`,
  );
  expect(cents.join(' ')).toBe('a=200 b=200 c=1300 d=100 dd=100 e=500 z=100');
  expect(store.tree.space(MACHINES).count('w/', 'x')).toBe(0);
});

test('a long query keeps its snapshot while the migration passes it', () => {
  const store = filled(walletV2);
  activate(store, 2, [1, 2]);
  const open = store.root.openQuery(store.tree, 'wallet', { kind: 'total' });
  expect(open.advance(1)).toBeUndefined();
  store.run('wallet', { kind: 'pay', who: 'e', euros: 1 });
  step(store, 10);
  expect(open.advance(1000)).toMatchObject({ result: 15 });
  open.close();
});

const faulty: AnyMachine = {
  ...walletV1,
  migrations: {
    1: (balance: number) => {
      if (balance === 3) throw new Error('three');
      return 100 * balance;
    },
  },
};

test.each(['the record is deleted', 'a higher version corrects it'])(
  'a failed migration continues once %s',
  (how) => {
    const store = filled({ ...walletV1, version: 2, previous: faulty });
    activate(store, 1, [1]);
    step(store, 10);
    expect(active(store).migration?.failure).toEqual({ key: 'c', message: 'wallet: Error: three' });
    expect(store.outcome('wallet', { kind: 'pay', who: 'c', euros: 1 })).toMatchObject({
      code: 'MACHINE_FAILED',
    });
    expect(store.run('wallet', { kind: 'pay', who: 'b', euros: 1 })).toBe(3);
    if (how === 'the record is deleted') store.run('wallet', { kind: 'close', who: 'c' });
    else activate(store, 2);
    step(store, 10);
    expect(active(store).migration).toBeUndefined();
    expect(['a', 'b', 'e'].map((who) => store.tree.get(`wallet/${who}`))).toEqual([100, 300, 500]);
  },
);

test('a query that the active definition lacks is refused', () => {
  const store = filled(walletV2);
  expect(store.root.shortQuery(store.tree, 'wallet', { kind: 'total' })).toMatchObject({
    code: 'VERSION_UNSUPPORTED',
  });
});

test('`apply` and `expire` see the active version, and deadlines follow the active definition', () => {
  const parts = {
    name: 'clocked',
    commands: { ask: command({ fields: {}, apply: (_, __, at) => ({ result: at.version }) }) },
    queries: { read: query({ fields: {}, answer: (records) => records.get('expired') ?? null }) },
  };
  const previous = defineMachine({ ...parts, version: 2, nextDeadlineMs: () => undefined, expire: () => [] });
  const machine = defineMachine({
    ...parts,
    version: 3,
    previous,
    nextDeadlineMs: (records) => (records.get('expired') === undefined ? 0 : undefined),
    expire: (records, at) => {
      records.put('expired', at.version);
      return [];
    },
  });
  const store = new Store([machine]).upgrade();
  const seen = [0, 1, 2, 3].map((version) => {
    activate(store, version, [], 'clocked');
    store.timeMs++;
    return [store.run('clocked', { kind: 'ask' }), store.ask('clocked', { kind: 'read' })].join();
  });
  expect(seen).toEqual(['0,', '1,', '2,', '3,3']);
});

test.each([
  [{ ...walletV1, previous: walletV1 }, 'must be above that of `previous`'],
  [{ ...walletV1, previous: { ...walletV0, name: 'other' } }, 'must be a machine of the same name'],
  [{ ...walletV0, version: 1, migrations: { 1: () => 1 } }, 'needs `previous`'],
  [{ ...walletV1, migrations: { 2: () => 1 } }, "under a version up to the machine's"],
])('an invalid definition is rejected (%#)', (machine, message) => {
  expect(() => new Store([machine])).toThrow(message);
});

const lines = (more: object, ...colours: string[]): ReturnType<typeof field.list> =>
  field.list(field.object({ colour: field.oneOf(...colours), ...more }), { max: 9 });

test('kinds, nested fields and choices are compared; a kind with its own parser only by its name', () => {
  const text = field.text({ max: 9 });
  const old = shapeOf({ order: { fields: { lines: lines({}, 'red') } }, own: {} });
  const next = shapeOf({
    order: { fields: { lines: lines({ note: text }, 'red', 'blue') } },
    own: { fields: { text } },
    undo: {},
  });
  const unknown = (body: object): string | undefined => firstUnknown(body, next, old);
  expect(unknown({ kind: 'order', lines: [{ colour: 'red' }] })).toBeUndefined();
  expect(unknown({ kind: 'order', lines: [{ colour: 'red' }, { colour: 'blue' }] })).toBe(
    'order.lines.colour=blue',
  );
  expect(unknown({ kind: 'order', lines: [{ colour: 'red', note: '' }] })).toBe('order.lines.note');
  expect(unknown({ kind: 'own', text: '' })).toBeUndefined();
  expect(unknown({ kind: 'undo' })).toBe('undo');
});
