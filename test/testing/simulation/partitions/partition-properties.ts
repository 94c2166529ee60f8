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
import type { World } from '../../../../src/testing/simulation/world.ts';
import { STOCK } from './partition-calls.ts';

interface PartitionProperty {
  readonly name: string;
  /**
   * Checks the healed cluster, and throws on a violation. Returns how many `observations` the case had.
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
    check: ({ leader }) => leader!.replica!.status().term,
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
      // The simulator has compared the order of the log with real time. A model checks the contents in that order.
      checkKvHistory(world.calls, world.safety.reference);
      return acknowledged(world, 'kv').length;
    },
  },
  {
    name: 'watches have no gaps',
    observations: 'events',
    check({ watchers, safety: { reference } }) {
      // The simulator has compared each watch with the events of the log. Those must also cover every change.
      checkEventsMatchChanges(reference, 'kv');
      return watchers.flatMap((each) => each.records(reference.revision)).flatMap(({ events }) => events)
        .length;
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
      for (const { call, callUs, index } of served) {
        if (call.kind !== 'query') continue;
        const ageMs = call.consistency === 'stale' ? (call.maxStaleMs ?? Infinity) : 0;
        const missed = served.find((other) => other.returnUs < callUs - ageMs * 1000 && other.index > index);
        ok(missed === undefined, `a ${call.consistency} read at ${callUs} µs missed entry ${missed?.index}`);
      }
      return served.filter(({ call }) => call.kind === 'query').length;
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
