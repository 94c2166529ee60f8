import { expect, test } from 'vitest';
import { SINCE } from '../../../../../src/core/machine/framework/since.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { Store } from '../../store.ts';

test.for([
  [SINCE.sparedInternalKeys - 1, 2],
  [SINCE.sparedInternalKeys, 1],
])("at version %i, a deletion across Kvorum's own keys deletes %i", ([version, deleted]) => {
  const store = new Store(builtInMachines());
  store.tick({ raiseTo: version });
  for (const key of ['kafka', 'kvorum/api/1']) store.run('kv', { kind: 'put', key, value: new Uint8Array() });
  expect(store.run('kv', { kind: 'delete-prefix', prefix: 'k' })).toMatchObject({ deleted });
});
