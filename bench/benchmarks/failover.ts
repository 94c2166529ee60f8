import type { Bench, Benchmark, Subject } from '../benchmark.ts';
import { measureFailover } from '../measure/failover.ts';
import { EtcdTarget } from '../targets/etcd.ts';
import { KvorumTarget } from '../targets/kvorum.ts';
import { PEER_NAMES } from '../targets/peers.ts';
import type { StoreTarget } from '../targets/target.ts';
import { ZooKeeperTarget } from '../targets/zookeeper.ts';

const DISTANT_RTT_MS = 150;
/** etcd's default election timeout: at least 1,000 ms, and at most twice that. */
const ELECTION_MS = 1_000;
const SHORT_ELECTION_MS = 400;

/**
 * Measures the failover time: how long no node accepts a put after the leader fails. All stores have the same
 * election timeout. Their clients know all nodes, and have no circuit breaker.
 */
export const FAILOVER_BENCHMARK: Benchmark = {
  name: 'failover',
  asks: `time to the next put after kill -9 of the leader, the same at ${DISTANT_RTT_MS} ms, and after SIGSTOP`,
  bars: [
    { figure: 'pauseMs', over: PEER_NAMES, wants: 'at most', bar: 0.2 },
    { figure: 'distantPauseMs', over: PEER_NAMES, wants: 'at most', bar: 0.8 },
    { figure: 'silentPauseMs', over: PEER_NAMES, wants: 'at most', bar: 0.8 },
  ],
  rounds: 5,
  begin: async (bench) => {
    const subjects = [await startCases(bench, createOwn)];
    if (bench.hasPeer('etcd'))
      subjects.push(await startCases(bench, (port, rttMs) => EtcdTarget.create(port, rttMs)));
    if (bench.hasPeer('zookeeper')) subjects.push(await startZooKeeper(bench));
    subjects.push(withLeaseReads(await bench.start(await createOwn(bench.nextPort(), 0))));
    const short = await bench.start(await createOwn(bench.nextPort(), 0, SHORT_ELECTION_MS));
    const measure = async () => ({ silentPauseMs: await measureFailover(short, 'SIGSTOP') });
    return [...subjects, { name: `timeout of ${SHORT_ELECTION_MS} ms`, measure }];
  },
};

function createOwn(firstPort: number, rttMs: number, electionMs = ELECTION_MS): Promise<KvorumTarget> {
  const nodeFlags = [`--election-ms=${electionMs}`, '--heartbeat-ms=100'];
  return KvorumTarget.create({ firstPort, rttMs, nodeFlags });
}

async function startCases(
  bench: Bench,
  create: (firstPort: number, rttMs: number) => Promise<StoreTarget>,
): Promise<Subject> {
  const local = await bench.start(await create(bench.nextPort(), 0));
  const distant = await bench.start(await create(bench.nextPort(), DISTANT_RTT_MS));
  return {
    name: local.name,
    measure: async () => ({
      pauseMs: await measureFailover(local, 'SIGKILL'),
      distantPauseMs: await measureFailover(distant, 'SIGKILL'),
      silentPauseMs: await measureFailover(local, 'SIGSTOP'),
    }),
  };
}

async function startZooKeeper(bench: Bench): Promise<Subject> {
  const store = await bench.start(await ZooKeeperTarget.create(bench.nextPort(), ELECTION_MS));
  return {
    name: store.name,
    measure: async () => ({
      pauseMs: await measureFailover(store, 'SIGKILL'),
      silentPauseMs: await measureFailover(store, 'SIGSTOP'),
    }),
  };
}

/** This case has its own cluster, because a lease read keeps the leader lease in use for a minute. */
function withLeaseReads(store: KvorumTarget): Subject {
  return {
    name: 'lease reads',
    measure: async () => {
      await store.client.kv.get('failover', { consistency: 'lease' });
      return { pauseMs: await measureFailover(store, 'SIGKILL') };
    },
  };
}
