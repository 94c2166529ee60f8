import { expect, test } from 'vitest';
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
