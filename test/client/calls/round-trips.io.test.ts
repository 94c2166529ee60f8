/** Counts the round trips between regions that `src/docs/operations/multi-region.md` states. */

import { EventEmitter, once } from 'node:events';
import { expect, test } from 'vitest';
import { connect, defineJob, field, type ReadOptions } from '../../../src/index.ts';
import { run } from '../../cli/run-cli.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { freePorts } from '../../support/free-ports.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';
import { LockstepNetwork } from '../lockstep-network.ts';

/** For a client beside the leader, and beside a follower. */
const ROUND_TRIPS_MAX = {
  put: [1, 2],
  get: [1, 2],
  'lease read': [0, 1],
  'stale read': [0, 1],
  'get from nearest': [1, 2],
  'stale read from nearest': [0, 0],
  'put to watch event': [1, 2],
  lock: [1, 2],
  'lock handover': [1, 2],
  'job, send to start': [2, 4],
  'connect and get': [1, 4],
  'connect and put': [2, 5],
  'connect and stale read from nearest': [0, 0],
  'kvorum put': [2, 6],
} as const;
/** The lowest count is the operation's own, since a heartbeat can add steps while it waits for a timer or a file. */
const SAMPLES = 5;
const TIMING = { heartbeatTicks: 100, electionTicksMin: 400, electionTicksMax: 800 };
const PATIENT = { timeoutMs: 60_000, silenceMaxMs: 60_000 };
const NEAREST = { consistency: 'stale', from: 'nearest' } as const;
const JOB = defineJob('job', { fields: { n: field.integer() } });

type Operation = keyof typeof ROUND_TRIPS_MAX;

async function countAll(
  network: LockstepNetwork,
  endpoints: readonly string[],
): Promise<Map<Operation, number>> {
  const counts = new Map<Operation, number>();
  const count = async (name: Operation, action: () => Promise<unknown>): Promise<void> => {
    counts.set(name, Math.min(counts.get(name) ?? Infinity, await network.count(action)));
  };
  await using client = connect(endpoints, PATIENT);
  await using other = connect(endpoints, PATIENT);
  const get = (options: ReadOptions) => () => client.kv.get('k', options);
  const watch = other.watch({ key: 'watched' });
  const jobs = new EventEmitter();
  other.job(JOB).work(() => void jobs.emit('start'));
  await other.kv.put('k', 'v');
  for (let sample = 0; sample < SAMPLES; sample++) {
    await count('put', () => client.kv.put('k', 'v'));
    await count('get', get({}));
    // A leader may hold no lease until a read has asked for one.
    await client.kv.get('k', { consistency: 'lease' });
    await count('lease read', get({ consistency: 'lease' }));
    await count('stale read', get({ consistency: 'stale' }));
    await count('get from nearest', get({ from: 'nearest' }));
    await count('stale read from nearest', get(NEAREST));
    await count('put to watch event', () => Promise.all([watch.next(), client.kv.put('watched', 'v')]));
    let held: AsyncDisposable;
    await count('lock', async () => (held = await client.locks.mutex('m').lock()));
    const next = other.locks.mutex('m').lock();
    await count('lock handover', () => Promise.all([held[Symbol.asyncDispose](), next]));
    await (await next)[Symbol.asyncDispose]();
    await count('job, send to start', () =>
      Promise.all([once(jobs, 'start'), client.job(JOB).send({ n: 1 })]),
    );
    const countFirst = async (
      name: Operation,
      call: (kv: typeof client.kv) => Promise<unknown>,
    ): Promise<void> => {
      let fresh: typeof client | undefined;
      await count(name, () => call((fresh = connect(endpoints, PATIENT)).kv));
      await fresh?.close();
    };
    await countFirst('connect and get', (kv) => kv.get('k'));
    await countFirst('connect and put', (kv) => kv.put('k', 'v'));
    await countFirst('connect and stale read from nearest', (kv) => kv.get('k', NEAREST));
    await count('kvorum put', async () => {
      const { stdout } = await run(['put', 'k', 'v', '--endpoints', endpoints.join(',')]);
      expect(stdout).toContain('revision');
    });
  }
  return counts;
}

test('no operation takes more round trips than the manual states', async () => {
  await using network = new LockstepNetwork();
  await using cluster = await InProcessCluster.create(3, { pingMs: 60_000 });
  const ports = await freePorts(3);
  for (const { id, address } of cluster.members)
    await network.add(id, Number(address.split(':')[1]), ports[id - 1]!);
  for (const { id } of cluster.members)
    await cluster.startNode(id, { listen: `127.0.0.1:${ports[id - 1]}`, ...TIMING });
  const leader = await cluster.leader();
  await until('the latest version', () => {
    const { clusterVersion, protocol } = cluster.nodes.get(leader)!.status();
    return clusterVersion === protocol;
  });
  // A client's survey for the nearest node skips a follower that lacks the cluster's number.
  await cluster.untilNumbered();
  // For clients, only distance takes time.
  using clock = StoppedClock.ofClients();
  network.onStep = () => clock.advance(1);
  for (const [column, region] of [leader, (leader % 3) + 1].entries()) {
    network.clientRegion = region;
    const endpoints = [...new Set([region, 1, 2, 3])].map((id) => cluster.address(id));
    const counts = await countAll(network, endpoints);
    // No put can take fewer, so the network does count.
    expect(counts.get('put')).toBe(ROUND_TRIPS_MAX.put[column]);
    for (const [name, count] of counts)
      expect.soft(count, `${name}, column ${column}`).toBeLessThanOrEqual(ROUND_TRIPS_MAX[name][column]!);
  }
});
