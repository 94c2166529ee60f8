/** The flags that name age keys. */

import { type Command, Option } from 'commander';
import { checkRecipients, readIdentities, readKeyFile } from '../../../../src/lib/age/age-keys.ts';
import { type Identities, type Recipients } from '../../../../src/lib/age/age-stream.ts';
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
  await checkRecipients(keys);
  return [...new Set(keys.map(({ text }) => text))];
}

/**
 * Reads and validates the private keys.
 *
 * @throws StoreError CONFIG_INVALID
 */
export async function identitiesOf({ identity = [] }: IdentityFlags): Promise<Identities> {
  const keys = [];
  for (const file of identity) keys.push(...(await readIdentities('--identity', file)));
  return keys;
}
