/** The flags that name age keys. No error repeats a key, because it may be a private one. */

import { readFile } from 'node:fs/promises';
import { type Command, Option } from 'commander';
import { errorMessage, StoreError } from '../../../../src/lib/base/errors.ts';
import {
  type Identities,
  isEncrypted,
  type Recipients,
  USE_AGE_ADVICE,
} from '../../../../src/operations/backup/age-stream.ts';
import { collect } from '../../../input/parsers.ts';
import { badUsage } from '../../../output/failure.ts';

/** Flags of a command that writes backups. */
export interface RecipientFlags {
  readonly recipient?: readonly string[];
  readonly recipientsFile?: readonly string[];
}

/** Flags of a command that reads backups. */
export interface IdentityFlags {
  readonly identity?: readonly string[];
}

interface KeyText {
  readonly text: string;
  /** Where the user wrote it, such as `line 2 of keys.txt`. */
  readonly origin: string;
}

const PRIVATE_KEY: RegExp = /AGE-SECRET-KEY-|AGE-PLUGIN-|PRIVATE KEY-----/i;
const KEYGEN_ADVICE =
  '`age-keygen -o FILE` creates a private key, and `age-keygen -y FILE` prints its public key.';

/** Adds `--recipient` and `--recipients-file`. */
export function addRecipientFlags(command: Command): Command {
  return command
    .addOption(
      new Option('--recipient <key>', 'encrypt to this age public key (age1...); repeatable')
        .argParser(collect)
        .env('KVORUM_BACKUP_RECIPIENT'),
    )
    .addOption(
      new Option('--recipients-file <file>', 'encrypt to the age public keys in this file, one per line')
        .argParser(collect)
        .env('KVORUM_BACKUP_RECIPIENTS_FILE'),
    )
    .hook('preAction', refuseEmptyRecipient);
}

/** An empty variable is a recipient that a script has failed to set. It is harmless only beside another recipient. */
function refuseEmptyRecipient(command: Command): void {
  const empty = command.options.filter((option) => {
    const value: unknown = command.getOptionValue(option.attributeName());
    return option.long?.startsWith('--recipient') === true && Array.isArray(value) && value[0] === '';
  });
  for (const option of empty) command.setOptionValue(option.attributeName(), undefined);
  const { recipient, recipientsFile } = command.opts<RecipientFlags>();
  if (empty.length > 0 && (recipient ?? recipientsFile) === undefined)
    throw badUsage(`${empty[0]?.envVar} is empty; set it, or unset it for a backup that is not encrypted`);
}

/** Adds `--identity`. */
export function addIdentityFlag(command: Command): Command {
  return command.addOption(
    new Option('--identity <file>', 'file with age private keys, for encrypted backups; repeatable')
      .argParser(collect)
      .env('KVORUM_BACKUP_IDENTITY'),
  );
}

/**
 * Reads and validates the public keys. Returns none only if neither flag is given.
 *
 * @throws StoreError CONFIG_INVALID
 */
export async function recipientsOf({
  recipient = [],
  recipientsFile = [],
}: RecipientFlags): Promise<Recipients> {
  const keys = recipient.map((text, index) => ({
    text: text.trim(),
    origin: recipient.length === 1 ? '--recipient' : `--recipient number ${index + 1}`,
  }));
  for (const file of recipientsFile) keys.push(...(await readKeyFile('--recipients-file', file)));
  for (const key of keys) await checkRecipient(key);
  return [...new Set(keys.map(({ text }) => text))];
}

/**
 * Reads and validates the private keys.
 *
 * @throws StoreError CONFIG_INVALID
 */
export async function identitiesOf({ identity = [] }: IdentityFlags): Promise<Identities> {
  const keys: KeyText[] = [];
  for (const file of identity) keys.push(...(await readKeyFile('--identity', file)));
  for (const key of keys) await checkIdentity(key);
  return keys.map(({ text }) => text);
}

async function checkRecipient({ text, origin }: KeyText): Promise<void> {
  if (PRIVATE_KEY.test(text)) {
    const advice = 'Keep it off this host, and give its public key, which `age-keygen -y FILE` prints.';
    throw invalid(`${origin} is a private key`, advice);
  }
  const { Encrypter } = await import('age-encryption');
  try {
    const encrypter = new Encrypter();
    encrypter.addRecipient(text);
    await encrypter.encrypt('');
  } catch {
    const isForAge = /^(?:ssh-|age1[a-z]+1)/.test(text);
    throw invalid(`${origin} is not an age public key (age1...)`, isForAge ? USE_AGE_ADVICE : KEYGEN_ADVICE);
  }
}

async function checkIdentity({ text, origin }: KeyText): Promise<void> {
  if (text.startsWith('age1'))
    throw invalid(
      `${origin} is a public key`,
      'Name the file with the private key, which `age-keygen` wrote.',
    );
  const { Decrypter } = await import('age-encryption');
  try {
    new Decrypter().addIdentity(text);
  } catch {
    const isForAge = /^(?:AGE-PLUGIN-|-----BEGIN)/.test(text);
    const message = `${origin} is not an age private key (AGE-SECRET-KEY-1...)`;
    throw invalid(message, isForAge ? USE_AGE_ADVICE : KEYGEN_ADVICE);
  }
}

/** Reads a file with one key per line, without its blank lines and comments. */
async function readKeyFile(flag: string, file: string): Promise<readonly KeyText[]> {
  if (PRIVATE_KEY.test(file))
    throw invalid(`${flag} takes a file name, not a private key`, 'Remove the key from your shell history.');
  const bytes = await readFile(file).catch((error: unknown) => {
    throw invalid(
      `${flag}: ${file} cannot be read: ${errorMessage(error)}`,
      'Check its name and permissions.',
    );
  });
  if (isEncrypted(bytes)) throw invalid(`${flag}: ${file} is itself encrypted`, USE_AGE_ADVICE);
  const keys = bytes
    .toString()
    .split('\n')
    .map((line, index) => ({ text: line.trim(), origin: `line ${index + 1} of ${file}` }))
    .filter(({ text }) => text !== '' && !text.startsWith('#'));
  if (keys.length === 0) throw invalid(`${flag}: ${file} contains no key`, KEYGEN_ADVICE);
  return keys;
}

function invalid(message: string, advice: string): StoreError {
  return new StoreError('CONFIG_INVALID', message, { advice });
}
