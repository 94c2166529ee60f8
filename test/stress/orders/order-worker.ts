/** A worker process of the stress program `orders`. With the path of another build, it is a job worker of that release. */

import { connect } from '../../../src/client/client.ts';
import { Declined } from '../../../src/client/workflows/workflow-run.ts';
import type * as Library from '../../../src/index.ts';
import { ORDER, PARCEL, POSTAGE } from './order-workflows.ts';

const [bank = '', endpoints = '', library] = process.argv.slice(2);
const options = { concurrency: 20, retryMs: () => 100 };

async function book(order: number, cents: number, key: string): Promise<void> {
  await (await fetch(`${bank}/${order}/${cents}/${key}`, { method: 'POST' })).text();
}

if (library === undefined) {
  const client = connect(endpoints.split(','));
  client.workflow(PARCEL).work(async ({ order }, run) => {
    await run.step('postage', ({ idempotencyKey }) => book(order, POSTAGE, idempotencyKey));
  }, options);
  client.workflow(ORDER).work(async ({ order, cents, isDeclined }, run) => {
    await run.step('charge', ({ idempotencyKey }) => book(order, cents, idempotencyKey), {
      undo: (_, { idempotencyKey }) => book(order, -cents, idempotencyKey),
    });
    const parcels = ['first', 'second'].map((name) =>
      run.child(name, PARCEL, { order }, { undo: (_, step) => book(order, -POSTAGE, step.idempotencyKey) }),
    );
    await Promise.all(parcels);
    const ship = (): void => {
      if (isDeclined) throw new Declined('no such address');
    };
    await run.step('ship', ship, { pivot: true }).catch(() => Promise.reject(run.giveUp('not shipped')));
  }, options);
} else {
  const old = (await import(library)) as typeof Library;
  const client = old.connect(endpoints.split(','));
  for (const { name } of [ORDER, PARCEL]) client.job(old.defineJob(name)).work(() => process.exit(1));
}
