/** The stores of the benchmark `stores`. Each is filled with keys, and has its fastest client in a process of its own. */

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { LocalCluster } from '../../cluster/local-cluster.ts';
import type { connect } from '../../src/client/client.ts';
import { present } from '../../src/lib/base/assert.ts';
import type { Bench } from '../benchmark.ts';
import { fill, keyOf, VALUE } from '../benchmarks/keys.ts';
import { measureCalls, messageOf } from '../measure/h2load.ts';
import type { KeyClientOptions } from '../measure/key-client.ts';
import { usageOf } from '../measure/usage.ts';
import { EtcdTarget } from './etcd.ts';
import { KvorumTarget } from './kvorum.ts';
import { SecuredKvorum } from './secured-kvorum.ts';
import type { KeyLoad, KeyLoadResult, Servers } from './target.ts';
import { ZooKeeperTarget } from './zookeeper.ts';

export interface KeyStore {
  readonly name: string;
  readonly kind: 'build' | 'etcd' | 'zookeeper';
  readonly servers: Servers;
  /** Resident memory of the largest server before it had keys. */
  readonly idleMib: number;
  run(load: KeyLoad): Promise<KeyLoadResult>;
}

export interface BuildOptions {
  readonly name: string;
  /** Path of the build's library, in `dist/package` of its checkout. */
  readonly library: string;
  /** Whether the cluster has TLS and RBAC. */
  readonly isSecured: boolean;
}

/** The most connections that a `KeyLoad` may have. */
export const CONNECTIONS_MAX = 4;
/** Puts in a batch that is formed by hand, as in ZooKeeperDriver.java. */
const MULTI_PUTS = 64;
const KEY_CLIENT = fileURLToPath(new URL('../measure/key-client.ts', import.meta.url));

/** Starts a build of Kvorum. Its own `LocalCluster` starts the nodes, so that they get its flags for V8 and `malloc`. */
export async function startBuild(
  bench: Bench,
  { name, library, isSecured }: BuildOptions,
): Promise<KeyStore> {
  const url = pathToFileURL(library);
  const exported = (await import(url.href)) as { readonly connect: typeof connect };
  const source = (await import(new URL('../../cluster/local-cluster.ts', url).href)) as {
    readonly LocalCluster: typeof LocalCluster;
  };
  const options = { firstPort: bench.nextPort(), connect: exported.connect, clusters: source.LocalCluster };
  const servers = await bench.start(await (isSecured ? SecuredKvorum : KvorumTarget).create(options));
  const idleMib = rssMibOf(servers);
  await fill(servers, bench);
  const run = await startKeyClient(bench, {
    library,
    endpoints: servers.cluster.endpoints,
    access: servers instanceof SecuredKvorum ? servers.access : {},
    connections: CONNECTIONS_MAX,
    keys: bench.keys,
  });
  return { name, kind: 'build', servers, idleMib, run };
}

export async function startZooKeeper(bench: Bench): Promise<KeyStore> {
  const servers = await bench.start(await ZooKeeperTarget.create(bench.nextPort()));
  const idleMib = rssMibOf(servers);
  await servers.prepareLoad(bench.keys, CONNECTIONS_MAX);
  return { name: servers.name, kind: 'zookeeper', servers, idleMib, run: (load) => servers.run(load) };
}

/** Starts etcd for h2load, which cannot run a load of the kind `watch`. */
export async function startEtcd(bench: Bench): Promise<KeyStore> {
  const servers = await bench.start(await EtcdTarget.create(bench.nextPort()));
  const idleMib = rssMibOf(servers);
  await fill(servers, bench);
  const keys = Array.from({ length: MULTI_PUTS }, (_, at) => Buffer.from(keyOf(at, bench.keys)));
  return {
    name: servers.name,
    kind: 'etcd',
    servers,
    idleMib,
    run: (load) => runOnEtcd(servers, keys, load),
  };
}

/** Returns the resident memory of the largest server. */
export function rssMibOf({ pids }: Servers): number {
  return usageOf(pids)?.rssMib ?? NaN;
}

/** h2load repeats one request, so a put or a get always has the same key, and a batch the same keys. */
async function runOnEtcd(
  store: EtcdTarget,
  keys: readonly Uint8Array[],
  { kind, inFlight, durationMs }: KeyLoad,
): Promise<KeyLoadResult> {
  const load = { url: await store.leaderEndpoint(), inFlight, durationMs };
  const key = present(keys[0], 'there are keys');
  const revision = (): Promise<number> => store.revision();
  if (kind === 'put') {
    const message = messageOf('PutRequest', { key, value: VALUE });
    return measureCalls({ ...load, path: '/etcdserverpb.KV/Put', message }, revision);
  }
  if (kind === 'multi') {
    const message = messageOf('TxnRequest', {
      success: keys.map((each) => ({ request_put: { key: each, value: VALUE } })),
    });
    const batches = { ...load, inFlight: inFlight / MULTI_PUTS, path: '/etcdserverpb.KV/Txn', message };
    const result = await measureCalls(batches, revision);
    return { ...result, perSecond: MULTI_PUTS * result.perSecond };
  }
  const message = messageOf('RangeRequest', { key, serializable: kind === 'stale-get' });
  return measureCalls({ ...load, path: '/etcdserverpb.KV/Range', message });
}

/** Starts the process of a build's clients, and returns the function that runs a load there. */
async function startKeyClient(bench: Bench, options: KeyClientOptions): Promise<KeyStore['run']> {
  const child = fork(KEY_CLIENT, [JSON.stringify(options)], { execArgv: [] });
  const exited = new AbortController();
  child.once('exit', () => exited.abort(new Error('the process of the clients has exited')));
  const response = async (): Promise<unknown> => (await once(child, 'message', { signal: exited.signal }))[0];
  await bench.start({
    name: 'clients',
    pids: [],
    directory: undefined,
    start: async () => {
      await response();
    },
    stop: async () => void child.kill(),
  });
  return async (load) => {
    child.send(load);
    return (await response()) as KeyLoadResult;
  };
}
