import { writeMembers } from '../../machine/framework/root-records.ts';
import { forgetFormerMembers } from '../../machine/root/forget-former-members.ts';
import type { Root } from '../../machine/root/root.ts';
import { decodeConfiguration } from '../../raft/configuration-codec.ts';
import type { Configuration } from '../../raft/configuration.ts';
import type { RecordTree } from '../../records/record-tree.ts';

/** Applies the data of a committed membership entry to the records, and returns its configuration. */
export function applyConfiguration(root: Root, tree: RecordTree, data: Uint8Array): Configuration {
  const configuration = decodeConfiguration(data);
  // Copy the data, because it may be a view of a large network frame, and would keep that whole frame in memory.
  writeMembers(tree, data.slice());
  forgetFormerMembers(root.builtIn, tree, [...configuration.members.keys()]);
  return configuration;
}
