import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { Collection } from '../../../src/client/collection/collection.ts';
import type { UntypedCollection } from '../../../src/client/collection/collections-client.ts';
import type { TransactionCollection } from '../../../src/client/collection/transaction-collection.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { cases } from '../../support/cases.ts';
import { clientOf } from '../fixture.ts';
import { definitionOf } from './definitions.ts';
import { type Accounts, APPENDED, applyStep } from './model.ts';
import { type Program, program, type Step, type Write } from './program.ts';

type Target = Collection<UntypedCollection> | TransactionCollection<UntypedCollection>;
type Options = Readonly<Record<Step['option'], object>>;

function start(accounts: Target, { kind, id, fields }: Write, options: object): Promise<unknown> {
  switch (kind) {
    case 'insert':
      return accounts.insert({ id, ...fields }, options);
    case 'upsert':
    case 'replace':
      return accounts.upsert({ id, ...fields }, { ...options, replace: kind === 'replace' });
    case 'patch':
      return accounts.update(id, fields, options);
    case 'change':
      return accounts.update(id, (account) => ({ ...account, ...fields }), options);
    case 'append':
      return accounts
        .get(id)
        .then((account) =>
          accounts.update(id, { comments: [...((account?.['comments'] ?? []) as []), APPENDED] }, options),
        );
    case 'delete':
      return accounts.delete(id, options);
  }
}

async function check(
  client: Client,
  name: string,
  { deployments, steps }: Program,
  options: Options,
): Promise<void> {
  const definitions = [definitionOf(name, deployments[0]), definitionOf(name, deployments[1])] as const;
  await client.collection(definitions[0]).ready();
  const stored = await client.collections.open(name, { defaults: false });
  let model: Accounts = new Map();
  const [outcomes, expected]: [Promise<boolean>[], boolean[]] = [[], []];
  const compare = async (): Promise<void> => {
    expect(await Promise.all(outcomes)).toEqual(expected);
    const { documents } = await stored.query('id');
    expect(new Map(documents.map((account) => [account['id'], account]))).toEqual(model);
  };
  const transact = ({ by, writes, option }: Step): Promise<void> =>
    client.transact(async (tx) => {
      for (const write of writes) {
        const done = start(tx.collection(definitions[by]), write, {});
        if (write.isAwaited || write.kind === 'append') await done;
      }
    }, options[option]);
  for (const step of steps) {
    const [write] = step.writes as [Write];
    // Only single writes are ordered: reads and transactions do not wait for them.
    const isOrdered = !step.isTransaction && write.kind !== 'append';
    if (!isOrdered) await compare();
    const done = step.isTransaction
      ? transact(step)
      : start(client.collection(definitions[step.by]), write, options[step.option]);
    outcomes.push(done.then(() => true, isRefusal));
    const after = applyStep(model, deployments[step.by], step);
    expected.push(after !== undefined);
    model = after ?? model;
    if (write.isAwaited || !isOrdered) await compare();
  }
  await compare();
}

function isRefusal(error: unknown): false {
  if (
    error instanceof StoreError &&
    ['BAD_REQUEST', 'DUPLICATE', 'LOCK_GONE', 'ABORTED'].includes(error.code)
  )
    return false;
  throw error;
}

test('the writes of generated programs do what the model says', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf([cluster.address(1)]);
  const lost = await client.locks.mutex('lock').lock();
  await lost.release();
  const options: Options = {
    none: {},
    'lost fence': { fence: lost.fence },
    'held fence': { fence: (await client.locks.mutex('lock').lock()).fence },
    'aborted signal': { signal: AbortSignal.abort() },
  };
  let count = 0;
  const property = fc.property(program, (each) => check(client, `accounts-${count++}`, each, options));
  await fc.assert(property, { numRuns: cases(300) });
});
