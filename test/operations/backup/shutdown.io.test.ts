import { expect, test } from 'vitest';
import { LogReader } from '../../../src/operations/backup/log/log-reader.ts';
import { LogShipper } from '../../../src/operations/backup/log/log-shipper.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { directoryTarget, openCluster } from './scheduler-fixture.ts';
import { Shipping } from './shipping.ts';

test.each([true, false])(
  'after a failure, a stopping shipper stores the rest of the log, or reports the last restorable revision (repaired: %s)',
  async (isRepaired) => {
    const { client } = await openCluster(1);
    const target = directoryTarget(client, temporaryDirectory());
    const storeSegment = target.storeSegment.bind(target);
    let fails = false;
    target.storeSegment = (task) => (fails ? Promise.reject(new Error('no space')) : storeSegment(task));
    const shipping = new Shipping(client, target);
    await shipping.based(1);
    const stored = await shipping.put('stored');
    fails = true;
    const { revision } = await client.kv.put('last', '');
    await until('the failure', () => shipping.events.some(({ kind }) => kind === 'shipping-failed'));
    fails = !isRepaired;
    await shipping.stop();
    const restorable = (await shipping.ranges()).at(-1)?.to?.revision ?? 0;
    expect([restorable >= stored, restorable >= revision]).toEqual([true, isRepaired]);
    expect(shipping.events.filter(({ kind }) => kind === 'stopped-early')).toEqual(
      isRepaired ? [] : [{ kind: 'stopped-early', revision: restorable }],
    );
  },
);

// Pruning cannot tell an unrecorded, encrypted segment from one of a lost history, and would keep it permanently.
test.each([1, 2])('an outage of an idle cluster of %i leaves no unrecorded segment', async (size) => {
  captureWarnings();
  const { cluster, client } = await openCluster(size);
  const target = directoryTarget(client, temporaryDirectory());
  const earlier = new Shipping(client, target);
  await earlier.based(1);
  await earlier.stop();
  const storedIndexes: number[] = [];
  const storeSegment = target.storeSegment.bind(target);
  target.storeSegment = (task) => storeSegment(task).then(() => void storedIndexes.push(task.lastIndex));
  const [reader, stopping] = [new LogReader(client), new AbortController()];
  let recordedIndex: number | undefined;
  // Stops a node once the shipper has read the report of its first segment, which changes no data.
  const read: LogReader['read'] = async (afterIndex, signal) => {
    if (storedIndexes.length === 0 || stopping.signal.aborted) return reader.read(afterIndex, signal);
    recordedIndex = storedIndexes[0];
    await until('the report', async () => (await earlier.ranges()).at(-1)?.lastIndex === recordedIndex);
    const chunk = await until('its entry', async () => {
      const next = await reader.read(afterIndex, signal);
      return next.header.lastIndex > next.header.afterIndex && next;
    });
    await cluster.stop(size);
    stopping.abort();
    return chunk;
  };
  const options = { client, plan: 'main', target, takeBackup: earlier.takeBackup, intervalMs: 25 };
  await new LogShipper({ ...options, reader: { read }, notify: () => undefined }).run(stopping.signal);
  expect(storedIndexes).toEqual([recordedIndex]);
});
