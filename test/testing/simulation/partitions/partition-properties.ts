/**
 * The guarantees that must survive partitions. One run of a schedule serves all of them. In addition, the simulator
 * checks Raft's invariants after every turn of a node, and that all nodes converge.
 */

import { deepStrictEqual, ok } from 'node:assert';
import type { ShopResult } from '../../../../src/core/machine/features/shop/shop-types.ts';
import { checkEventsMatchChanges } from '../../../../src/testing/simulation/checkers/events-match-changes.ts';
import { checkKvHistory } from '../../../../src/testing/simulation/checkers/kv-history.ts';
import { checkRegistryHistory } from '../../../../src/testing/simulation/checkers/registry-history.ts';
import { checkShopHistory } from '../../../../src/testing/simulation/checkers/shop-history.ts';
import { checkWatch } from '../../../../src/testing/simulation/checkers/watch-events.ts';
import { checkOrder } from '../../../../src/testing/simulation/run.ts';
import type { World } from '../../../../src/testing/simulation/world.ts';
import { STOCK } from './partition-calls.ts';

export interface PartitionProperty {
  readonly name: string;
  /**
   * Checks the healed cluster, and throws on a violation. Returns how many `observations` it has checked.
   *
   * @param recoveryMs - time from the heal until a write had committed
   */
  readonly check: (world: World, recoveryMs: number) => number;
  readonly observations: string;
}

/** Five of the longest election timeouts. */
const RECOVERY_MS_MAX = 4000;

export const PROPERTIES: readonly PartitionProperty[] = [
  {
    name: 'one leader per term',
    observations: 'terms',
    // Only a check after every turn can see this one: src/testing/simulation/properties/election-safety.ts.
    check: ({ safety }) => safety.elections.terms,
  },
  {
    name: 'no acknowledged write is lost',
    observations: 'writes',
    check(world) {
      const written = acknowledged(world, 'kv').filter(
        ({ result }) => (result as { kind: string }).kind === 'put',
      );
      for (const { body, revision } of written) {
        const { key, value } = body as { key: string; value: Uint8Array };
        const { result } = world.root.query(world.leader!.replica!.records, 'kv', {
          kind: 'get',
          key,
          revision,
        }) as {
          result: { entry?: { value: Uint8Array; modRevision: number } };
        };
        deepStrictEqual([result.entry?.modRevision, result.entry?.value.join()], [revision, value.join()]);
      }
      return written.length;
    },
  },
  {
    name: 'keys are linearizable',
    observations: 'responses',
    check(world) {
      // A model checks the contents in the order of the log, which must agree with real time.
      checkKvHistory(world.calls, world.safety.reference);
      return checkOrder(world.calls.filter(({ call }) => call.machine === 'kv'));
    },
  },
  {
    name: 'watches have no gaps',
    observations: 'events',
    check({ watchers, safety: { reference } }) {
      checkEventsMatchChanges(reference, 'kv');
      const watches = watchers.flatMap((each) => each.records(reference.revision));
      for (const watch of watches) checkWatch(watch, reference.events);
      return watches.flatMap(({ events }) => events).length;
    },
  },
  {
    name: 'registry and orders converge, with no stock oversold',
    observations: 'orders',
    check(world) {
      checkRegistryHistory(world.calls, world.safety.reference);
      checkShopHistory(world.calls, world.safety.reference);
      const results = acknowledged(world, 'shop').map(({ result }) => result as ShopResult);
      const orders = results.filter((result) => result.kind === 'order');
      const sold = orders.reduce((sum, { order }) => sum + order.quantity, 0);
      ok(sold <= STOCK, `${sold} of ${STOCK} mugs were sold`);
      return orders.length;
    },
  },
  {
    name: 'no read is older than its level allows',
    observations: 'reads',
    check({ calls }) {
      const served = calls.flatMap(({ answer, ...rest }) =>
        answer.kind === 'ok' ? [{ ...rest, ...answer }] : [],
      );
      let checked = 0;
      for (const { call, callUs, index } of served) {
        if (call.kind !== 'query') continue;
        const ageMs = call.consistency === 'stale' ? call.maxStaleMs : 0;
        if (ageMs === undefined) continue;
        checked++;
        const missed = served.find((other) => other.returnUs < callUs - ageMs * 1000 && other.index > index);
        ok(missed === undefined, `a ${call.consistency} read at ${callUs} µs missed entry ${missed?.index}`);
      }
      return checked;
    },
  },
  {
    name: `a write commits within ${RECOVERY_MS_MAX / 1000} s of the heal`,
    observations: 'heals',
    check(_world, recoveryMs) {
      ok(recoveryMs <= RECOVERY_MS_MAX, `the first write committed ${recoveryMs} ms after the heal`);
      return 1;
    },
  },
];

function acknowledged(
  { calls }: World,
  machine: string,
): readonly { body: unknown; result: unknown; revision: number }[] {
  return calls.flatMap(({ call, answer }) =>
    call.machine === machine && answer.kind === 'ok' ? [{ ...answer, body: call.body }] : [],
  );
}
