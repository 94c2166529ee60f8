/**
 * A child process on the virtual platform: runs generated programs of several clients on `memoryStore`, and with the
 * shipped client on a node. Its clock is virtual, so that TTLs can expire there too.
 */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import * as fc from 'fast-check';
import { type Client, connect } from '../../../src/client/client.ts';
import type { Lease } from '../../../src/client/lease/lease.ts';
import type { HeldLock } from '../../../src/client/lock/held-lock.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { checkProperty, describeFailure } from '../../support/check-property.ts';
import { VirtualCluster } from '../../support/virtual/virtual-cluster.ts';
import { idle } from '../../support/virtual/virtual-process.ts';
import { World } from '../../support/virtual/world.ts';

// All steps of a program take less than two thirds of a TTL on the node, and no sum of waits is near a deadline.
const TTL_MS = 60_000;
const WAIT_MS = 90_000;
const DEREGISTER_AFTER_MS = 160_000;
const STEP_MS = 1_500;
const CLIENTS = ['a', 'b', 'c'];
const SHARDS = 6;

/** One process of a program. */
interface Process {
  run(action: (client: Client) => Promise<unknown>): void;
  crash(): void;
  pause(): void;
  resume(): void;
}

interface Platform {
  readonly observer: Client;
  spawn(at: number): Process;
  wait(): Promise<void>;
  settle(): Promise<void>;
}

/** What a process has. */
interface Held {
  lease?: Lease;
  lock?: HeldLock | undefined;
  isMember?: true;
  isRegistered?: true;
  keys?: ReadonlyMap<string, unknown>;
  instances?: ReadonlyMap<string, { readonly status: string }>;
}

const CALLS: Record<string, (client: Client, held: Held, id: string) => Promise<unknown>> = {
  put: async (client, _, id) => (await client.kv.put('key/shared', id)).kind,
  lease: async (client, held, id) => {
    held.lease = await client.leases.grant({ ttlMs: TTL_MS });
    await client.kv.put(`key/${id}`, id, { lease: held.lease });
  },
  lock: async (client, held) => {
    const lock = await client.locks.mutex('mutex').tryLock({ ttlMs: TTL_MS, program: 'app' });
    held.lock = lock ?? held.lock;
    return lock !== undefined;
  },
  unlock: async (_, { lock }) => lock?.release(),
  fenced: async (client, { lock }, id) =>
    lock && (await client.kv.put('key/fenced', id, { fence: lock.fence })).kind,
  register: async (client, held, id) => {
    if (held.isRegistered) return;
    held.isRegistered = true;
    const times = { ttlMs: TTL_MS, deregisterAfterMs: DEREGISTER_AFTER_MS };
    await client.registry.register({ service: 'api', id, address: id, port: 1, ...times });
  },
  mirror: async (client, held) => {
    held.keys = client.mirror('key/', { decode: (entry) => entry.text() });
    held.instances = client.registry.mirror('api');
  },
  shards: async (client, held, id) => {
    if (held.isMember) return;
    held.isMember = true;
    const options = { id, ttlMs: TTL_MS, signals: false };
    void client.locks.shards('work', SHARDS).run(({ signal }) => once(signal, 'abort'), options);
  },
};

const programs = fc.array(
  fc.record({
    at: fc.nat(CLIENTS.length - 1),
    act: fc.constantFrom(
      ...Object.keys(CALLS),
      'crash',
      'pause',
      'pause',
      'resume',
      'resume',
      'wait',
      'wait',
    ),
  }),
  { minLength: 8, maxLength: 20, size: 'max' },
);

type Program = typeof programs extends fc.Arbitrary<infer Value> ? Value : never;

const { seed, cases } = JSON.parse(process.argv[2]!) as { readonly seed: number; readonly cases: number };
const details = await checkProperty(fc.property(programs, compare), { seed, numRuns: cases });
console.info(JSON.stringify({ cases: details.numRuns, failure: await describeFailure(details) }));

async function compare(program: Program): Promise<void> {
  const world = new World({ seed: 1, latencyMs: 1 });
  const cluster = new VirtualCluster(world, 1, { limits: { stateWriteTicks: 20 } });
  await world.run(async () => {
    const onNode = await runProgram(program, await nodePlatform(world, cluster));
    const platform = memoryPlatform();
    assert.deepEqual(await runProgram(program, platform), onNode);
    await platform.observer.close();
  });
}

/** Returns the results of the calls, and what the cluster and the running clients show after each step. */
async function runProgram(program: Program, platform: Platform): Promise<unknown[]> {
  const apps = CLIENTS.map((id, at) => ({
    id,
    process: platform.spawn(at),
    held: {} as Held,
    state: 'running',
  }));
  const trace: unknown[] = [];
  for (const { at, act } of program) {
    const app = apps[at]!;
    const call = CALLS[act];
    if (act === 'wait') await platform.wait();
    else if (app.state === 'crashed') continue;
    else if (call === undefined) {
      app.process[act as 'crash' | 'pause' | 'resume']();
      app.state = { crash: 'crashed', pause: 'paused' }[act] ?? 'running';
    } else if (app.state === 'running' || act === 'fenced')
      app.process.run(async (client) => {
        const result = await call(client, app.held, app.id).catch((error: StoreError) => error.code);
        if (app.state !== 'crashed' && result !== undefined)
          trace.push(`${app.id} ${act}: ${JSON.stringify(result)}`);
      });
    await platform.settle();
    const running = apps.filter(({ state }) => state === 'running');
    trace.push({
      act,
      ...(await observe(platform.observer)),
      held: running.map(({ held }) => describe(held)),
    });
  }
  return trace;
}

async function observe({ kv, locks, registry }: Client): Promise<object> {
  const owners = await locks.shards('work', SHARDS).owners();
  return {
    keys: (await kv.range({ prefix: 'key/' })).entries.map((entry) => `${entry.key}=${entry.text()}`),
    isLocked: (await locks.get('mutex')) !== undefined,
    instances: (await registry.lookup('api')).map(({ id, status }) => `${id} ${status}`),
    // Which shards a member has depends on the order in which leases expire, but not how many.
    owners: owners.map(({ id }) => id).sort(),
  };
}

function describe({ lease, lock, keys = new Map(), instances = new Map() }: Held): object {
  return {
    lost: [lease?.signal.aborted, lock?.signal.aborted],
    keys: Object.fromEntries(keys),
    instances: Object.fromEntries(Array.from(instances, ([id, { status }]) => [id, status])),
  };
}

function memoryPlatform(): Platform {
  const store = memoryStore({ time: 'virtual' });
  return {
    observer: store,
    spawn() {
      const client = store.connect();
      return { ...client, run: (action) => void action(client) };
    },
    wait: async () => store.advance(WAIT_MS),
    settle: () => store.settled(),
  };
}

async function nodePlatform(world: World, { endpoints }: VirtualCluster): Promise<Platform> {
  const options = { onConnection: () => undefined };
  const observer = connect(endpoints, options);
  await observer.ready({ timeoutMs: Infinity });
  return {
    observer,
    spawn(at) {
      const process = world.spawn(`127.0.1.${at + 1}`);
      let client: Client | undefined;
      return {
        run: (action) => process.run(() => action((client ??= connect(endpoints, options)))),
        crash: () => process.kill(),
        pause: () => process.pause(),
        resume: () => process.resume(),
      };
    },
    wait: () => idle(WAIT_MS),
    settle: () => idle(STEP_MS),
  };
}
