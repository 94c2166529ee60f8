import { randomBytes, randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { Benchmark, Measurements, Subject } from '../benchmark.ts';
import { besidePacedCalls } from '../measure/beside-paced-puts.ts';
import { runAll } from '../measure/closed-load.ts';
import { EtcdTarget } from '../targets/etcd.ts';
import { connectHeavyEtcd, connectHeavyKvorum, type HeavyClient } from '../targets/heavy-clients.ts';
import { KvorumTickets } from '../targets/kvorum-tickets.ts';
import { KvorumTarget } from '../targets/kvorum.ts';

/** The light client makes 200 puts and 20 gets per second, with default options. */
const LIGHT_LOAD = { perSecond: 220, getEvery: 11 } as const;
const VALUE = randomBytes(256);
const SMALL_VALUE = VALUE.subarray(0, 64);
/** Time for the nodes to finish their work after a load, in ms. */
const REST_MS = 500;
/** Fraction of its size at which a case runs to warm the cluster up, and in a quick run. */
const SMALL_SCALE = 1 / 50;

interface Setting {
  readonly client: HeavyClient;
  /** A prefix that no other case uses. */
  readonly prefix: string;
  /** The first revision of this case. */
  readonly revision: number;
  readonly scale: number;
}

type Work = () => Promise<unknown>;

/** Each case prepares its data, and returns the heavy client's work. */
const CASES: Readonly<Record<string, (setting: Setting) => Promise<Work> | Work>> = {
  quiet:
    ({ scale }) =>
    () =>
      pause(2_000 * scale),
  flood:
    ({ client, prefix, scale }) =>
    () =>
      repeat(50_000 * scale, 5_000, (at) => client.put(prefix + (at % 10_000), VALUE)),
  async replay({ client, prefix, revision, scale }) {
    await client.fill(200_000 * scale, (at) => prefix + (at % (10_000 * scale)), VALUE);
    return () => client.replay(prefix, revision, 200_000 * scale);
  },
  async 'replay-deleted'(setting) {
    const { client, prefix, revision, scale } = await fillKeys(setting, 10_000);
    await client.deletePrefix(prefix);
    return () => client.replay(prefix, revision, 20_000 * scale);
  },
  async resume({ client, prefix, revision, scale }) {
    await client.fill(100_000 * scale, (at) => `${prefix}${at % 100}/${at}`, SMALL_VALUE);
    const apart = ((await client.status()).revision - revision) / 400;
    return () =>
      repeat(100, 100, (at) =>
        client.replay(`${prefix}${at}/`, revision + Math.floor(at * apart), 500 * scale),
      );
  },
  async scans(setting) {
    const { client, prefix, scale } = await fillKeys(setting, 10_000);
    return () => repeat(100 * scale, 8, () => client.readPage(prefix));
  },
  async deletion(setting) {
    const { client, prefix } = await fillKeys(setting, 500_000);
    return () => client.deletePrefix(prefix);
  },
  /** Removes the history of the cases above. */
  compaction:
    ({ client }) =>
    async () =>
      client.compact((await client.status()).revision),
  async revocation({ client, prefix, scale }) {
    const leases = [await client.grant(), await client.grant()];
    for (const [nth, lease] of leases.entries())
      await client.fill(50_000 * scale, (at) => `${prefix}${nth}/${at}`, SMALL_VALUE, lease);
    return () => Promise.all(leases.map((lease) => client.revoke(lease)));
  },
  'large-values'({ client, prefix, scale }) {
    const value = randomBytes(1_000_000);
    return () => repeat(300 * scale, 32, (at) => client.put(prefix + (at % 50), value));
  },
};

/** Measures what each kind of heavy client costs a light one in another process. */
export const NEIGHBOURS_BENCHMARK: Benchmark = {
  name: 'neighbours',
  asks: 'latency of a light client beside a heavy one',
  bars: [],
  rounds: 1,
  async begin(bench) {
    const target = await bench.start(await KvorumTarget.create({ firstPort: bench.nextPort() }));
    const kvorumClient = await bench.start(connectHeavyKvorum(target));
    const clients = [kvorumClient];
    if (bench.hasPeer('etcd'))
      clients.push(
        await bench.start(
          await connectHeavyEtcd(await bench.start(await EtcdTarget.create(bench.nextPort()))),
        ),
      );
    const scale = bench.isQuick ? SMALL_SCALE : 1;
    const subjects: Subject[] = [];
    for (const [name, prepare] of Object.entries(CASES)) {
      for (const client of clients) {
        await (
          await prepare(await newSetting(client, SMALL_SCALE))
        )();
        const measure = async (): Promise<Measurements> =>
          measureBeside(client, await prepare(await newSetting(client, scale)));
        subjects.push({ name: `${name}, ${client.name}`, measure });
      }
    }
    const tickets = new KvorumTickets(target);
    const documents = async (): Promise<Measurements> => {
      await tickets.load(5_000 * scale);
      await tickets.deleteAll();
      const measured = await measureBeside(kvorumClient, () => tickets.load(100_000 * scale));
      await tickets.deleteAll();
      return measured;
    };
    return [...subjects, { name: 'documents, kvorum', measure: documents }];
  },
};

async function newSetting(client: HeavyClient, scale: number): Promise<Setting> {
  return {
    client,
    scale,
    prefix: `${randomUUID().slice(0, 8)}/`,
    revision: (await client.status()).revision + 1,
  };
}

async function fillKeys(setting: Setting, count: number): Promise<Setting> {
  await setting.client.fill(count * setting.scale, (at) => setting.prefix + at, SMALL_VALUE);
  return setting;
}

function repeat(count: number, inFlight: number, call: (at: number) => Promise<unknown>): Promise<void> {
  return runAll(
    async (at) => {
      await call(at);
    },
    { count, inFlight },
  );
}

async function measureBeside(client: HeavyClient, work: Work): Promise<Measurements> {
  await pause(REST_MS);
  const { term } = await client.status();
  let seconds = 0;
  let heavyFailed = 0;
  const { p99Ms, maxMs, failures } = await besidePacedCalls(client.endpoints, LIGHT_LOAD, async () => {
    const sinceMs = performance.now();
    await work().catch(() => heavyFailed++);
    seconds = (performance.now() - sinceMs) / 1_000;
    await pause(REST_MS);
  });
  return { p99Ms, maxMs, failures, elections: (await client.status()).term - term, seconds, heavyFailed };
}
