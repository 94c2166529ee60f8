import type { NodeId } from '../../../lib/base/flavor.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { BuiltInMachines } from '../framework/built-in-machine.ts';
import { readVersion } from '../framework/root-records.ts';
import { SINCE } from '../framework/since.ts';

/** Deletes the built-in state machines' records about nodes that are not members, from cluster version 21. */
export function forgetFormerMembers(
  builtIn: BuiltInMachines,
  tree: RecordTree,
  members: readonly NodeId[],
): void {
  if (readVersion(tree) < SINCE.memberRecords) return;
  for (const [name, machine] of builtIn) machine.forgetFormerMembers?.(tree.space(name), members);
}
