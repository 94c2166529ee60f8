import { expect, test } from 'vitest';
import { command, defineMachine } from '../../../../src/core/machine/framework/define-machine.ts';
import type { AnyMachine } from '../../../../src/core/machine/framework/machine.ts';
import { simulate, type Simulation } from '../../../../src/testing/simulation/simulate.ts';
import { simulation, walletV0, walletV1 } from './wallet-upgrade.ts';

test('upgrades, aborted upgrades and rollbacks lose no acknowledged command', () => {
  const marks = new Set<string>();
  for (let seed = 1; seed <= 6; seed++) {
    const result = simulate({ ...simulation(seed % 2 === 0 ? walletV0 : walletV1), seed, seconds: 20 });
    expect(result.failure, `seed ${seed}`).toBeUndefined();
    for (const mark of Object.keys(result.marks)) marks.add(mark);
  }
  expect(marks).toContain('upgrade of a state machine aborted');
  expect(marks).toContain('upgrade of a state machine completed');
});

function counter(version: number, step: (active: number) => number): AnyMachine {
  const add = command({
    fields: {},
    apply: (records, _, at) => {
      records.put('n', (records.get<number>('n') ?? 0) + step(at.version));
      return { result: null };
    },
  });
  return defineMachine({ name: 'counter', version, commands: { add }, queries: {} });
}

function failureOf(next: AnyMachine): string | undefined {
  const workload: Simulation['workload'] = {
    name: 'adding',
    next: (_, submit) => submit({ kind: 'command', machine: 'counter', body: { kind: 'add' } }),
  };
  const upgradeFrom = [counter(1, () => 1)];
  return simulate({ machines: [next], upgradeFrom, workload, seed: 1, nodes: 3, seconds: 8, faults: [] })
    .failure?.detail;
}

test('the simulator finds a change that does not wait for its version, and a migration that throws', () => {
  const fixed = counter(2, (active) => (active >= 2 ? 2 : 1));
  expect(failureOf(fixed)).toBeUndefined();
  expect(failureOf(counter(2, () => 2))).toBeDefined();
  const migrations = { 2: () => JSON.parse('{') as unknown };
  expect(failureOf({ ...fixed, previous: counter(1, () => 1), migrations })).toContain(
    'the migration of "n" fails',
  );
});
