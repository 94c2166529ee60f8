import { setTimeout as pause } from 'node:timers/promises';
import { Etcd3 } from 'etcd3';
import { connect } from '../../src/client/client.ts';
import { runAll } from '../measure/closed-load.ts';
import { type EtcdTarget, NO_CIRCUIT_BREAKER } from './etcd.ts';
import type { KvorumTarget } from './kvorum.ts';
import type { Servers } from './target.ts';

/** A client with the expensive operations that Kvorum and etcd have in common. */
export interface HeavyClient extends Servers {
  /** Where a light client connects. */
  readonly endpoints: readonly string[];
  put(key: string, value: Buffer): Promise<unknown>;
  /** Puts many keys quickly, to prepare a case. */
  fill(count: number, keyAt: (at: number) => string, value: Buffer, lease?: string): Promise<void>;
  /** Reads the first 10,000 keys with a prefix. */
  readPage(prefix: string): Promise<unknown>;
  replay(prefix: string, fromRevision: number, events: number): Promise<void>;
  deletePrefix(prefix: string): Promise<unknown>;
  /** Resolves once the history up to a revision is removed. */
  compact(revision: number): Promise<unknown>;
  grant(): Promise<string>;
  revoke(lease: string): Promise<unknown>;
  status(): Promise<{ readonly revision: number; readonly term: number }>;
}

const NO_SERVERS = { pids: [], directory: undefined, start: () => Promise.resolve() } as const;
const LEASE_SECONDS = 3_600;
/** etcd's default limit for the operations of a transaction is 128. */
const ETCD_TXN_PUTS = 100;

export function connectHeavyKvorum({ cluster }: KvorumTarget): HeavyClient {
  const { endpoints } = cluster;
  const client = connect(endpoints, { timeoutMs: 120_000 });
  const status = async (): Promise<{ revision: number; term: number; stateBytes: number }> => {
    const leader = cluster.addressOf(await cluster.readiness.waitUntilLed(60_000));
    return (await fetch(`http://${leader}/status`)).json() as ReturnType<typeof status>;
  };
  return {
    ...NO_SERVERS,
    name: 'kvorum',
    endpoints,
    status,
    stop: () => client.close(),
    put: (key, value) => client.kv.put(key, value),
    fill: (count, keyAt, value, lease) =>
      runAll(
        async (at) => {
          await client.kv.put(keyAt(at), value, lease === undefined ? {} : { lease: BigInt(lease) });
        },
        { count, inFlight: 1_000 },
      ),
    readPage: (prefix) => client.kv.range({ prefix }, { limit: 10_000 }),
    async replay(prefix, fromRevision, events) {
      let left = events;
      for await (const _ of client.watch({ prefix, fromRevision })) if (--left === 0) return;
    },
    deletePrefix: (prefix) => client.kv.deletePrefix(prefix),
    async compact(revision) {
      await client.past.compact(revision);
      for (let before = Infinity, bytes = Number.MAX_SAFE_INTEGER; bytes < before; await pause(500)) {
        before = bytes;
        bytes = (await status()).stateBytes;
      }
    },
    grant: async () => String((await client.leases.grant({ ttlMs: 1_000 * LEASE_SECONDS })).id),
    revoke: (lease) => client.leases.revoke(BigInt(lease)),
  };
}

export async function connectHeavyEtcd(target: EtcdTarget): Promise<HeavyClient> {
  const endpoints = [await target.leaderEndpoint()];
  const client = new Etcd3({
    hosts: endpoints,
    faultHandling: NO_CIRCUIT_BREAKER,
    grpcOptions: { 'grpc.max_receive_message_length': -1 },
  });
  return {
    ...NO_SERVERS,
    name: 'etcd',
    endpoints,
    stop: async () => client.close(),
    put: (key, value) => client.put(key).value(value).exec(),
    fill(count, keyAt, value, lease = '0') {
      const putBatch = async (batch: number): Promise<void> => {
        const success = Array.from({ length: ETCD_TXN_PUTS }, (_, at) => ({
          request_put: { key: Buffer.from(keyAt(batch * ETCD_TXN_PUTS + at)), value, lease },
        }));
        await client.kv.txn({ success });
      };
      return runAll(putBatch, { count: count / ETCD_TXN_PUTS, inFlight: 8 });
    },
    readPage: (prefix) => client.getAll().prefix(prefix).limit(10_000).exec(),
    async replay(prefix, fromRevision, events) {
      const watcher = client.watch().prefix(prefix).startRevision(String(fromRevision)).watcher();
      let left = events;
      await new Promise<void>((resolve, reject) => {
        watcher.on('error', reject).on('data', (response) => {
          left -= response.events.length;
          if (left <= 0) resolve();
        });
      });
      await watcher.cancel();
    },
    deletePrefix: (prefix) => client.delete().prefix(prefix).exec(),
    compact: (revision) => client.kv.compact({ revision, physical: true }),
    grant: async () => (await client.leaseClient.leaseGrant({ TTL: LEASE_SECONDS })).ID,
    revoke: (ID) => client.leaseClient.leaseRevoke({ ID }),
    async status() {
      const { header, raftTerm } = await client.maintenance.status();
      return { revision: Number(header.revision), term: Number(raftTerm) };
    },
  };
}
