import { cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { readRootState, writeRootState } from '../../../src/core/machine/framework/root-records.ts';
import { skipRevisions } from '../../../src/core/machine/store/history/history.ts';
import { DAY_MS, HOUR_MS } from '../../../src/lib/base/time-units.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { LevelState } from '../../../src/node/storage/state/level-state.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from './process-cluster.ts';
import { ShiftedClocks } from './shifted-clocks.ts';

const LIMIT = 2 ** 32;
const AGED = { index: LIMIT - 30, term: LIMIT - 2, revision: LIMIT - 20, timeMs: LIMIT - 1_000 };
const JUMPS_DAYS = [115, 115, 400, 3_650];

/** Ages the states of stopped nodes. Each then resets its log, which is behind its state. */
async function age([first = '', ...others]: readonly string[]): Promise<void> {
  const { index, term, revision, timeMs } = AGED;
  const state = new LevelState({ directory: first, packing: { codec: msgpackCodec, openRecordsMax: 16 } });
  const { tree } = await state.open();
  tree.track();
  const before = readRootState(tree);
  writeRootState(tree, skipRevisions(tree, { ...before, index, timeMs }, revision - before.revision));
  await state.write(tree.takeForStorage(index), { index, term });
  await state.sync();
  await state.close();
  for (const other of others) {
    rmSync(other, { recursive: true });
    cpSync(first, other, { recursive: true });
  }
}

async function startAged(cluster: ProcessCluster): Promise<void> {
  const { local } = cluster;
  await local.start();
  await using client = connect(cluster.endpoints, { timeoutMs: 90_000 });
  const { index } = await client.kv.put('old', 'value');
  await cluster.statusWhere(1, 'the write', ({ appliedIndex }) => appliedIndex >= index);
  await client.close();
  await local.stop();
  await age(local.ids.map((id) => join(local.directory.dataPath(id), 'state')));
  await local.start();
  await cluster.leader();
}

test('a cluster crosses 2^32, and its clocks jump by months, without an error or a restart', async () => {
  await using cluster = await ProcessCluster.create(3);
  const clocks = new ShiftedClocks(cluster);
  await startAged(cluster);
  const { local, endpoints } = cluster;
  await using observer = connect(endpoints, { timeoutMs: 90_000 });
  const events = observer.watch({ prefix: 'key/', fromRevision: AGED.revision + 1 });

  for (const days of JUMPS_DAYS) {
    // Each jump expires the clients' sessions.
    await using client = connect(endpoints, { timeoutMs: 90_000 });
    for (let at = 0; at < 25; at++) {
      const { revision } = await client.kv.put(`key/${at}`, String(days));
      expect((await events.next()).value).toMatchObject({ key: `key/${at}`, revision });
    }
    await client.kv.put('brief', '', { ttlMs: 1_000 });
    const { term } = await cluster.statusWhere(await cluster.leader(), 'its term', () => true);
    await until('a new term', async () => {
      await client.leader.transfer().catch(() => undefined);
      return (await local.report()).every(({ status }) => (status?.term ?? 0) > term);
    });
    clocks.advance({ wallMs: days * DAY_MS, monotonicMs: days * DAY_MS });
    for (const id of local.ids)
      await cluster.statusWhere(
        id,
        'the jump',
        ({ counts }) => counts['clusterWallMs']! > clocks.nowMs - HOUR_MS,
      );
    await until('the expiry', async () => (await client.kv.get('brief')) === undefined);
  }

  const { index } = await observer.kv.put('last', '');
  expect((await observer.kv.get('old'))?.text()).toBe('value');
  for (const id of local.ids) {
    const status = await cluster.statusWhere(id, 'the write', ({ appliedIndex }) => appliedIndex >= index);
    const lines = readFileSync(local.directory.logPath(id), 'utf8').split('\n');
    expect(lines.filter((line) => /"level":"error"|Warning|reloading/.test(line))).toEqual([]);
    expect(lines.filter((line) => line.includes('"node started"'))).toHaveLength(2);
    expect(Math.min(status.appliedIndex, status.term, status.revision)).toBeGreaterThan(LIMIT);
  }
});
