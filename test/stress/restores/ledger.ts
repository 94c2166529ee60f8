import { command, defineMachine, query } from '../../../src/core/machine/framework/define-machine.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import type { AnyMachine } from '../../../src/core/machine/framework/machine.ts';

/** A custom state machine. A `note` creates no revision, and a `book` does. */
export const ledger: AnyMachine = defineMachine({
  name: 'ledger',
  version: 1,
  commands: {
    book: command({
      fields: { account: field.key({ max: 20 }), cents: field.integer() },
      apply: (records, { account, cents }) => {
        const balance = (records.get<number>(account) ?? 0) + cents;
        records.put(account, balance);
        return { result: balance, events: [{ kind: 'booked', key: account, value: balance }] };
      },
    }),
    note: command({
      fields: { value: field.integer() },
      apply: (records, { value }) => {
        records.put('note', value);
        return { result: null };
      },
    }),
  },
  queries: { all: query({ fields: {}, answer: (records) => [...records.range<number>('', undefined)] }) },
});
