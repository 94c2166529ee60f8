import type { Command } from 'commander';
import { toKey } from '../../../src/client/bytes.ts';
import { readKeySnapshot } from '../../../src/client/mvcc/replace-keys.ts';
import { createRule } from '../../../src/client/secrets/secret-cipher.ts';
import { isSecretFor } from '../../../src/core/machine/store/secrets/secret-requests.ts';
import { readIdentities } from '../../../src/lib/age/age-keys.ts';
import { isEncrypted } from '../../../src/lib/base/age-header.ts';
import { writeNewFiles } from '../../../src/lib/files/new-files.ts';
import { plural } from '../../../src/lib/text/plural.ts';
import { type CliContext, dataCommand, type DataFlags, onCluster } from '../../connection/data-command.ts';
import { checkDryRun } from '../../connection/run-change.ts';
import { context } from '../../context.ts';
import { addConfirmFlags, type ConfirmFlags, isExplicitlyConfirmed } from '../../input/confirm.ts';
import { readValue } from '../../input/read-value.ts';
import { refuseIfUnused } from '../../input/unused-input.ts';
import { badUsage, notFound } from '../../output/failure.ts';
import { addExamples } from '../../output/help-page.ts';
import {
  note,
  printDone,
  printJson,
  printResult,
  printTable,
  toJsonBytes,
  toWord,
} from '../../output/output.ts';
import { writeOutputFile } from '../../output/write-output-file.ts';

const WARNING =
  'Running readers will get ciphertext, unless they use client.secrets or a command with an identity.';

/** Adds `kvorum secret`, the commands for prefixes whose values are encrypted. */
export function addSecretCommand(program: Command): void {
  const secret = program.command('secret').description('Encrypt the values of a prefix to its readers');
  addKeygenCommand(secret);
  const protect = dataCommand(
    secret,
    'protect <prefix> <recipient...>',
    'Protect a prefix or change its readers, and encrypt its values to them',
    ['npx kvorum secret protect config/secrets/ $(cat app.pub ops.pub)'],
  ).addHelpText('after', '\nName all readers. To encrypt existing secrets again, set KVORUM_IDENTITY_FILE.');
  onCluster(addConfirmFlags(protect), protectPrefix);
  const list = dataCommand(secret, 'list', 'List the protected prefixes and their readers', [
    'npx kvorum secret list',
  ]);
  onCluster(list.alias('ls'), async ({ client, call }, { json }: DataFlags) => {
    const prefixes = await client.secrets.list(call);
    if (json === true) return printJson({ prefixes });
    printTable(
      ['PREFIX', 'RECIPIENT'],
      prefixes.flatMap(({ prefix, recipients }) => recipients.map((each) => [prefix, each])),
    );
  });
  const unprotect = dataCommand(secret, 'unprotect <prefix>', 'Stop protecting a prefix that has no keys', [
    'npx kvorum secret unprotect config/secrets/',
  ]);
  onCluster(unprotect, async ({ client, call }, prefix: string, flags: DataFlags) => {
    if (!(await client.secrets.unprotect(prefix, call)))
      throw notFound(`${JSON.stringify(prefix)} is no protected prefix`);
    printDone(flags, { prefix }, `${prefix} now accepts plaintext`);
  });
  addEncryptCommand(secret);
}

function addKeygenCommand(parent: Command): void {
  const command = parent
    .command('keygen <file>')
    .description('Write a private key to a new file, and print its public key')
    .option(
      '--post-quantum',
      'create an ML-KEM hybrid key, which older age programs reject (default: X25519)',
    )
    .option('--json')
    .action(async (file: string, flags: { readonly postQuantum?: boolean; readonly json?: boolean }) => {
      const age = await import('age-encryption');
      // oxlint-disable-next-line typescript/no-deprecated -- older age programs read only X25519 keys
      const identity = await (flags.postQuantum === true
        ? age.generateHybridIdentity()
        : age.generateX25519Identity());
      const text = `# public key: ${await age.identityToRecipient(identity)}\n${identity}\n`;
      await writeNewFiles([{ path: file, text, mode: 0o600 }], JSON.stringify(context().args));
      // An interrupted run is completed with its own key.
      const [stored] = await readIdentities('the file', file);
      const recipient = await age.identityToRecipient(stored as string);
      printResult(flags, { file, recipient }, recipient);
    });
  addExamples(command, ['npx kvorum secret keygen app.key > app.pub']);
}

function addEncryptCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'encrypt <key> [file]',
    'Encrypt standard input for a key, as a file for git and import',
    ['npx kvorum secret encrypt config/secrets/DB_PASSWORD repo/secrets/DB_PASSWORD < password'],
  ).option('--force', 'also replace a file that is not encrypted');
  refuseIfUnused(command, 'without a file', ['--json', '--force'], (_, [, file = '-']) => file === '-');
  onCluster(
    command,
    async (
      { client, call },
      key: string,
      file: string = '-',
      flags: DataFlags & { readonly force?: boolean },
    ) => {
      if (file === '-' && context().stdout.isTTY)
        throw badUsage('the output is binary: name a file, or redirect it');
      const encrypted = await client.secrets.encrypt(key, await readValue('-'), call);
      if (file === '-') return void context().stdout.write(encrypted);
      await writeOutputFile(file, (output) => output.writeFile(encrypted), {
        force: flags.force,
        isOwn: isEncrypted,
        mode: 0o666,
      });
      printDone(flags, { key, file }, `the secret of ${key} is in ${file}`);
    },
  );
}

async function protectPrefix(
  cli: CliContext,
  prefix: string,
  recipients: readonly string[],
  flags: DataFlags & ConfirmFlags,
): Promise<void> {
  const rule = await createRule(toKey(prefix), recipients);
  const snapshot = await readKeySnapshot(cli.client.kv, { prefix }, cli.call);
  const former = (await cli.client.secrets.rules(cli.call)).find((each) => each.prefix === rule.prefix);
  const plain = [...snapshot.entries.values()].filter(({ value }) => !isEncrypted(value));
  const protect = ({ client, call }: CliContext): Promise<number> =>
    client.secrets.protectKeys(rule, snapshot, call);
  await checkDryRun(cli, flags, protect);
  const changed = [...snapshot.entries].flatMap(([key, entry]) =>
    isSecretFor(rule, key, entry.value) ? [] : entry,
  );
  const removed = former?.recipients.filter((each) => !rule.recipients.includes(each)) ?? [];
  const look = () => ({
    question: `Encrypt ${plural(plain.length, 'value')}? ${WARNING}`,
    gone: [
      ...removed.map((recipient) => `remove the reader ${recipient}`),
      ...changed.map(({ keyBytes }) => `encrypt ${toWord(keyBytes)}`),
    ],
    changes: changed.map(({ keyBytes }) => ({ key: toJsonBytes(keyBytes), action: 'encrypt' })),
  });
  const asks = plain.length > 0 || flags.dryRun === true;
  if (asks && !(await isExplicitlyConfirmed(flags, look, WARNING))) return;
  const encrypted = await protect(cli);
  const done = `${prefix} has ${plural(rule.recipients.length, 'reader')}; ${plural(encrypted, 'value')} encrypted`;
  printDone(flags, { prefix, recipients: rule.recipients, encrypted }, done);
  if (plain.length > 0)
    note(
      `The history still has the plaintext. Remove it with \`npx kvorum erase\`; if the prefix is kept, first run \`npx kvorum history keep --prefix KEPT --revisions 0\`. Old backups keep it.`,
    );
  if (encrypted > 0 && removed.length > 0)
    note(
      'A removed reader can still open the earlier values in the history and in backups: change the secrets themselves.',
    );
}
