import { expect, test } from 'vitest';
import { SINCE } from '../../../../../src/core/machine/framework/since.ts';
import { MVCC } from '../../../../../src/core/machine/store/history/mvcc-requests.ts';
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

test.for([
  [SINCE.sparedInternalKeys - 1, false],
  [SINCE.sparedInternalKeys, true],
] as const)("at version %i, an import begins beside the agents' keys: %s", ([version, isAccepted]) => {
  const store = new Store(builtInMachines());
  store.tick({ raiseTo: version });
  store.run('kv', { kind: 'put', key: '.consul/scope/namespace', value: new Uint8Array() });
  expect(store.run(MVCC, { kind: 'begin-import', source: 'etcd', revision: 9 })).toMatchObject({
    isAccepted,
  });
});
