import { readFile } from 'node:fs/promises';
import type { Command } from 'commander';
import type { AuthToken } from '../../../src/core/machine/store/auth/auth-types.ts';
import { withoutUndefined } from '../../../src/lib/base/without-undefined.ts';
import { formatTimestamp } from '../../../src/lib/text/timestamp.ts';
import { accepted } from '../../connection/auth-refusal.ts';
import { dataCommand, type DataFlags, onCluster } from '../../connection/data-command.ts';
import { runChange } from '../../connection/run-change.ts';
import { addConfirmFlags, type ConfirmFlags, type ConfirmationPrompt } from '../../input/confirm.ts';
import { addLimitFlag, type LimitFlag, parseTime, parseWhole } from '../../input/parsers.ts';
import { notFound } from '../../output/failure.ts';
import { note, print, printDone, printJson, printTable } from '../../output/output.ts';

/** Adds `kvorum token`, the commands for the tokens with which applications authenticate. */
export function addTokenCommand(program: Command): void {
  const token = program.command('token').description('Manage the tokens that applications log in with');
  addAddTokenCommand(token);
  addListTokensCommand(token);
  addShowTokenCommand(token);
  addDeleteTokenCommand(token);
}

interface AddFlags extends DataFlags {
  readonly label?: string;
  readonly ttl?: number;
  readonly certificate?: string;
}

function addAddTokenCommand(parent: Command): void {
  const command = dataCommand(parent, 'add <user>', 'Print a new token for a user. It is shown only once', [
    'npx kvorum token add billing > billing.token',
    'npx kvorum token add billing --ttl 90d --label "host 7"',
  ])
    .alias('create')
    .option('--ttl <time>', 'time until it expires, such as 12h or 90d (default: never)', parseTime)
    .option('--label <text>', 'note on where the token is used')
    .option(
      '--certificate <file>',
      'instead of a token, let this certificate from your own CA authenticate the user',
    )
    .addHelpText('after', '\nAn application reads its token from KVORUM_TOKEN_FILE or KVORUM_TOKEN.');
  onCluster(command, async ({ client, call }, user: string, flags: AddFlags) => {
    const { label, ttl, certificate } = flags;
    const options = { ...call, ...withoutUndefined({ label, ttlMs: ttl }) };
    if (certificate !== undefined) {
      const { id } = accepted(await client.auth.addCertificate(user, await readFile(certificate), options));
      const message = `the certificate now authenticates ${user}; \`npx kvorum token delete ${id}\` revokes this`;
      return printDone(flags, { id, user, certificate }, message);
    }
    const { id, token } = accepted(await client.auth.createToken(user, options));
    if (flags.json === true) return printJson({ id, user, token });
    print(token);
    note(`This is token ${id} of ${user}. \`npx kvorum token delete ${id}\` revokes it.`);
  });
}

interface ListFlags extends DataFlags, LimitFlag {
  readonly user?: string;
}

function addListTokensCommand(parent: Command): void {
  const command = dataCommand(parent, 'list', 'List the tokens, without their secrets', [
    'npx kvorum token list',
    'npx kvorum token list --user billing',
  ])
    .alias('ls')
    .option('--user <name>', 'only the tokens of this user');
  addLimitFlag(command);
  onCluster(command, async ({ client, call }, flags: ListFlags) => {
    const { user, limit } = flags;
    const tokens = await client.auth.tokens({ ...call, ...(user !== undefined && { user }) });
    printTokens(tokens.slice(0, limit), flags);
  });
}

function addShowTokenCommand(parent: Command): void {
  const command = dataCommand(parent, 'show', 'Show one token, without its secret', [
    'npx kvorum token show 17',
  ]).argument('<id>', 'id of the token', parseWhole);
  onCluster(command, async ({ client, call }, id: number, flags: DataFlags) => {
    const token = (await client.auth.tokens(call)).find((each) => each.id === id);
    if (token === undefined) throw notFound(`there is no token ${id}`);
    printTokens([token], flags);
  });
}

/** Prints tokens as a table, or as lines of JSON. */
export function printTokens(tokens: readonly AuthToken[], { json }: DataFlags): void {
  if (json === true) return printJson({ tokens });
  printTable(
    ['TOKEN', 'USER', 'CREATED', 'ENDS', 'LABEL'],
    tokens.map(({ id, user, createdWallMs, endsWallMs, used = false, label = '' }) => [
      String(id),
      used ? `${user} (used)` : user,
      formatTimestamp(createdWallMs),
      endsWallMs === undefined ? 'never' : formatTimestamp(endsWallMs),
      label,
    ]),
  );
}

/** Describes a token that is about to be revoked. */
export function describeToken({ id, user, label }: AuthToken): string {
  return `token ${id} of ${user}${label === undefined ? '' : `: ${label}`}`;
}

function addDeleteTokenCommand(parent: Command): void {
  const command = dataCommand(parent, 'delete', 'Revoke a token, and close the connections that use it', [
    'npx kvorum token delete 17',
  ])
    .aliases(['revoke', 'remove', 'rm'])
    .argument('<id>', 'id of the token, as `npx kvorum token list` shows it', parseWhole);
  addConfirmFlags(command);
  onCluster(command, async (cli, id: number, flags: DataFlags & ConfirmFlags) => {
    const findLoss = async (): Promise<ConfirmationPrompt | undefined> => {
      const token = (await cli.client.auth.tokens(cli.call)).find((each) => each.id === id);
      const question = 'Revoke this token? Clients that use it lose access.';
      return token && { question, gone: [describeToken(token)] };
    };
    await runChange(cli, flags, {
      look: findLoss,
      change: async ({ client, call }) => accepted(await client.auth.revokeToken(id, call)),
      report: () => printDone(flags, { revoked: id }, `revoked token ${id}`),
    });
  });
}
