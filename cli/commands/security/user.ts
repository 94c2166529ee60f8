import type { Command } from 'commander';
import type { AuthUser } from '../../../src/core/machine/store/auth/auth-types.ts';
import { SECOND_MS } from '../../../src/lib/base/time-units.ts';
import { sleep } from '../../../src/lib/process/retry.ts';
import { formatTimestamp } from '../../../src/lib/text/timestamp.ts';
import { accepted } from '../../connection/auth-refusal.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../connection/data-command.ts';
import { runChange } from '../../connection/run-change.ts';
import { addConfirmFlags, type ConfirmFlags, type ConfirmationPrompt } from '../../input/confirm.ts';
import { addLimitFlag, collect, type LimitFlag } from '../../input/parsers.ts';
import { PASSWORD_FLAG, PASSWORD_HELP, readNewPassword } from '../../input/password.ts';
import { notFound } from '../../output/failure.ts';
import { note, print, printDone, printJson, printTable } from '../../output/output.ts';
import { describeToken, printTokens } from './token.ts';

/** Adds `kvorum user`, the commands for users of the cluster. */
export function addUserCommand(program: Command): void {
  const user = program.command('user').description("Manage the cluster's users: people and applications");
  addAddUserCommand(user);
  addListUsersCommand(user);
  addShowUserCommand(user);
  addPasswordCommand(user);
  addGrantCommand(user);
  addRevokeCommand(user);
  addActiveCommand(user, 'disable', 'Disable a user, and close its connections', false);
  addActiveCommand(user, 'enable', 'Enable a disabled user', true);
  addDeleteUserCommand(user);
}

interface AddFlags extends DataFlags {
  /** False with `--no-password`. */
  readonly password: boolean;
  readonly passwordFile?: string;
  readonly role?: readonly string[];
}

function addAddUserCommand(parent: Command): void {
  const command = dataCommand(parent, 'add <name>', 'Add a user', [
    'npx kvorum user add ann --role admin',
    'npx kvorum user add billing --role service --no-password',
  ])
    .option('--role <name>', 'role of the user; may be given more than once', collect)
    .option(PASSWORD_FLAG, PASSWORD_HELP)
    .option('--no-password', 'for an application, which authenticates with a token or a certificate');
  onCluster(command, async ({ client, call }, name: string, flags: AddFlags) => {
    const { role: roles = [], passwordFile } = flags;
    const password = flags.password && (await readNewPassword(passwordFile, `password for ${name}: `));
    accepted(await client.auth.addUser(name, { roles, ...(password !== false && { password }) }, call));
    if (flags.json === true) return printJson({ added: name, roles });
    note(`added the user ${name}`);
    if (roles.length === 0) note(`Next, grant it a role: npx kvorum user grant ${name} ROLE`);
    else if (name === 'anonymous') note('Unauthenticated clients now have the permissions of this role.');
    else if (password === false) note(`Next, create a token: npx kvorum token add ${name} > ${name}.token`);
  });
}

function addListUsersCommand(parent: Command): void {
  const command = dataCommand(parent, 'list', 'List the users and their roles', [
    'npx kvorum user list',
  ]).alias('ls');
  addLimitFlag(command);
  onCluster(command, async ({ client, call }, flags: DataFlags & LimitFlag) =>
    printUsers((await client.auth.users(call)).slice(0, flags.limit), flags),
  );
}

function printUsers(users: readonly AuthUser[], { json }: DataFlags): void {
  if (json === true) return printJson({ users });
  printTable(
    ['USER', 'ROLES', 'PASSWORD', 'STATE', 'ADDED'],
    users.map(({ name, roles, hasPassword, active, createdWallMs }) => [
      name,
      roles.join(' ') || '-',
      hasPassword ? 'yes' : 'no',
      active ? 'active' : 'disabled',
      formatTimestamp(createdWallMs),
    ]),
  );
}

function addShowUserCommand(parent: Command): void {
  const command = dataCommand(parent, 'show <name>', 'Show a user and its tokens', [
    'npx kvorum user show ann',
  ]);
  onCluster(command, async ({ client, call }, name: string, flags: DataFlags) => {
    const user = await client.auth.user(name, call);
    if (user === undefined) throw notFound(`there is no user ${name}`);
    const tokens = await client.auth.tokens({ user: name, ...call });
    if (flags.json === true) return printJson({ ...user, tokens });
    printUsers([user], flags);
    if (tokens.length === 0) return;
    print('');
    printTokens(tokens, flags);
  });
}

interface PasswordFlags extends DataFlags {
  readonly passwordFile?: string;
}

function addPasswordCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'password <name>',
    'Set a new password, which logs the user out everywhere',
    ['npx kvorum user password ann'],
  ).option(PASSWORD_FLAG, PASSWORD_HELP);
  onCluster(command, async ({ client, call }, name: string, flags: PasswordFlags) => {
    const password = await readNewPassword(flags.passwordFile, `new password for ${name}: `);
    accepted(await client.auth.updateUser(name, { password }, call));
    printDone(flags, { changed: name }, `${name} has a new password, and must log in again`);
  });
}

function addGrantCommand(parent: Command): void {
  const command = dataCommand(parent, 'grant <name> <role>', 'Grant a role to a user', [
    'npx kvorum user grant billing service',
  ]);
  onCluster(command, async ({ client, call }, user: string, role: string, flags: DataFlags) => {
    accepted(await client.auth.grant(user, role, call));
    printDone(flags, { user, granted: role }, `${user} has the role ${role} now`);
  });
}

function addRevokeCommand(parent: Command): void {
  const command = dataCommand(parent, 'revoke <name> <role>', 'Revoke a role from a user', [
    'npx kvorum user revoke billing service',
  ]);
  addConfirmFlags(command);
  onCluster(command, async (cli, user: string, role: string, flags: DataFlags & ConfirmFlags) => {
    const gone = [`the permissions that ${user} has only through the role ${role}`];
    await runChange(cli, flags, {
      look: () => ({ question: 'Revoke this role?', gone }),
      change: async ({ client, call }) => accepted(await client.auth.revoke(user, role, call)),
      report: () => printDone(flags, { user, revoked: role }, `${user} no longer has the role ${role}`),
    });
  });
}

function addActiveCommand(parent: Command, word: string, summary: string, active: boolean): void {
  const command = dataCommand(parent, `${word} <name>`, summary, [`npx kvorum user ${word} ann`]);
  if (!active) addConfirmFlags(command);
  onCluster(command, async (cli, name: string, flags: DataFlags & ConfirmFlags) => {
    await runChange(cli, flags, {
      look: () => (active ? undefined : lossOf(cli, name, `Disable ${name}?`)),
      change: async ({ client, call }) => accepted(await client.auth.updateUser(name, { active }, call)),
      report: () => printDone(flags, { user: name, active }, `${name} is ${word}d`),
    });
  });
}

/**
 * Builds the confirmation prompt that lists all credentials of a user. Returns undefined if there is no such user;
 * the subsequent request reports that error.
 */
async function lossOf(
  { client, call }: CliContext,
  name: string,
  question: string,
): Promise<ConfirmationPrompt | undefined> {
  const user = await client.auth.user(name, call);
  if (user === undefined) return undefined;
  const tokens = await client.auth.tokens({ user: name, ...call });
  const roles = user.roles.length === 0 ? 'without a role' : `with the roles ${user.roles.join(', ')}`;
  const login = `${name}, ${roles}${user.hasPassword ? ', and all password logins' : ''}`;
  return { question, gone: [login, ...tokens.map(describeToken)] };
}

function addDeleteUserCommand(parent: Command): void {
  const command = dataCommand(parent, 'delete <name>', 'Delete a user and its tokens', [
    'npx kvorum user delete ann',
  ]).aliases(['remove', 'rm']);
  addConfirmFlags(command);
  onCluster(command, async (cli, name: string, flags: DataFlags & ConfirmFlags) => {
    await runChange(cli, flags, {
      look: () => lossOf(cli, name, `Delete ${name}?`),
      change: async ({ client, call }) => accepted(await client.auth.deleteUser(name, call)),
      report: async () => {
        // The deletion revokes the certificates of the current second. One that the next command issues must be valid.
        await sleep(SECOND_MS);
        printDone(flags, { deleted: name }, `deleted the user ${name}`);
      },
    });
  });
}
