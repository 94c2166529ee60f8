import { expect, test } from 'vitest';
import type { CommandOutcome } from '../../../../src/core/machine/framework/command.ts';
import { createRoot } from '../../../../src/core/machine/root/root.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import { PROTOCOL_VERSION } from '../../../../src/lib/base/version.ts';
import type { ReferenceEntry } from '../../../../src/testing/simulation/monitors/reference.ts';
import { BankWorkload } from '../../../../src/testing/simulation/workloads/bank-workload.ts';
import { bank, checkBankRecords } from '../../../../src/testing/simulation/workloads/bank.ts';
import { stamp } from '../checkers/committed.ts';

const transfer = (amount: number, purpose = 'p') => ({
  kind: 'transfer',
  from: 'a',
  to: 'b',
  amount,
  purpose,
});

/** Checks a log with transfers of these amounts and their outcomes. */
function check(...transfers: readonly (readonly [amount: number, outcome: 'failed' | number])[]): void {
  const entries = transfers.map(([amount, result], at) => {
    const index = at + 1;
    const outcome: CommandOutcome =
      result === 'failed'
        ? { kind: 'refused', code: 'MACHINE_FAILED', message: '' }
        : { kind: 'applied', result, revision: 0, index };
    const logged = { machine: 'bank', body: transfer(amount), session: stamp(index), timeMs: 0, wallMs: 0 };
    return [index, { index, logged, outcome, effective: result !== 'failed' }] as const;
  });
  new BankWorkload().check({ reference: { entries: new Map(entries), tree: new RecordTree() } });
}

test('a transfer with insufficient funds fails without effect', () => {
  const root = createRoot([bank]);
  const tree = new RecordTree();
  const open = { kind: 'open', ttlMs: 60_000 };
  const times = { timeMs: 0, wallMs: 0 };
  root.apply(tree, { machine: 'sessions', session: undefined, body: open, ...times }, { index: 1, term: 1 });
  const apply = (sequence: number, body: unknown) =>
    root.apply(
      tree,
      { machine: 'bank', session: stamp(sequence), body, ...times },
      { index: sequence + 1, term: 1 },
    );
  expect(apply(1, transfer(60)).kind).toBe('applied');
  expect(apply(2, transfer(60)).kind).toBe('refused');
  expect([tree.get('bank/a'), tree.get('bank/b')]).toEqual([40, 160]);
  checkBankRecords(tree);
  tree.put('bank/a', 39);
  expect(() => checkBankRecords(tree)).toThrow('changed by -1');
});

test('a transfer with a wrong result is detected', () => {
  check([60, 40], [60, 'failed'], [40, 0]);
  expect(() => check([60, 'failed'])).toThrow('60 from a, which held 100, gave refused');
  expect(() => check([60, 40], [60, -20])).toThrow('60 from a, which held 40, gave applied');
});

test('a transfer with a long purpose fails', () => {
  const root = createRoot([bank]);
  const tree = new RecordTree();
  const entries = new Map<number, ReferenceEntry>();
  const apply = (machine: string, body: unknown): string => {
    const index = entries.size + 1;
    const session = machine === 'bank' ? { id: 1, sequence: index, ackedBelow: 1 } : undefined;
    const logged = { machine, session, body, timeMs: 0, wallMs: 0 };
    const outcome = root.apply(tree, logged, { index, term: 1 });
    entries.set(index, { index, logged, outcome, effective: outcome.kind === 'applied' });
    return outcome.kind;
  };
  apply('sessions', { kind: 'open', ttlMs: 60_000 });
  apply('clock', { raiseTo: PROTOCOL_VERSION });
  const outcomes = [64, 65].map((length) => apply('bank', transfer(1, 'p'.repeat(length))));
  expect(outcomes).toEqual(['applied', 'refused']);
  new BankWorkload().check({ reference: { entries, tree } });
});
