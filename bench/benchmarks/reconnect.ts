import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LocalCluster } from '../../cluster/local-cluster.ts';
import { waitUntil } from '../../cluster/wait-until.ts';
import { type Client, connect } from '../../src/client/client.ts';
import { INSTANCE_TTL_DEFAULT_MS } from '../../src/core/machine/features/registry/registry-limits.ts';
import type { Bench, Benchmark, Measurements } from '../benchmark.ts';
import type { FleetOptions, FleetReport } from '../measure/client-fleet.ts';
import { exactCpuSeconds, usageOf } from '../measure/usage.ts';
import type { BuiltCommit } from '../targets/built-commit.ts';
import { SecuredKvorum } from '../targets/secured-kvorum.ts';

const FULL = {
  clients: 600,
  users: 20,
  standbyMs: 20_000,
  idleMs: 10_000,
  outageMs: 4_000,
  settleMs: INSTANCE_TTL_DEFAULT_MS + 2_000,
};
const QUICK = { clients: 6, users: 1, standbyMs: 0, idleMs: 1, outageMs: 0, settleMs: 0 };
/** Two to find the leader, and one for the standby connection to each follower. */
const RESTART_HANDSHAKES_MAX = 4;
const PROCESSES = 2;
const KEY = 'bench/version';
const TIMEOUT_MS = 180_000;

/**
 * Measures how a fleet returns to its cluster.
 *
 * @param other - a build to compare with
 */
export function reconnectBenchmark(other?: BuiltCommit & { readonly name: string }): Benchmark {
  return {
    name: 'reconnect',
    asks: `time until ${FULL.clients} clients with TLS and logins are back, after a leader's crash and a full restart`,
    rounds: 1,
    bars:
      other === undefined
        ? [
            {
              figure: 'restartHandshakes',
              wants: 'at most',
              bar: RESTART_HANDSHAKES_MAX,
              unit: 'per client',
            },
            { figure: 'critical', wants: 'at most', bar: 0, unit: 'instances' },
          ]
        : [
            { figure: 'crashMs', over: other.name, wants: 'at most', bar: 0.3 },
            { figure: 'restartMs', over: other.name, wants: 'at most', bar: 1.25 },
          ],
    begin: async (bench) => [
      { name: 'kvorum', measure: () => measure(bench, { library: resolve('dist/package/index.js') }) },
      ...(other === undefined ? [] : [{ name: other.name, measure: () => measure(bench, other) }]),
    ],
  };
}

/** Each measurement has its own cluster and fleet, because an idle fleet would slow down the other build. */
async function measure(
  bench: Bench,
  { library, program }: { readonly library: string; readonly program?: string },
): Promise<Measurements> {
  const { clients, users: userCount, standbyMs, idleMs, outageMs, settleMs } = bench.isQuick ? QUICK : FULL;
  const target = await bench.start(await SecuredKvorum.create({ firstPort: bench.nextPort(), program }));
  const { cluster, ca } = target;
  const { endpoints } = cluster;
  const access = { tls: { ca }, user: 'root', password: 'root' };
  await using admin = connect(endpoints, { ...access, timeoutMs: TIMEOUT_MS, onConnection: () => undefined });
  const users = Array.from({ length: userCount }, (_, at) => `user-${at}`);
  await admin.auth.addRole('fleet', { roles: ['writer', 'service'], write: ['registry'] });
  for (const user of users) await admin.auth.addUser(user, { roles: ['fleet'], password: user });
  const options: FleetOptions = { library, endpoints, ca, users, count: clients / PROCESSES, key: KEY };
  const fleet = Array.from({ length: PROCESSES }, () =>
    fork(new URL('../measure/client-fleet.ts', import.meta.url), [JSON.stringify(options)]),
  );
  try {
    await Promise.all(fleet.map(nextMessage));
    const critical = collectCritical(admin);
    const leader = await waitUntil(
      { what: 'a leader', timeoutMs: TIMEOUT_MS },
      async () => (await admin.status(cluster.addressOf(1))).leader,
    );
    // The clients open their standby connections within this time.
    await sleep(standbyMs);
    const idle = await measureFollower(cluster, admin, { leader, idleMs });
    bench.note(`key exchange: ${(await reportOf(fleet, '')).keyExchange}`);
    const recover = async (name: string, action: () => Promise<void>): Promise<Measurements> => {
      const before = await reportOf(fleet, name);
      const startMs = performance.now();
      await action();
      await admin.kv.put(KEY, name);
      await waitUntil(
        { what: 'all clients are back', timeoutMs: TIMEOUT_MS },
        async () => (await reportOf(fleet, name)).current === clients || undefined,
      );
      const durationMs = performance.now() - startMs;
      // Wait before counting handshakes: instances turn critical, and relays are replaced, only after the clients
      // have reconnected.
      await sleep(settleMs);
      const handshakes = (await reportOf(fleet, name)).handshakes - before.handshakes;
      return { [`${name}Ms`]: durationMs, [`${name}Handshakes`]: handshakes / clients };
    };
    const crash = await recover('crash', () => cluster.kill(leader));
    const crashCritical = critical.size;
    await cluster.killAll();
    await sleep(outageMs);
    const restart = await recover('restart', () => cluster.start());
    return { ...crash, crashCritical, ...restart, critical: critical.size, ...idle };
  } finally {
    for (const child of fleet) child.kill('SIGKILL');
    await cluster.killAll();
  }
}

/** Measures a follower's standby connections, its CPU time per second, and its memory. */
async function measureFollower(
  cluster: LocalCluster,
  admin: Client,
  { leader, idleMs }: { readonly leader: number; readonly idleMs: number },
): Promise<Measurements> {
  const { address = '', pid = 0 } = (await cluster.report()).find(({ id }) => id !== leader) ?? {};
  if (usageOf([pid]) === undefined) return {};
  const beforeSeconds = exactCpuSeconds([pid]);
  await sleep(idleMs);
  return {
    followerCpuMsPerSecond: ((exactCpuSeconds([pid]) - beforeSeconds) * 1e6) / idleMs,
    followerRssMib: usageOf([pid])?.rssMib ?? NaN,
    followerStandby: (await admin.status(address)).counts['standbyConnections'] ?? 0,
  };
}

/** Returns a growing set of the instances that turn critical. */
function collectCritical({ registry }: Client): ReadonlySet<string> {
  const ids = new Set<string>();
  void (async () => {
    for await (const { kind, instance } of registry.watch()) if (kind === 'critical') ids.add(instance.id);
  })();
  return ids;
}

async function reportOf(fleet: readonly ChildProcess[], value: string): Promise<FleetReport> {
  for (const child of fleet) child.send(value);
  const reports = (await Promise.all(fleet.map(nextMessage))) as FleetReport[];
  const sum = (field: 'current' | 'handshakes'): number =>
    reports.reduce((total, each) => total + each[field], 0);
  return {
    current: sum('current'),
    handshakes: sum('handshakes'),
    keyExchange: reports[0]?.keyExchange ?? '',
  };
}

async function nextMessage(child: ChildProcess): Promise<unknown> {
  return (await once(child, 'message', { signal: AbortSignal.timeout(TIMEOUT_MS) }))[0];
}
