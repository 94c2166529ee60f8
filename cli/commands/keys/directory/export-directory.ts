import { readKeySnapshot } from '../../../../src/client/mvcc/replace-keys.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import type { CliContext, DataFlags } from '../../../connection/data-command.ts';
import { printDryRun } from '../../../input/confirm.ts';
import { printDone } from '../../../output/output.ts';
import { applyExport, checkPaths } from './apply-export.ts';
import { readDirectoryPrefix } from './directory-flags.ts';
import { type ExportPlanFlags, planExport } from './plan-export.ts';
import { noteSkipped } from './skipped-paths.ts';

/** The flags of `kvorum export` that apply to a directory. */
export interface ExportDirectoryFlags extends DataFlags, ExportPlanFlags {
  readonly dryRun?: boolean;
}

/** Writes the keys of one revision as files. It checks all keys and paths before it changes the directory. */
export async function exportDirectory(
  { client, call }: CliContext,
  directory: string,
  flags: ExportDirectoryFlags,
): Promise<void> {
  const prefix = readDirectoryPrefix(flags);
  const { entries, revision } = await readKeySnapshot(client.kv, { prefix }, call);
  const plan = planExport(directory, [...entries.values()], prefix, flags);
  const { keys, writes, deletions, skipped } = plan;
  checkPaths(directory, plan);
  noteSkipped(flags, skipped);
  if (flags.dryRun === true) {
    const written = writes.map(
      ({ path, replaced }) => `${replaced === undefined ? 'create' : 'change'} ${path}`,
    );
    return printDryRun(flags, [...written, ...deletions.map((path) => `delete ${path}`)], { skipped });
  }
  await applyExport(directory, plan);
  const deleted = deletions.length === 0 ? '' : `, ${plural(deletions.length, 'file')} deleted`;
  printDone(
    flags,
    { directory, keys, pruned: deletions.length, revision, skipped },
    `${plural(keys, 'key')} written to ${directory}${deleted}`,
  );
}
