import { defineMachine } from '../../../core/machine/framework/define-machine.ts';
import type { AnyMachine, MachineEvent } from '../../../core/machine/framework/machine.ts';
import { complete, type Steps } from '../../../core/machine/framework/steps.ts';
import type { ReadRecords, Records } from '../../../core/records/records.ts';
import { FIRST_VERSION } from '../../../lib/base/version.ts';
import { machineRecords } from '../machine-records.ts';
import { claim } from '../violation.ts';

/** A transfer between two accounts. It fails if the source account has insufficient funds. */
export interface BankTransfer {
  readonly from: string;
  readonly to: string;
  readonly amount: number;
  /** Kind of the event that notifies watchers of the transfer. If omitted, no event is emitted. */
  readonly purpose?: string;
}

/** Balance with which every account starts. */
export const OPENING_BALANCE = 100;

const OWN_ACCOUNT = 'bank';
const AMOUNT = { min: 1, max: 1000 };

/**
 * A state machine that fails on purpose. It debits an account before it checks the balance, as a custom state machine
 * might. When it throws, its changes must be rolled back on every node.
 */
export const bank: AnyMachine = defineMachine<
  { transfer: BankTransfer },
  { balance: { account: string }; gained: object }
>({
  name: 'bank',
  commands: {
    transfer: {
      parse: (fields) => ({
        from: fields.key('from', { min: 1, max: 10 }),
        to: fields.key('to', { min: 1, max: 10 }),
        amount: fields.integer('amount', AMOUNT),
        ...fields.optional('purpose', (name) => fields.text(name, { min: 1, max: 100 })),
      }),
      apply: transfer,
    },
  },
  queries: {
    balance: {
      parse: (fields) => ({ account: fields.key('account', { min: 1, max: 10 }) }),
      answer: (records, { account }) => balanceOf(records, account),
    },
    gained: { parse: () => ({}), answer: gained },
  },
  expire: (records, { clusterVersion }) => {
    // A new cluster's first entry calls this before the state machine is enabled.
    if (clusterVersion > FIRST_VERSION && records.get(OWN_ACCOUNT) === undefined)
      records.put(OWN_ACCOUNT, OPENING_BALANCE);
    return [];
  },
});

function transfer(
  records: Records,
  { from, to, amount, purpose }: BankTransfer,
): { readonly result: unknown; readonly events: readonly MachineEvent[] } {
  records.put(from, balanceOf(records, from) - amount);
  if (balanceOf(records, from) < 0) throw new Error(`${from} has too little`);
  records.put(to, balanceOf(records, to) + amount);
  const events = purpose === undefined ? [] : [{ kind: purpose, key: from, value: amount }];
  return { result: balanceOf(records, from), events };
}

/** Sums the net gain of all accounts, yielding after each account. The sum is 0 unless a transfer is applied midway. */
function* gained(records: ReadRecords): Steps<number> {
  let sum = 0;
  for (const [, balance] of records.range<number>('', undefined)) {
    sum += balance - OPENING_BALANCE;
    yield;
  }
  return sum;
}

function balanceOf(records: ReadRecords, account: string): number {
  return records.get<number>(account) ?? OPENING_BALANCE;
}

const NAME = 'money is kept';

/** @throws Violation */
export function checkGained(sum: unknown): void {
  claim(sum === 0, NAME, () => `the total of all accounts changed by ${JSON.stringify(sum)}`);
}

/**
 * Checks that no money appears or disappears, and that no account is below zero.
 *
 * @throws Violation
 */
export function checkBankRecords(records: ReadRecords): void {
  const accounts = machineRecords(records, 'bank');
  for (const [account, balance] of accounts.range<number>('', undefined))
    claim(balance >= 0, NAME, () => `account ${account} has a balance of ${balance}`);
  checkGained(complete(gained(accounts)));
}
