/** Nodes on their own small disks: full disks, deletions, stops and restarts. Requires root, for the disks. */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import type { RunningNode } from '../../../src/node/running-node.ts';
import { Disks, leaderOf } from '../../node/disks.ts';
import { LoopDisk } from '../../stress/faults/loop-disk.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

const MIB = 1024 * 1024;
/** The smallest disk size that the manual allows. */
const DISK_BYTES = 256 * MIB;
const VALUE = new Uint8Array(MIB).map((_, at) => (at * at) >> 7);

/** Puts values until the nodes consistently reject them for lack of space. Returns the number of keys. */
async function fill(client: Client): Promise<number> {
  let refusals = 0;
  for (let count = 0; ;) {
    try {
      await client.kv.put(`k${count}`, VALUE);
      refusals = 0;
      count++;
    } catch (error) {
      if (!(error instanceof StoreError) || error.code !== 'NO_SPACE') throw error;
      if (++refusals === 30) return count;
      await sleep(200);
    }
  }
}

async function acceptsPuts(client: Client): Promise<true | undefined> {
  try {
    await client.kv.put('again', VALUE);
    return true;
  } catch (error) {
    if (error instanceof StoreError && error.code === 'NO_SPACE') return undefined;
    throw error;
  }
}

test.skipIf(LoopDisk.missing() !== undefined)(
  'nodes on the smallest disks accept puts again after deletions, and survive full disks',
  async () => {
    const directory = temporaryDirectory();
    const loops = [1, 2, 3].map((id) => new LoopDisk(directory, `n${id}`, DISK_BYTES));
    onTestFinished(() => loops.forEach((loop) => loop.removeNow()));
    for (const loop of loops) await loop.create();
    await using disks = await Disks.create(3);
    const startAll = (): Promise<readonly RunningNode[]> =>
      Promise.all(
        loops.map(({ path }, at) => disks.start(at + 1, { directory: join(path, 'data'), tickMs: 20 })),
      );
    let nodes = await startAll();
    const client = connect(disks.addresses, { timeoutMs: 60_000 });
    onTestFinished(() => client.close());
    // One command deletes more than the disks have space for.
    await fill(client);
    await client.kv.deletePrefix('k');
    await until('puts are taken again', () => acceptsPuts(client));
    const count = await fill(client);
    for (const loop of loops) await loop.fill(0);
    for (const node of nodes) {
      await node.stop();
      expect(await node.stopped).toEqual({ kind: 'asked' });
    }
    for (const loop of loops) loop.empty();
    nodes = await startAll();
    await leaderOf(nodes);
    expect(count).toBeGreaterThan(20);
    for (let at = 0; at < count; at++) await client.kv.delete(`k${at}`);
    await until('puts are taken again', () => acceptsPuts(client));
  },
);
