import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { compileGlobs, FileSelection } from '../../../../src/apps/directories/file-selection.ts';
import { findSyntaxError } from '../../../../src/apps/directories/find-syntax-error.ts';
import { planExport } from '../../../../src/apps/directories/plan-export.ts';
import { namePaths } from '../../../../src/apps/directories/skipped-paths.ts';
import { readKeySnapshot } from '../../../../src/client/mvcc/replace-keys.ts';
import { isEncrypted } from '../../../../src/lib/base/age-header.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import type { CliContext, DataFlags } from '../../../connection/data-command.ts';
import { printDryRun } from '../../../input/confirm.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { badUsage, CommandFailure } from '../../../output/failure.ts';
import { printDone } from '../../../output/output.ts';
import { applyExport, checkPaths } from './apply-export.ts';
import { type DirectoryFlags, readDirectoryOptions } from './directory-flags.ts';
import { noteSkipped } from './note-skipped.ts';

/** The flags of `kvorum export` that apply to a directory. */
export interface ExportDirectoryFlags extends DataFlags, DirectoryFlags {
  readonly force?: boolean;
  readonly allowEmpty?: boolean;
  readonly dryRun?: boolean;
  readonly decrypt?: boolean;
  readonly encrypted?: boolean;
}

/** Writes the keys of one revision as files. It checks all keys and paths before it changes the directory. */
export async function exportDirectory(
  { client, call }: CliContext,
  directory: string,
  flags: ExportDirectoryFlags,
): Promise<void> {
  const options = readDirectoryOptions(flags);
  const { prefix } = options;
  const { entries, revision } = await readKeySnapshot(client.kv, { prefix }, call);
  const selection = new FileSelection(flags);
  const values = [...entries.values()];
  const secretPaths = new Set<string>();
  for (const [at, entry] of values.entries()) {
    const path = entry.key.slice(prefix.length);
    if (flags.encrypted === true || !isEncrypted(entry.value) || selection.skipReason(path) !== undefined)
      continue;
    if (!(await client.secrets.isSecret(entry, call))) continue;
    // Neither is a safe default: a service needs the plaintext, and a git checkout must never get it.
    if (flags.decrypt !== true)
      throw badUsage(
        `${JSON.stringify(entry.key)} is a secret: add --decrypt for its plaintext, or --encrypted for git`,
      );
    values[at] = await client.secrets.open(entry, call);
    secretPaths.add(path);
  }
  const plan = planExport(directory, values, { ...flags, ...options, secretPaths });
  const { keys, writes, deletions, skipped } = plan;
  checkPaths(directory, plan);
  await checkDeletions(directory, deletions, flags, client.channel.frameBytesMax ?? Infinity);
  noteSkipped(flags, skipped);
  if (flags.dryRun === true) {
    const changes = [
      ...writes.map(({ path, replaced }) => ({
        key: path,
        action: replaced === undefined ? 'create' : 'change',
      })),
      ...deletions.map((path) => ({ key: path, action: 'delete' })),
    ];
    const gone = changes.map(({ key, action }) => `${action} ${key}`);
    return printDryRun(flags, { gone, changes }, { skipped });
  }
  await applyExport(directory, plan, secretPaths);
  const deleted = deletions.length === 0 ? '' : `, ${plural(deletions.length, 'file')} deleted`;
  printDone(
    flags,
    { directory, keys, pruned: deletions.length, revision, skipped },
    `${plural(keys, 'key')} written to ${directory}${deleted}`,
  );
}

/** Refuses to delete a file at which an import would stop, since it is then unlikely to have come from a key. */
async function checkDeletions(
  root: string,
  deletions: readonly string[],
  { skipCheck = [] }: ExportDirectoryFlags,
  bytesMax: number,
): Promise<void> {
  const isUnchecked = compileGlobs(skipCheck, { dot: true });
  const doubtful: string[] = [];
  for (const path of deletions) {
    const source = join(root, path);
    if (statSync(source).size > bytesMax) doubtful.push(path);
    else if (!isUnchecked(path) && (await findSyntaxError(path, readFileSync(source))) !== undefined)
      doubtful.push(path);
  }
  if (doubtful.length > 0)
    throw new CommandFailure(
      'BAD_USAGE',
      EXIT.badUsage,
      `--prune would delete files that are too large to import, or do not parse: ${namePaths(doubtful)}; nothing was written`,
      'Spare them with --exclude GLOB, or delete them. To prune templates, name them with --skip-check GLOB, as for import.',
    );
}
