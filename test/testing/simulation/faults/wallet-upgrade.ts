/** Three versions of a state machine, and a simulation that upgrades it from the first or second to the third. */

import { deepStrictEqual } from 'node:assert';
import { command, defineMachine, query } from '../../../../src/core/machine/framework/define-machine.ts';
import { field } from '../../../../src/core/machine/framework/field.ts';
import type { AnyMachine } from '../../../../src/core/machine/framework/machine.ts';
import { machineRecords } from '../../../../src/testing/simulation/machine-records.ts';
import type { Simulation } from '../../../../src/testing/simulation/simulation.ts';
import type { FinishedRun } from '../../../../src/testing/simulation/workloads/workload.ts';

const name = 'wallet';
const who = field.key({ max: 20 });
const euros = field.integer({ min: 1, max: 100 });

/** Stores whole euros. It declares no version. */
export const walletV0: AnyMachine = defineMachine({
  name,
  commands: {
    pay: command({
      fields: { who, euros },
      apply: (records, body) => {
        const balance = (records.get<number>(body.who) ?? 0) + body.euros;
        records.put(body.who, balance);
        return { result: balance };
      },
    }),
    close: command({ fields: { who }, apply: (records, body) => ({ result: records.delete(body.who) }) }),
  },
  queries: {
    read: query({ fields: { who }, answer: (records, body) => records.get<number>(body.who) ?? 0 }),
  },
});

/** Stores cents. Migrating a record twice, or not at all, gives a wrong balance. */
export const walletV1: AnyMachine = defineMachine({
  name,
  version: 1,
  previous: walletV0,
  migrations: { 1: (balance: number) => 100 * balance },
  commands: {
    pay: command({
      fields: { who, euros },
      apply: (records, body) => {
        const cents = (records.get<number>(body.who) ?? 0) + 100 * body.euros;
        records.put(body.who, cents);
        return { result: cents / 100 };
      },
    }),
    close: command({ fields: { who }, apply: (records, body) => ({ result: records.delete(body.who) }) }),
  },
  queries: {
    read: query({ fields: { who }, answer: (records, body) => (records.get<number>(body.who) ?? 0) / 100 }),
  },
});

interface Wallet {
  readonly cents: number;
}

/** Stores objects, and adds a command, a query and a field. */
export const walletV2: AnyMachine = defineMachine({
  name,
  version: 2,
  previous: walletV1,
  migrations: { 2: (cents: number): Wallet => ({ cents }) },
  commands: {
    pay: command({
      fields: { who, euros, tip: field.optional(euros) },
      apply: (records, body) => {
        const cents = (records.get<Wallet>(body.who)?.cents ?? 0) + 100 * (body.euros + (body.tip ?? 0));
        records.put(body.who, { cents });
        return { result: cents / 100, events: [{ kind: 'paid', key: body.who, value: cents }] };
      },
    }),
    close: command({ fields: { who }, apply: (records, body) => ({ result: records.delete(body.who) }) }),
    empty: command({
      fields: { who },
      apply: (records, body) => {
        records.put(body.who, { cents: 0 });
        return { result: 0 };
      },
    }),
  },
  queries: {
    read: query({
      fields: { who },
      answer: (records, body) => (records.get<Wallet>(body.who)?.cents ?? 0) / 100,
    }),
    total: query({
      fields: {},
      answer: function* (records) {
        let sum = 0;
        for (const [, { cents }] of records.range<Wallet>('', undefined)) {
          sum += cents;
          yield;
        }
        return sum / 100;
      },
    }),
  },
});

const WALLETS = 60;

export function simulation(from: AnyMachine = walletV0): Simulation {
  return {
    machines: [walletV2],
    upgradeFrom: [from],
    workload: {
      name: 'paying',
      next: (random, submit) => {
        const wallet = { who: `w${random.integer(1, WALLETS)}` };
        const pay = { kind: 'pay', ...wallet, euros: random.integer(1, 100) };
        const commands = [
          pay,
          pay,
          pay,
          { ...pay, tip: 1 },
          { kind: 'close', ...wallet },
          { kind: 'empty', ...wallet },
        ];
        const read = random.pick([{ kind: 'read', ...wallet }, { kind: 'total' }]);
        if (random.chance(0.8)) submit({ kind: 'command', machine: name, body: random.pick(commands) });
        else submit({ kind: 'query', machine: name, body: read, consistency: 'linearizable' });
      },
      check: checkBalances,
    },
  };
}

/** Compares every result, and the final records, with a model that knows no versions. */
function checkBalances({ calls, reference }: FinishedRun): void {
  const balances = new Map<string, number>();
  const reads = calls.flatMap(({ call, answer }) =>
    call.kind === 'query' && call.machine === name && answer.kind === 'ok' ? { call, answer } : [],
  );
  for (const { index, logged, outcome, effective } of reference.entries.values()) {
    if (outcome.kind === 'refused' && outcome.code === 'MACHINE_FAILED') throw new Error(outcome.message);
    if (logged.machine === name && effective && outcome.kind === 'applied')
      deepStrictEqual(outcome.result, applyTo(balances, logged.body as Body), `result of entry ${index}`);
    for (const { call, answer } of reads.filter((each) => each.answer.index === index)) {
      const body = call.body as Body;
      const total = [...balances.values()].reduce((sum, each) => sum + each, 0);
      deepStrictEqual(
        answer.result,
        body.kind === 'total' ? total : (balances.get(body.who) ?? 0),
        `read at ${index}`,
      );
    }
  }
  const expected = new Map([...balances].map(([key, balance]) => [key, { cents: 100 * balance }]));
  const found = new Map(machineRecords(reference.tree, name).range('', undefined));
  // A full store pauses the migration.
  if (reference.tree.get<{ migration?: unknown }>(`kvorum-machines/a/${name}`)?.migration !== undefined)
    return;
  deepStrictEqual(found, expected);
  deepStrictEqual([...reference.tree.range('kvorum-machines/w/', 'kvorum-machines/x')], []);
}

interface Body {
  readonly kind: string;
  readonly who: string;
  readonly euros?: number;
  readonly tip?: number;
}

function applyTo(balances: Map<string, number>, { kind, who: key, euros: paid = 0, tip = 0 }: Body): unknown {
  if (kind === 'close') return balances.delete(key);
  const balance = kind === 'empty' ? 0 : (balances.get(key) ?? 0) + paid + tip;
  balances.set(key, balance);
  return balance;
}
