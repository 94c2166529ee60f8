import { packBatch } from '../../src/core/machine/root/batch/batch-requests.ts';
import { MVCC_REQUESTS } from '../../src/core/machine/store/history/mvcc-requests.ts';
import type { KvPut } from '../../src/core/machine/store/keys/kv-types.ts';
import { LEASES } from '../../src/core/machine/store/keys/lease-requests.ts';
import { PASSWORD_HASH } from '../../src/testing/simulation/workloads/shop/login-traffic.ts';
import type { ServerFrame } from '../../src/wire/frames.ts';
import { keyOf, VALUE } from '../benchmarks/keys.ts';
import type { VirtualClient } from './virtual-client.ts';

/** A row of the report. Each step sends one message, and waits for its responses. */
export interface Operation {
  readonly description: string;
  /** Steps of a round. */
  readonly steps: number;
  /** Rounds before the counted one, in which V8 compiles the code. */
  readonly warmUpRounds: number;
  readonly perStep: number;
  /** Virtual time of a step, which determines the share of ticks and state writes. */
  readonly stepMs: number;
  /** Creates the records, and returns the function that encodes each step. */
  readonly prepare: (client: VirtualClient) => (step: number) => Uint8Array;
  /** Returns the number of successful operations that a response reports. */
  readonly countDone: (frame: ServerFrame) => number;
}

const KEYS = 10_000;
const INSTANCES = 1_000;
const BATCHES = 4;
/** Writes in a batch. Every release with batches accepts this many, also with options. */
const BATCH_WRITES = 128;
const HOUR_MS = 3_600_000;
const SERIAL = { steps: 2_000, warmUpRounds: 7, perStep: 1, stepMs: 1 } as const;
const BATCHED = { steps: 40, warmUpRounds: 5, perStep: BATCHES * BATCH_WRITES, stepMs: 5 } as const;

const SINGLE_PUT: Operation = {
  description: 'a put, one at a time',
  ...SERIAL,
  prepare: (client) => (step) => client.commands('kv', putOf(step)),
  countDone: countResults(({ kind }) => kind === 'put'),
};

const BATCHED_PUT: Operation = {
  description: `a put, ${BATCHED.perStep} at a time`,
  ...BATCHED,
  prepare: prepareBatches,
  // Each plain put has three numbers in the result of its batch.
  countDone: (frame) =>
    frame.kind === 'result' ? (frame.result as unknown[]).filter(Number.isInteger).length / 3 : 0,
};

export const OPERATIONS: Readonly<Record<string, Operation>> = {
  'single-put': SINGLE_PUT,
  'batched-put': BATCHED_PUT,
  'batched-put-with-ttl': {
    ...BATCHED_PUT,
    description: `a put with a TTL, ${BATCHED.perStep} at a time`,
    prepare: (client) => prepareBatches(client, (at) => ({ ...putOf(at), ttlMs: HOUR_MS })),
  },
  'single-put-beside-rules': besideRules(SINGLE_PUT),
  'batched-put-beside-rules': besideRules(BATCHED_PUT),
  get: {
    description: 'a linearizable get, one at a time',
    ...SERIAL,
    prepare: (client) => {
      putAll(client, KEYS, putOf);
      return (step) => client.query('kv', { kind: 'get', key: keyOf(step, KEYS) });
    },
    countDone: countResults(({ entry }) => Buffer.compare((entry as KvPut).value, VALUE) === 0),
  },
  'watch-event': {
    description: 'a batched put with its event',
    ...BATCHED,
    prepare: (client) => {
      client.watch('bench/');
      return prepareBatches(client);
    },
    countDone: (frame) => (frame.kind === 'watch-events' ? frame.events.length : 0),
  },
  heartbeat: {
    description: 'a registry heartbeat, one at a time',
    ...SERIAL,
    prepare: (client) => {
      for (let at = 0; at < INSTANCES; at++)
        client.run('registry', {
          kind: 'register',
          service: 'api',
          id: `i${at}`,
          address: '10.0.0.1',
          port: 80,
        });
      return (step) =>
        client.commands('registry', { kind: 'heartbeat', service: 'api', id: `i${step % INSTANCES}` });
    },
    countDone: countResults(({ kind }) => kind === 'alive'),
  },
  order: {
    description: 'an order, one at a time',
    ...SERIAL,
    steps: 700,
    prepare: prepareOrders,
    countDone: countResults(({ kind }) => kind === 'order'),
  },
  revocation: {
    description: `the revocation of a lease with ${KEYS} keys`,
    steps: 1,
    warmUpRounds: 1,
    perStep: 1,
    stepMs: 1,
    prepare: (client) => () => {
      const { id } = client.run<{ id: string }>(LEASES, { kind: 'grant', ttlMs: HOUR_MS });
      putAll(client, KEYS, (at) => ({ ...putOf(at), lease: id }));
      return client.commands(LEASES, { kind: 'revoke', id });
    },
    countDone: countResults(({ keys }) => keys === KEYS),
  },
};

/** Keeps the history of other prefixes, if the counted release can. One begins like the keys that are put. */
function besideRules(operation: Operation): Operation {
  const prepare: Operation['prepare'] = (client) => {
    if ('keep-prefix' in MVCC_REQUESTS.commands)
      for (const prefix of ['bench/config/', 'config/', 'flags/'])
        client.run(MVCC_REQUESTS.name, { kind: 'keep-prefix', prefix, revisionsMax: 100 });
    return operation.prepare(client);
  };
  return { ...operation, description: `${operation.description}, outside three kept prefixes`, prepare };
}

function putOf(sequence: number): KvPut {
  return { kind: 'put', key: keyOf(sequence, KEYS), value: VALUE };
}

function batchOf(first: number, length: number, put: (at: number) => KvPut): unknown {
  return packBatch(Array.from({ length }, (_, at) => put(first + at)));
}

function putAll(client: VirtualClient, count: number, put: (at: number) => KvPut): void {
  for (let first = 0; first < count; first += BATCH_WRITES)
    client.run('kv', batchOf(first, Math.min(BATCH_WRITES, count - first), put));
}

function prepareBatches(client: VirtualClient, put = putOf): (step: number) => Uint8Array {
  return (step) => {
    const firsts = Array.from({ length: BATCHES }, (_, at) => (step * BATCHES + at) * BATCH_WRITES);
    return client.commands('kv', ...firsts.map((first) => batchOf(first, BATCH_WRITES, put)));
  };
}

function prepareOrders(client: VirtualClient): (step: number) => Uint8Array {
  const mug = { kind: 'add-product', name: 'Mug', description: '', priceMinor: 1_250, stock: 1_000_000 };
  const { productId } = client.run<{ product: { productId: number } }>('shop', mug).product;
  const userIds = Array.from({ length: INSTANCES }, (_, at) => {
    const user = {
      kind: 'register-user',
      name: `u${at}`,
      email: `u${at}@example.org`,
      passwordHash: PASSWORD_HASH,
    };
    return client.run<{ user: { userId: number } }>('shop', user).user.userId;
  });
  const lines = [{ productId, quantity: 1 }];
  return (step) => client.commands('shop', { kind: 'place-order', userId: userIds[step % INSTANCES], lines });
}

function countResults(
  isDone: (result: Readonly<Record<string, unknown>>) => boolean,
): Operation['countDone'] {
  return (frame) => Number(frame.kind === 'result' && isDone(frame.result as Record<string, unknown>));
}
