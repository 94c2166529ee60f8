/** Keeps the history of a prefix while a schedule runs, and compares every kept revision with the log's events. */

import { deepStrictEqual } from 'node:assert';
import { MVCC } from '../../../../src/core/machine/store/history/mvcc-requests.ts';
import type { KvEntry, KvRecord, KvRevision } from '../../../../src/core/machine/store/keys/kv-types.ts';
import { LEASES } from '../../../../src/core/machine/store/keys/lease-requests.ts';
import { SeededRandom } from '../../../../src/lib/base/seeded-random.ts';
import type { SimulatedCall } from '../../../../src/testing/simulation/calls.ts';
import { repeatUntilCalm } from '../../../../src/testing/simulation/repeat-until-calm.ts';
import type { World } from '../../../../src/testing/simulation/world.ts';
import type { Scenario } from './check-schedules.ts';
import { command, resultOf } from './partition-calls.ts';

const PREFIX = 'config/';
const KEYS = ['a', 'b', 'c', 'd/e'].map((name) => PREFIX + name);
const RANGE = {
  kind: 'range',
  from: PREFIX,
  to: 'config0',
  limit: 100,
  reverse: false,
  keysOnly: false,
  countOnly: false,
};

/** The simulator checks the clients' reads of earlier revisions. The property then reads all of them at every node. */
export const keptHistory: Scenario = (world, seed) => {
  const random = new SeededRandom(seed);
  const revisionsMax = random.pick([3, 20, 1000]);
  resultOf(world, command('kv', drawPut(random, KEYS[0]!)));
  resultOf(world, command(MVCC, { kind: 'keep-prefix', prefix: PREFIX, revisionsMax }));
  const start = world.safety.reference.revision;
  repeatUntilCalm(
    world,
    () => random.integer(10, 200) * 1000,
    () => {
      const client = random.pick(world.clients);
      if (!client.overloaded) client.submit(drawCall(random, world.safety.reference.revision));
    },
  );
  return [{ name: 'kept revisions are exact', check: () => checkKept(world, start, revisionsMax) }];
};

function drawPut(random: SeededRandom, key: string): object {
  return { kind: 'put', key, value: new TextEncoder().encode(`v${random.integer(0, 999)}`) };
}

function drawCall(random: SeededRandom, revision: number): SimulatedCall {
  const key = random.pick(KEYS);
  const put = drawPut(random, key);
  const id = `\0\0\0\0\0\0\0${String.fromCharCode(random.integer(1, 2))}`;
  const earlier = Math.max(1, revision - random.integer(0, 30));
  return random.pick<SimulatedCall>([
    command('kv', put),
    command('kv', put),
    command('kv', { ...put, ttlMs: random.integer(50, 1500) }),
    command('kv', { ...put, lease: id }),
    command('kv', { kind: 'delete', key }),
    command('kv', random.chance(0.3) ? { kind: 'delete-prefix', prefix: PREFIX } : drawPut(random, 'other')),
    command(LEASES, random.chance(0.7) ? { kind: 'grant', id, ttlMs: 2000 } : { kind: 'revoke', id }),
    command('kvorum-txn', {
      kind: 'txn',
      compare: [],
      success: KEYS.map((each) => drawPut(random, each)),
      failure: [],
    }),
    command(MVCC, { kind: 'compact', revision }),
    { kind: 'query', machine: 'kv', body: { ...RANGE, revision: earlier }, consistency: 'linearizable' },
  ]);
}

/** Returns the number of reads of revisions that only the kept history has. */
function checkKept(
  { nodes, root, safety: { reference } }: World,
  start: number,
  revisionsMax: number,
): number {
  const events = reference.events.filter(({ machine, key }) => machine === 'kv' && key.startsWith(PREFIX));
  let reads = 0;
  for (const { replica } of nodes) {
    if (replica === undefined) continue;
    const { revision: last, compactedRevision } = replica.status();
    const ask = (body: object): unknown =>
      (root.query(replica.records, 'kv', body) as { result: unknown }).result;
    const changed = [...new Set(events.map(({ revision }) => revision))].filter(
      (each) => each > start && each <= last,
    );
    const listed = ask({ kind: 'revisions', prefix: PREFIX, limit: 10_000 }) as {
      revisions: KvRevision[];
      floor?: number;
    };
    // A node that was removed, or has just joined, may lack the rule.
    if (listed.floor === undefined && last <= start) continue;
    deepStrictEqual(
      listed.revisions.map(({ revision }) => revision).toReversed(),
      changed.slice(-revisionsMax),
    );
    const floor = changed.at(-revisionsMax - 1) ?? start;
    for (let revision = floor; revision <= last; revision++) {
      const model = new Map<string, string>();
      for (const { kind, key, value } of events.filter((event) => event.revision <= revision))
        if (kind === 'delete') model.delete(key);
        else model.set(key, describe(key, value as KvRecord));
      const { entries } = ask({ ...RANGE, revision }) as { entries?: KvEntry[] };
      deepStrictEqual(
        { revision, keys: entries?.map((entry) => describe(entry.key, entry)) },
        { revision, keys: [...model.values()].toSorted() },
      );
      if (revision < compactedRevision) reads++;
    }
  }
  return reads;
}

function describe(key: string, { value, createRevision, modRevision, version }: KvRecord): string {
  return [key, Buffer.from(value).toString(), createRevision, modRevision, version].join(' ');
}
