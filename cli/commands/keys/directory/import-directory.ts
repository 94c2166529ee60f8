import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { toBinary } from '../../../../src/client/bytes.ts';
import {
  compareValues,
  type KeyValues,
  readKeySnapshot,
  replaceKeys,
} from '../../../../src/client/mvcc/replace-keys.ts';
import { errorMessage } from '../../../../src/lib/base/errors.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import type { CliContext, DataFlags } from '../../../connection/data-command.ts';
import { runChange } from '../../../connection/run-change.ts';
import type { ConfirmFlags } from '../../../input/confirm.ts';
import { badUsage } from '../../../output/failure.ts';
import { printable } from '../../../output/printable.ts';
import { differencePrompt, printReplaced, requireReplaced } from '../differences.ts';
import { type DirectoryFlags, isHidden, listDirectory, readDirectoryPrefix } from './directory-files.ts';

/** The flags of `kvorum import` that apply to a directory. */
export interface ImportDirectoryFlags extends DataFlags, ConfirmFlags, DirectoryFlags {
  readonly ifRev?: number;
}

/** Maximum number of invalid files that one error names. */
const ERRORS_MAX = 10;

/** Stores each file under the prefix and its relative path. It writes what differs in one conditional transaction. */
export async function importDirectory(
  cli: CliContext,
  directory: string,
  flags: ImportDirectoryFlags,
): Promise<void> {
  const prefix = readDirectoryPrefix(flags);
  const files = await readFiles(directory, prefix);
  const options = { ...cli.call, ...withoutUndefined({ revision: flags.ifRev }) };
  const current = await readKeySnapshot(cli.client.kv, { prefix }, options);
  const { length } = toBinary(prefix);
  const staying = [...current.entries].filter(([key]) => flags.prune !== true || isHidden(key.slice(length)));
  const wanted: KeyValues = new Map([...staying, ...files]);
  await runChange(cli, flags, {
    look: () => differencePrompt(compareValues(current.entries, wanted)),
    change: async ({ client, call }) =>
      requireReplaced(await replaceKeys(client.txn(), current, wanted, call)),
    report: (replaced) => printReplaced(flags, replaced),
  });
}

/** @throws CommandFailure BAD_USAGE if there is no file, or with the files that do not parse */
async function readFiles(directory: string, prefix: string): Promise<KeyValues> {
  const { files } = listDirectory(directory);
  // A failed checkout leaves an empty directory, which must not prune all keys.
  if (files.length === 0) throw badUsage(`${printable(directory)} has no files; nothing was changed`);
  const values = new Map<string, { readonly value: Uint8Array }>();
  const errors: string[] = [];
  for (const path of files) {
    const value = readFileSync(join(directory, path));
    const error = await findSyntaxError(path, value);
    if (error !== undefined && errors.push(printable(`${path}: ${error}`)) === ERRORS_MAX) break;
    values.set(toBinary(prefix + path), { value });
  }
  if (errors.length > 0) throw badUsage(`nothing was imported. ${errors.join('\n')}`);
  return values;
}

async function findSyntaxError(path: string, value: Buffer): Promise<string | undefined> {
  if (!/\.(?:json|ya?ml)$/i.test(path)) return undefined;
  if (!isUtf8(value)) return 'is not UTF-8';
  const text = value.toString();
  if (!/\.json$/i.test(path))
    return (await import('../../../../src/lib/config/find-yaml-error.ts')).findYamlError(text);
  if (text.startsWith('\ufeff')) return 'starts with a byte order mark, which JSON does not allow';
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    return errorMessage(error);
  }
}
