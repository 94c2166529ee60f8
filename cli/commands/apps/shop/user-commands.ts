import { Argument, type Command, Option } from 'commander';
import type { Role, User } from '../../../../src/core/machine/features/shop/shop-types.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { runChange } from '../../../connection/run-change.ts';
import { addConfirmFlags, type ConfirmFlags } from '../../../input/confirm.ts';
import { addLimitFlag, type LimitFlag, parseWhole } from '../../../input/parsers.ts';
import { PASSWORD_FLAG, PASSWORD_HELP, readNewPassword, readPassword } from '../../../input/password.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { badUsage, CommandFailure } from '../../../output/failure.ts';
import { note, print, printDone, printJson } from '../../../output/output.ts';
import { type MetaFlag, metaOption } from './meta-option.ts';
import { findUser, userIdOf, namingOption } from './named-records.ts';
import { accepted } from './refusal.ts';
import { printUser, printUsers } from './rows.ts';

/** Adds `kvorum shop user`, the commands for the users of a shop. */
export function addShopUserCommands(shop: Command): void {
  const user = shop.command('user').description('Register, list and change users, and check their passwords');
  addAddUserCommand(user);
  addLoginCommand(user);
  addListUsersCommand(user);
  addShowUserCommand(user);
  addUpdateUserCommand(user);
  addUserRoleCommand(user);
  addResetUserCommand(user);
  addDeleteUserCommand(user);
}

interface AddFlags extends DataFlags, MetaFlag {
  readonly displayName?: string;
  readonly passwordFile?: string;
}

function addAddUserCommand(parent: Command): void {
  const command = dataCommand(parent, 'add <name> <email>', 'Register a user', [
    'npx kvorum shop user add ada ada@example.org',
    'npx kvorum shop user add ada ada@example.org --password-file secret.txt',
  ])
    .alias('register')
    .option('--display-name <text>', 'a name in any script; the user name must be ASCII')
    .addOption(metaOption('new'))
    .option(PASSWORD_FLAG, PASSWORD_HELP);
  onCluster(command, async ({ client, call }, name: string, email: string, flags: AddFlags) => {
    requireAsciiName(name);
    const password = await readNewPassword(flags.passwordFile, `password for ${name}: `);
    const { displayName = '', meta } = flags;
    const fields = {
      name,
      email,
      password,
      ...(displayName === '' ? {} : { displayName }),
      ...withoutUndefined({ meta }),
    };
    const { user } = accepted(await client.shop.users.register(fields, call));
    printUser(user, flags);
  });
}

function requireAsciiName(name = ''): void {
  if (!/\P{ASCII}/u.test(name)) return;
  throw new StoreError(
    'BAD_REQUEST',
    'a user name has only ASCII letters, digits, dots, dashes and underscores',
    {
      advice: `Choose such a name, and pass ${JSON.stringify(name)} as --display-name.`,
    },
  );
}

interface LoginFlags extends DataFlags {
  readonly passwordFile?: string;
}

function addLoginCommand(parent: Command): void {
  const command = dataCommand(parent, 'login <name>', 'Check the password of a user', [
    'npx kvorum shop user login ada',
    'npx kvorum shop user login ada --password-file secret.txt',
  ]).option(PASSWORD_FLAG, PASSWORD_HELP);
  onCluster(command, async ({ client, call }, name: string, flags: LoginFlags) => {
    const password = await readPassword(flags.passwordFile, `password for ${name}: `);
    const user = await client.shop.users.login(name, password, call);
    if (user === undefined) throw new CommandFailure('DENIED', EXIT.denied, 'wrong name or password');
    printUser(user, flags);
  });
}

function addListUsersCommand(parent: Command): void {
  const command = dataCommand(parent, 'list', 'List the users', [
    'npx kvorum shop user list',
    'npx kvorum shop user list --role admin',
  ])
    .alias('ls')
    .addOption(new Option('--role <role>', 'only those with this role').choices(ROLES));
  addLimitFlag(command);
  onCluster(command, async ({ client, call }, flags: DataFlags & LimitFlag & { readonly role?: Role }) => {
    const { limit = Infinity, role } = flags;
    const users: User[] = [];
    for await (const user of client.shop.users.list(call)) {
      if (users.length >= limit) break;
      if (role === undefined || role === (user.role ?? 'customer')) users.push(user);
    }
    if (flags.json === true) printJson({ users });
    else printUsers(users);
  });
}

function addShowUserCommand(parent: Command): void {
  const command = dataCommand(parent, 'show <user>', 'Show a user, by id or by name', [
    'npx kvorum shop user show 17',
    'npx kvorum shop user show ada --json',
  ]);
  command.addOption(namingOption('user'));
  onCluster(command, async ({ client, call }, word: string, flags: DataFlags) => {
    printUser(await findUser({ client, call }, word, flags), flags);
  });
}

interface UpdateFlags extends DataFlags, MetaFlag {
  readonly name?: string;
  readonly displayName?: string;
  readonly email?: string;
  readonly password?: boolean;
  readonly passwordFile?: string;
  readonly ifRev?: number;
}

function addUpdateUserCommand(parent: Command): void {
  const command = dataCommand(parent, 'update <user>', 'Change a user, by id or by name', [
    'npx kvorum shop user update ada --email ada@example.com',
    'npx kvorum shop user update 17 --password',
  ])
    .option('--name <name>', 'the new name')
    .option('--display-name <text>', 'the new display name; an empty one removes it')
    .option('--email <email>', 'the new email address')
    .addOption(metaOption('replace'))
    .option('--password', 'set a new password')
    .option(PASSWORD_FLAG, PASSWORD_HELP)
    .option('--if-rev <revision>', 'only if the user was last changed at this revision', parseWhole);
  command.addOption(namingOption('user'));
  onCluster(command, async ({ client, call }, word: string, flags: UpdateFlags) => {
    const { name, displayName, email, meta, ifRev: ifRevision } = flags;
    requireAsciiName(name);
    const newPassword = flags.password === true || flags.passwordFile !== undefined;
    if ((name ?? displayName ?? email ?? meta) === undefined && !newPassword)
      throw badUsage('name at least one change, such as --email');
    const password = newPassword ? await readNewPassword(flags.passwordFile, 'new password: ') : undefined;
    const change = withoutUndefined({ name, displayName, email, password, meta, ifRevision });
    const userId = await userIdOf({ client, call }, word, flags);
    const { user } = accepted(await client.shop.users.update(userId, change, call));
    printUser(user, flags);
  });
}

const ROLES: readonly Role[] = ['customer', 'staff', 'admin'];

function addUserRoleCommand(parent: Command): void {
  const command = dataCommand(parent, 'role <user>', 'Set the role of a user, by id or by name', [
    'npx kvorum shop user role ada admin',
    'npx kvorum shop user role 17 customer',
  ]).addArgument(new Argument('<role>', 'the new role').choices(ROLES));
  command.addOption(namingOption('user'));
  onCluster(command, async ({ client, call }, word: string, role: Role, flags: DataFlags) => {
    const { userId } = await findUser({ client, call }, word, flags);
    printUser(accepted(await client.shop.users.update(userId, { role }, call)).user, flags);
  });
}

function addResetUserCommand(parent: Command): void {
  const command = dataCommand(parent, 'reset <user>', 'Print a one-time password reset token for a user', [
    'npx kvorum shop user reset ada',
    'npx kvorum shop user reset 17 --json',
  ]);
  command.addOption(namingOption('user'));
  onCluster(command, async ({ client, call }, word: string, flags: DataFlags) => {
    const { userId, name } = await findUser({ client, call }, word, flags);
    const reply = await client.shop.users.issueReset(userId, call);
    const { token } = reply;
    const { expiresWallMs } = accepted(reply);
    if (flags.json === true) return printJson({ userId, token, expiresWallMs });
    print(token);
    note(`With this token, ${name} can set a new password until ${formatTimestamp(expiresWallMs)}.`);
  });
}

function addDeleteUserCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'delete <user>',
    'Delete a user, by id or by name; their orders are kept',
    ['npx kvorum shop user delete ada', 'npx kvorum shop user delete 17 --yes'],
  ).aliases(['remove', 'rm']);
  addConfirmFlags(command);
  command.addOption(namingOption('user'));
  onCluster(command, async (cli, word: string, flags: DataFlags & ConfirmFlags) => {
    const { userId, name, email } = await findUser(cli, word, flags);
    const gone = [`user ${userId}, ${name} (${email}), with all logins, and the addresses of all orders`];
    await runChange(cli, flags, {
      look: () => ({ question: 'Delete this user?', gone }),
      change: async ({ client, call }) => accepted(await client.shop.users.delete(userId, call)),
      report: () => printDone(flags, { userId, deleted: true }, `deleted user ${userId}, ${name}`),
    });
  });
}
