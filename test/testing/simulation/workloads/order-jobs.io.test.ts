/** The jobs of a subscription equal its events: on every node of a simulated cluster, and at every point of a restore. */

import { deepStrictEqual } from 'node:assert';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type {
  ShopCommandRequest,
  ShopResult,
} from '../../../../src/core/machine/features/shop/shop-types.ts';
import { ORDER_EVENT_KINDS } from '../../../../src/core/machine/features/shop/subscription-requests.ts';
import { CLOCK } from '../../../../src/core/machine/framework/command.ts';
import { REVISIONS_SKIPPED } from '../../../../src/core/machine/framework/limits.ts';
import { readRootState } from '../../../../src/core/machine/framework/root-records.ts';
import { createRoot } from '../../../../src/core/machine/root/root.ts';
import { EntryProgress } from '../../../../src/core/machine/root/time-limit/entry-progress.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import type { ReadRecords } from '../../../../src/core/records/records.ts';
import type { Random } from '../../../../src/lib/base/random.ts';
import { SeededRandom } from '../../../../src/lib/base/seeded-random.ts';
import { PROTOCOL_VERSION } from '../../../../src/lib/base/version.ts';
import { builtInMachines } from '../../../../src/node/built-in-machines.ts';
import { linksAcross } from '../../../../src/testing/simulation/faults/links.ts';
import { machineRecords } from '../../../../src/testing/simulation/machine-records.ts';
import type { Reference } from '../../../../src/testing/simulation/monitors/reference.ts';
import { execute } from '../../../../src/testing/simulation/run.ts';
import { quietSwarm } from '../../../../src/testing/simulation/schedule.ts';
import { PASSWORD_HASH } from '../../../../src/testing/simulation/workloads/shop/login-traffic.ts';
import {
  type Submit,
  txnCall,
  type Workload,
} from '../../../../src/testing/simulation/workloads/workload.ts';
import type { World } from '../../../../src/testing/simulation/world.ts';
import { all, reload } from '../../../core/machine/store.ts';

const CALLS = 120;
const CALLS_PER_FAULT = 30;
const RESTORES = 6;

/** Subscribes one queue to all events. Then it orders, pays, confirms and cancels, also in transactions that are refused. */
class OrderJobsWorkload implements Workload {
  readonly name = 'order jobs';
  readonly #setup: ShopCommandRequest[] = [
    ...ORDER_EVENT_KINDS.map((event) => ({ kind: 'subscribe', event, queue: 'jobs', attempts: 3 }) as const),
    {
      kind: 'add-product',
      sku: 'mug',
      name: 'Mug',
      description: '',
      priceMinor: 100,
      stock: 10_000,
      idempotencyKey: 'mug',
    },
    {
      kind: 'register-user',
      name: 'ada',
      email: 'a@b.c',
      passwordHash: PASSWORD_HASH,
      idempotencyKey: 'ada',
    },
  ];
  readonly #orderIds: number[] = [];
  #userId = 0;
  reference: Reference | undefined;

  next(random: Random, submit: Submit): void {
    const [setup] = this.#setup;
    const body = setup ?? this.#draw(random);
    const operation = { kind: 'command', machine: 'shop', body } as const;
    const refused = {
      kind: 'command',
      machine: 'kvorum-queue',
      body: { kind: 'remove', queue: 'none', id: 1 },
    };
    const calls = [operation, operation, txnCall([operation]), txnCall([operation, refused])];
    submit(setup === undefined ? random.pick(calls) : operation, (response) => {
      if (response.kind !== 'ok') return;
      const result = response.result as ShopResult;
      if (result.kind === 'user') this.#userId = result.user.userId;
      if (result.kind === 'order') this.#orderIds.push(result.order.orderId);
      if (setup !== undefined && this.#setup[0] === setup) this.#setup.shift();
    });
  }

  check({ reference }: { readonly reference: Reference }): void {
    this.reference = reference;
  }

  #draw(random: Random): ShopCommandRequest {
    const lines = [{ sku: 'mug', quantity: 1 }];
    if (random.chance(0.05))
      return { kind: 'subscribe', event: random.pick(ORDER_EVENT_KINDS), queue: 'jobs', attempts: 5 };
    if (this.#orderIds.length === 0 || random.chance(0.4))
      return { kind: 'place-order', userId: this.#userId, lines, reserveMs: random.pick([1_000, 60_000]) };
    const kind = random.pick(['pay-order', 'pay-order', 'confirm-order', 'cancel-order'] as const);
    return { kind, orderId: random.pick(this.#orderIds.slice(-8)) };
  }
}

/** Compares the jobs in the queue with the events in the shop's change log. No worker runs, so both lists are complete. */
function checkJobs(records: ReadRecords): void {
  const log = machineRecords(records, 'shop').range<{ value: [kind: string, key: string][] }>('e/', 'e0');
  const events = [...log]
    .flatMap(([, { value }]) => value)
    .filter(([kind]) => ORDER_EVENT_KINDS.some((each) => each === kind))
    .map(([kind, key]) => JSON.stringify({ kind, orderId: Number(key.slice('order/'.length)) }));
  const bodies = machineRecords(records, 'kvorum-queue').range<Uint8Array>('b', 'c');
  deepStrictEqual(
    Array.from(bodies, ([, body]) => new TextDecoder().decode(body)),
    events,
  );
}

/** Replays the log up to a revision, as a point-in-time restore does. The new cluster then expires the open reservations. */
function checkRestore({ entries }: Reference, revision: number): void {
  const root = createRoot(builtInMachines());
  const replayed = new RecordTree();
  for (const { index, term = 1, logged } of entries.values()) {
    if (readRootState(replayed).revision >= revision) break;
    root.apply(
      replayed,
      logged,
      { index, term },
      undefined,
      Object.assign(new EntryProgress(), { revisionMax: revision }),
    );
  }
  const tree = new RecordTree(reload(all(replayed)));
  checkJobs(tree);
  for (const body of [{ raiseTo: PROTOCOL_VERSION, skip: REVISIONS_SKIPPED }, null]) {
    const { index, timeMs } = readRootState(tree);
    const logged = { machine: CLOCK, session: undefined, body, timeMs: timeMs + 40_000, wallMs: 0 };
    root.apply(tree, logged, { index: index + 1, term: 1 });
    checkJobs(tree);
  }
}

/** Places orders while the leader is partitioned off or crashes, once every few seconds. */
function drive(world: World, workload: Workload, random: Random): void {
  const submit: Submit = (call, done) => random.pick(world.clients).submit(call, done);
  for (let call = 1; call <= CALLS; call++) {
    workload.next(random, submit);
    world.run(random.integer(1, 200));
    if (call % CALLS_PER_FAULT !== 0) continue;
    const side = new Set([world.leader?.id ?? 1]);
    const lastsMs = random.integer(500, 3_000);
    if (random.chance(0.3)) world.perform({ kind: 'crash', target: 'leader', downMs: lastsMs });
    else world.perform({ kind: 'partition', links: linksAcross(world.endpoints, side), lastsMs });
  }
}

test('the jobs equal the subscribed events, under partitions, crashes, expiry and restores', async () => {
  await fc.assert(
    fc.property(fc.noShrink(fc.noBias(fc.nat())), (seed) => {
      const workload = new OrderJobsWorkload();
      const invariants = [{ name: 'jobs equal events', isForEveryNode: true, check: checkJobs }];
      const subject = { machines: builtInMachines(), workloads: [workload], invariants };
      const swarm = {
        ...quietSwarm({ nodes: 3, dropChance: 0.01, duplicateChance: 0.05 }),
        upgradeChance: 0,
      };
      const { failure } = execute({ seed }, swarm, subject, (world) =>
        drive(world, workload, new SeededRandom(seed)),
      );
      expect(failure?.detail).toBeUndefined();
      const reference = workload.reference!;
      expect(reference.events).toContainEqual(
        expect.objectContaining({ value: expect.objectContaining({ cancelledBy: 'expiry' }) }),
      );
      for (let point = 1; point <= RESTORES; point++)
        checkRestore(reference, Math.ceil((reference.revision * point) / RESTORES));
    }),
    { numRuns: 1 },
  );
});
