import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  enableMachines,
  readEnabledMachines,
  readVersion,
  VERSION_KEY,
  writeVersion,
} from '../../../../src/core/machine/framework/root-records.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import { FIRST_VERSION } from '../../../../src/lib/base/version.ts';

const change = fc.oneof(
  fc
    .integer({ min: FIRST_VERSION, max: 15 })
    .map((version) => (tree: RecordTree) => writeVersion(tree, version)),
  fc.constantFrom('bank', 'counter').map((name) => (tree: RecordTree) => enableMachines(tree, [name])),
  fc.constant((tree: RecordTree) => tree.delete(VERSION_KEY)),
);

function expectCurrent(tree: RecordTree) {
  const cached = [readVersion(tree), readEnabledMachines(tree)];
  expect(cached).toEqual([tree.get(VERSION_KEY) ?? FIRST_VERSION, tree.get('root/machines') ?? []]);
}

test('the cluster version and the enabled state machines follow their records through changes and rollbacks', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(change, fc.boolean())), (steps) => {
      const tree = new RecordTree();
      for (const [apply, isUndone] of steps) {
        tree.savepoint();
        apply(tree);
        expectCurrent(tree);
        if (isUndone) tree.rollback();
        else tree.release();
        expectCurrent(tree);
      }
    }),
  );
});
