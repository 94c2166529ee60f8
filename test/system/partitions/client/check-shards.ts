/**
 * A child process on the virtual platform: members of a group of shards join, pause, crash and leave under faults. Each
 * owner increments its shard's counter by a read and a fenced write.
 */

import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { type Client, connect } from '../../../../src/client/client.ts';
import type { ShardScope } from '../../../../src/client/lock/shards/owned-shards.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { checkProperty, describeFailure } from '../../../support/check-property.ts';
import { injectFault } from '../../../support/virtual/inject-fault.ts';
import { VirtualCluster } from '../../../support/virtual/virtual-cluster.ts';
import { idle, VirtualProcess } from '../../../support/virtual/virtual-process.ts';
import { World } from '../../../support/virtual/world.ts';
import { clientFaults, nodeFaults, timed } from './generate-acts.ts';
import { RECOVERY_MS } from './time-bounds.ts';
import { hostOfApp } from './topology.ts';

const TTL_MS = 4_000;
const STOP_MS = 1_000;
/** Time between an owner's read and its write. */
const THINK_MS = 700;
const NO_DEADLINE = { timeoutMs: Infinity };

interface Member {
  readonly id: string;
  readonly process: VirtualProcess;
  readonly stop: AbortController;
  readonly scopes: Set<ShardScope>;
}

const plans = fc.record({
  seed: fc.noShrink(fc.nat()),
  count: fc.constantFrom(1, 3, 5),
  steps: fc.array(
    fc.record({
      afterMs: fc.constantFrom(0, 5, 300, 2_000, 6_000),
      member: fc.nat(3),
      act: fc.oneof(
        fc.constantFrom('join', 'join', 'leave', 'crash', 'restart' as const),
        timed(fc.constant({ kind: 'pause-client' } as const), 1_500, 7_000),
        timed(fc.oneof(nodeFaults, clientFaults), 300, 1_500, 7_000),
      ),
    }),
    { minLength: 3, maxLength: 10 },
  ),
});

type Plan = typeof plans extends fc.Arbitrary<infer Value> ? Value : never;

/** An owner is paused for longer than its lease, between a read and a write. */
const PAUSED_OWNER: Plan = {
  seed: 1,
  count: 3,
  steps: [{ afterMs: 6_000, member: 0, act: { kind: 'pause-client', forMs: 9_000 } }],
};

const request = JSON.parse(process.argv[2]!) as Readonly<Record<'nodes' | 'seed' | 'cases', number>>;
const details = await checkProperty(fc.property(plans, runCase), {
  seed: request.seed,
  numRuns: request.cases,
  examples: [[PAUSED_OWNER]],
});
console.info(JSON.stringify({ cases: details.numRuns, failure: await describeFailure(details) }));

async function runCase({ seed, count, steps }: Plan): Promise<void> {
  const world = new World({ seed, latencyMs: 1 });
  const cluster = new VirtualCluster(world, request.nodes, { limits: { stateWriteTicks: 20 } });
  await world.run(async () => {
    const all: Member[] = [];
    const join = (id = `member-${all.length}`): void =>
      void all.push(startMember(id, world.spawn(hostOfApp(all.length)), cluster, { count, all }));
    const live = (): Member[] => all.filter(({ process, stop }) => !process.isDead && !stop.signal.aborted);
    const leaving = new Set<Member>();
    const heals: Promise<void>[] = [];
    join();
    join();
    for (const { afterMs, member: at, act } of steps) {
      await idle(afterMs);
      const members = live().filter((each) => !leaving.has(each));
      const member = members[at % members.length]!;
      if (typeof act === 'object') {
        const clients = members.map(({ process }) => process);
        const heal = injectFault(act, { cluster, client: member.process, clients });
        heals.push(idle(act.forMs).then(heal));
        continue;
      }
      if (act === 'crash' || act === 'restart') member.process.kill();
      if (act === 'leave') {
        leaving.add(member);
        member.process.run(() => member.stop.abort());
      }
      if (act === 'restart') join(member.id);
      else if (act === 'join' || members.length === 1) join();
    }
    await Promise.all(heals);
    await idle(RECOVERY_MS + 2 * TTL_MS + STOP_MS);
    await using client = connect(cluster.endpoints);
    await checkShares(client, count, live());
    await checkCounters(client, count);
  });
}

function startMember(
  id: string,
  process: VirtualProcess,
  { endpoints }: VirtualCluster,
  { count, all }: { readonly count: number; readonly all: readonly Member[] },
): Member {
  const member = { id, process, stop: new AbortController(), scopes: new Set<ShardScope>() };
  process.run(async () => {
    await using client = connect(endpoints, { onConnection: () => undefined });
    const work = async (scope: ShardScope): Promise<void> => {
      const rival = all.find((other) => !other.process.isPaused && workedOn(other).includes(scope.shard));
      if (rival !== undefined) fail(new Error(`${id} and ${rival.id} both own shard ${scope.shard}`));
      member.scopes.add(scope);
      while (!scope.signal.aborted) await increment(client, scope);
    };
    const options = {
      id,
      ttlMs: TTL_MS,
      stopMs: STOP_MS,
      signal: member.stop.signal,
      signals: false,
      onError,
    };
    await client.locks.shards('counters', count).run(work, options).catch(fail);
  });
  return member;
}

/** Ends the case. A plain `throw` would only reach the member's own error handling. */
function fail(error: unknown): void {
  VirtualProcess.current.run(() => {
    throw error;
  });
}

function onError(error: unknown): void {
  if (!(error instanceof StoreError)) fail(error);
}

/** Passes no signal, so that only the fence stops a former owner's write. */
async function increment(client: Client, { shard, fence }: ShardScope): Promise<void> {
  const key = `counter/${shard}`;
  const value = Number((await client.kv.get(key, NO_DEADLINE))?.text() ?? 0);
  await idle(THINK_MS);
  await client.kv.put(key, String(value + 1), { ...NO_DEADLINE, fence });
}

function workedOn({ process, scopes }: Member): number[] {
  return process.isDead ? [] : [...scopes].filter(({ signal }) => !signal.aborted).map(({ shard }) => shard);
}

async function checkShares(client: Client, count: number, members: readonly Member[]): Promise<void> {
  const owners = await client.locks.shards('counters', count).owners(NO_DEADLINE);
  const shares = members.map(({ id }) => owners.filter((owner) => owner.id === id).map(({ shard }) => shard));
  const sizes = shares.map(({ length }) => length);
  assert.equal(shares.flat().length, count, `live members own ${JSON.stringify(shares)}`);
  assert(Math.max(...sizes) - Math.min(...sizes) <= 1, `the shares are uneven: ${JSON.stringify(shares)}`);
  assert.deepEqual(
    members.map((member) => workedOn(member).sort((a, b) => a - b)),
    shares,
  );
}

/** A key's version counts its puts, so a counter that has lost an update is below its version. */
async function checkCounters(client: Client, count: number): Promise<void> {
  const { entries } = await client.kv.range({ prefix: 'counter/' }, NO_DEADLINE);
  assert.equal(entries.length, count);
  for (const entry of entries)
    assert.equal(Number(entry.text()), entry.version, `${entry.key} lost an update`);
}
