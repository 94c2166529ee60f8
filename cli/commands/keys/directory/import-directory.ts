import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { compileGlobs } from '../../../../src/apps/directories/file-selection.ts';
import { findSyntaxError } from '../../../../src/apps/directories/find-syntax-error.ts';
import { selectFiles } from '../../../../src/apps/directories/select-files.ts';
import { NAMED_PATHS_MAX } from '../../../../src/apps/directories/skipped-paths.ts';
import { toBinary } from '../../../../src/client/bytes.ts';
import {
  checkMessage,
  compareValues,
  type KeySnapshot,
  type KeyValues,
  readKeySnapshot,
  replaceKeys,
} from '../../../../src/client/mvcc/replace-keys.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { sizeText } from '../../../../src/lib/text/size.ts';
import type { CliContext, DataFlags } from '../../../connection/data-command.ts';
import { checkDryRun, runChange } from '../../../connection/run-change.ts';
import { context } from '../../../context.ts';
import { type Change, type ConfirmFlags, printDryRun } from '../../../input/confirm.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { CommandFailure } from '../../../output/failure.ts';
import { note } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
import { MASK, type Mask, readMask } from '../../../shared/mask-secrets.ts';
import { differencePrompt, printReplaced, type Replaced, requireReplaced } from '../differences.ts';
import { type MessageFlag, warnUnlessKept } from '../history/message-flag.ts';
import { type DirectoryFlags, readDirectoryOptions } from './directory-flags.ts';
import { noteSkipped } from './note-skipped.ts';

/** The flags of `kvorum import` that apply to a directory. */
export interface ImportDirectoryFlags extends DataFlags, ConfirmFlags, DirectoryFlags, MessageFlag {
  readonly ifRev?: number;
  readonly exitCode?: boolean;
}

/** A file to publish. */
interface ImportedFile {
  /** Relative to the directory. */
  readonly path: string;
  readonly key: string;
  /** The path to read. */
  readonly source: string;
}

/** Stores each selected file under the prefix and its relative path. It writes what differs in one conditional transaction. */
export async function importDirectory(
  cli: CliContext,
  directory: string,
  flags: ImportDirectoryFlags,
): Promise<void> {
  const options = readDirectoryOptions(flags);
  const { prefix } = options;
  checkMessage(flags.message);
  const read = { ...cli.call, ...withoutUndefined({ revision: flags.ifRev }) };
  const current = await readKeySnapshot(cli.client.kv, { prefix }, read);
  const keys = Array.from(current.entries.values(), ({ key }) => key.slice(prefix.length));
  const { paths, skipped, pruned, describeCommit } = selectFiles(directory, keys, options);
  noteSkipped(flags, skipped);
  const revisionNote = withoutUndefined({ message: flags.message ?? describeCommit() });
  const files = paths.map((path) => ({ path, key: prefix + path, source: join(directory, path) }));
  checkSizes(files, current, cli.client.channel.frameBytesMax ?? Infinity);
  const staying = [...current.entries].filter(([, { key }]) => !pruned.has(key.slice(prefix.length)));
  const mask = await readMask(cli.client, cli.call);
  const wanted: KeyValues = new Map([...staying, ...(await readFiles(files, mask, flags))]);
  await warnUnlessKept(cli, { prefix }, flags);
  const change = async ({ client, call }: CliContext): Promise<Replaced> =>
    requireReplaced(await replaceKeys(client.channel, current, wanted, revisionNote, call));
  const look = () => differencePrompt(compareValues(current.entries, wanted), mask);
  if (flags.dryRun === true) {
    await checkDryRun(cli, flags, change);
    return printImportPreview(flags, look(), { skipped });
  }
  await runChange(cli, flags, {
    look,
    change,
    report: (replaced) => printReplaced(flags, replaced, { skipped }),
  });
}

/** Prints the dry run of an import, and applies `--exit-code`. */
export function printImportPreview(
  flags: ImportDirectoryFlags,
  preview: { readonly gone: readonly string[]; readonly changes: readonly Change[] },
  details?: object,
): void {
  printDryRun(flags, preview, details);
  const { length } = preview.changes;
  if (flags.exitCode !== true || length === 0) return;
  if (flags.json !== true) note(`${plural(length, 'key')} would change`);
  context().setExitStatus(EXIT.notFoundOrFalse);
}

/**
 * Refuses files that exceed one request, before any is read. Only those whose size differs from their key's count, since
 * the others may need no write.
 */
function checkSizes(files: readonly ImportedFile[], { entries }: KeySnapshot, bytesMax: number): void {
  const changed = files
    .map(({ key, source }) => ({ key, bytes: statSync(source).size }))
    .filter(({ key, bytes }) => entries.get(toBinary(key))?.value.length !== bytes);
  const total = changed.reduce((sum, { bytes }) => sum + bytes, 0);
  if (total <= bytesMax) return;
  const { key, bytes } = changed.reduce((one, other) => (other.bytes > one.bytes ? other : one));
  throw new StoreError(
    'FRAME_TOO_LARGE',
    `the changed files have ${sizeText(total)}, and one transaction holds at most ${sizeText(bytesMax)}; nothing was changed. ` +
      `The largest value is that of ${JSON.stringify(key)}, with ${sizeText(bytes)}`,
    {
      advice:
        'Leave large files out with --exclude GLOB, or repeat this for each of several longer prefixes.',
    },
  );
}

/** @throws CommandFailure BAD_USAGE with the files that do not parse */
async function readFiles(
  files: readonly ImportedFile[],
  mask: Mask,
  { skipCheck = [] }: ImportDirectoryFlags,
): Promise<KeyValues> {
  const isUnchecked = compileGlobs(skipCheck, { dot: true });
  const values = new Map<string, { readonly value: Uint8Array }>();
  const errors: string[] = [];
  for (const { path, key, source } of files) {
    const value = readFileSync(source);
    // A syntax error may quote the file, and the leader refuses the plaintext of a secret anyway.
    const isSecret = mask({ keyBytes: Buffer.from(key), value }) === MASK;
    const error = isSecret || isUnchecked(path) ? undefined : await findSyntaxError(path, value);
    if (error !== undefined && errors.push(printable(`${path}: ${error}`)) === NAMED_PATHS_MAX) break;
    values.set(toBinary(key), { value });
  }
  if (errors.length === 0) return values;
  throw new CommandFailure(
    'BAD_USAGE',
    EXIT.badUsage,
    `nothing was imported. ${errors.join('\n')}`,
    'Correct these files. To publish a template, or JSON with comments, name it with --skip-check GLOB.',
  );
}
