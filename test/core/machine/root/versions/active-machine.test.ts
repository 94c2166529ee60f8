import { expect, test } from 'vitest';
import { command, defineMachine } from '../../../../../src/core/machine/framework/define-machine.ts';
import { NO_MONITOR } from '../../../../../src/core/machine/framework/machine-monitor.ts';
import type { AnyMachine } from '../../../../../src/core/machine/framework/machine.ts';
import type { Records } from '../../../../../src/core/records/records.ts';
import { PROTOCOL_21 } from '../../../../support/protocols.ts';
import { all, Store } from '../../store.ts';

/** Returns a store whose state machine uses a random source in each function that can change records. */
function storeWith(declared: Pick<AnyMachine, 'version'>, { hasDeadline = false } = {}): Store {
  let onSource: ((source: string) => void) | undefined;
  const roll = (records: Records, key: string): [] => {
    onSource?.('Math.random()');
    records.put(key, true);
    return [];
  };
  const dice = defineMachine({
    name: 'dice',
    commands: { roll: command({ fields: {}, apply: (records) => ({ result: roll(records, 'apply') }) }) },
    queries: {},
    expire: (records) => roll(records, 'expire'),
    ...(hasDeadline && { nextDeadlineMs: () => (onSource?.('Date.now()'), 1_000) }),
  });
  const machine: AnyMachine = { ...dice, ...declared, upgrade: (records) => void roll(records, 'upgrade') };
  const monitor = { ...NO_MONITOR, watchSources: (handler: typeof onSource) => void (onSource = handler) };
  const store = new Store([machine], undefined, monitor);
  store.tick({ raiseTo: PROTOCOL_21 });
  store.tick({ enable: ['dice'] });
  store.timeMs++;
  return store;
}

test('before protocol 22, random sources fail once a version is active, not once a module declares one', () => {
  const [before, after] = [storeWith({}), storeWith({ version: 1 })];
  for (const store of [before, after]) store.run('dice', { kind: 'roll' });
  expect([...after.tree.space('dice').keys('', undefined)]).toEqual(['apply', 'expire', 'upgrade']);
  expect(all(after.tree)).toEqual(all(before.tree));
  after.tick({ activate: [{ name: 'dice', version: 1, migrations: [], known: [] }] });
  expect(() => after.run('dice', { kind: 'roll' })).toThrow(/MACHINE_FAILED.*differs between nodes/);
});

test('from protocol 22, random sources fail without a version too', () => {
  const store = storeWith({});
  store.run('dice', { kind: 'roll' });
  expect(() => store.upgrade().run('dice', { kind: 'roll' })).toThrow(
    /MACHINE_FAILED.*differs between nodes/,
  );
});

test('a deadline that reads a clock counts until protocol 22, even if it was cached before', () => {
  const store = storeWith({}, { hasDeadline: true });
  store.tick();
  expect(store.root.timerFailures(store.tree)).toEqual([]);
  store.upgrade().timeMs++;
  store.tick();
  expect(store.root.timerFailures(store.tree)).toEqual([expect.stringContaining('differs between nodes')]);
});
