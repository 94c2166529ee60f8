/** Checks on real processes that neither load nor distance makes a leader count as slow: `npm run stress -- steady-leader`. */

import { readFileSync } from 'node:fs';
import { onInterrupt } from '../../../bench/on-interrupt.ts';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { KvorumTarget } from '../../../bench/targets/kvorum.ts';

const flags = scriptFlags('stress -- steady-leader', {
  seconds: { type: 'string', default: '20' },
  port: { type: 'string', default: '7801' },
});
/** A rate at which the snapshot takes longer than the detection of a slow node. */
const SNAPSHOT_RATE = '--limit=snapshotBytesPerSecond=8000000';
const PEAK = { inFlight: 1024, keys: 10_000, bytes: 256 };
const BULK = { inFlight: 256, keys: 100_000, bytes: 1024 };

await withCluster(0, async (store) => {
  await phase(store, 'peak load', PEAK);
  await phase(store, 'bulk load', BULK);
  const { follower } = await store.roles();
  await store.cluster.kill(follower);
  const { lastIndex } = await leaderStatus(store);
  while ((await leaderStatus(store)).firstIndex <= lastIndex + 1) await phase(store, 'one node down', BULK);
  await store.cluster.start([follower]);
  do await phase(store, 'snapshot transfer', { ...PEAK, inFlight: 4 });
  while (logged(store, 'snapshot installed').length === 0);
});
await withCluster(100, (store) => phase(store, '100 ms round trip', PEAK));

async function withCluster(rttMs: number, use: (store: KvorumTarget) => Promise<void>): Promise<void> {
  const store = await KvorumTarget.create({
    firstPort: Number(flags.port),
    rttMs,
    nodeFlags: [SNAPSHOT_RATE],
  });
  onInterrupt(() => store.stop());
  try {
    await store.start();
    await use(store);
    for (const line of logged(store, 'node slow')) console.info(line);
  } finally {
    await store.stop();
  }
}

async function phase(
  store: KvorumTarget,
  name: string,
  { inFlight, keys, bytes }: typeof PEAK,
): Promise<void> {
  const untilMs = performance.now() + 1000 * Number(flags.seconds);
  const value = new Uint8Array(bytes);
  let puts = 0;
  const keepPutting = async (): Promise<void> => {
    while (performance.now() < untilMs) await store.putWithin(`key-${puts++ % keys}`, value, 60_000);
  };
  await Promise.all(Array.from({ length: inFlight }, keepPutting));
  const handovers = logged(store, 'slow leader hands over');
  const { term } = await leaderStatus(store);
  console.info(
    `${name.padEnd(20)}${String(puts).padStart(9)} puts  term ${term}  ${handovers.length} handovers`,
  );
  if (handovers.length > 0) throw new Error(handovers.join('\n'));
}

async function leaderStatus(
  store: KvorumTarget,
): Promise<Record<'term' | 'firstIndex' | 'lastIndex', number>> {
  const { leader } = await store.roles();
  return (await store.cluster.report()).find(({ id }) => id === leader)!.status!;
}

function logged({ cluster }: KvorumTarget, event: string): readonly string[] {
  const lines = cluster.ids.flatMap((id) => readFileSync(cluster.directory.logPath(id), 'utf8').split('\n'));
  return lines.filter((line) => line.includes(event));
}
