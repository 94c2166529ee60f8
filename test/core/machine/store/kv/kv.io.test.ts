import { expect, test } from 'vitest';
import { deleteRangeMax } from '../../../../../src/core/machine/framework/limits.ts';
import { createKv } from '../../../../../src/core/machine/store/kv/kv.ts';
import { FIRST_VERSION, PROTOCOL_VERSION } from '../../../../../src/lib/base/version.ts';
import { Store } from '../../store.ts';

test.each([FIRST_VERSION, PROTOCOL_VERSION])(
  'version %i deletes a large range in steps',
  (clusterVersion) => {
    const store = new Store([createKv()]);
    if (clusterVersion > FIRST_VERSION) store.applyRaw('clock', { raiseTo: clusterVersion }, undefined);
    const keysMax = deleteRangeMax({ clusterVersion });
    for (let at = 0; at < keysMax + 5; at++)
      store.run('kv', { kind: 'put', key: `k${at}`, value: new Uint8Array() });
    const revision = store.revision;
    expect(store.run('kv', { kind: 'delete-prefix', prefix: 'k' })).toEqual({
      kind: 'delete-range',
      deleted: keysMax,
      more: true,
    });
    expect(store.run('kv', { kind: 'delete-prefix', prefix: '' })).toEqual({
      kind: 'delete-range',
      deleted: 5,
      more: false,
    });
    expect(store.run('kv', { kind: 'delete-range', from: '' })).toEqual({
      kind: 'delete-range',
      deleted: 0,
      more: false,
    });
    expect(store.revision).toBe(revision + 2);
  },
);
