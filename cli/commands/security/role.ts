import type { Command } from 'commander';
import { serviceRole } from '../../../cluster/site/site-roles.ts';
import type { ListedRole, RolePermissions } from '../../../src/client/auth/auth-client.ts';
import { parseGrantText, parsePermissionText } from '../../../src/client/auth/permission-text.ts';
import { ifAllowed } from '../../../src/client/if-allowed.ts';
import { AUTH_REQUESTS } from '../../../src/core/machine/store/auth/auth-requests.ts';
import { accepted } from '../../connection/auth-refusal.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../connection/data-command.ts';
import { checkDryRun, runChange } from '../../connection/run-change.ts';
import {
  addConfirmFlags,
  type ConfirmFlags,
  isConfirmed,
  type ConfirmationPrompt,
} from '../../input/confirm.ts';
import { addLimitFlag, collect, type LimitFlag } from '../../input/parsers.ts';
import { badUsage, notFound } from '../../output/failure.ts';
import { note, printDone, printJson, printTable, printWarning } from '../../output/output.ts';
import { parseServiceName } from '../../shared/parse-service-name.ts';

/** Adds `kvorum role`, the commands for RBAC roles: lists of permissions that can be granted to users. */
export function addRoleCommand(program: Command): void {
  const role = program.command('role').description('Manage roles: sets of permissions for users');
  addAddRoleCommand(role);
  addGrantCommand(role);
  addRevokeCommand(role);
  addListRolesCommand(role);
  addShowRoleCommand(role);
  addDeleteRoleCommand(role);
}

interface PermissionFlags extends DataFlags, ConfirmFlags {
  readonly read?: readonly string[];
  readonly write?: readonly string[];
  readonly own?: readonly string[];
  readonly include?: readonly string[];
}

interface AddFlags extends PermissionFlags {
  readonly service?: string;
  readonly replace?: boolean;
}

const ADD_HELP = `
A permission names a resource:
  kv:orders/          all keys with the prefix orders/; any name that ends
                      in / or * is a prefix
  kv:greeting         only this key
  kv                  all keys; the gateways' own also need --own gateway
  registry:billing    a service
  collection:tickets  a collection; only an owner may drop it or an index
  lock:... queue:...  locks and queues, by name; reading a queue consumes it
  queue-inspect:...   the jobs and runs of a queue, only to look at
  lease               the list of all leases
  shop:orders         a part of the shop: users, passwords, sessions,
                      products, orders, archives, settings
  gateway             the gateway configuration
  machine:counter     a custom state machine
  cluster:members     an area of administration: alerts, audit, auth,
                      backup, members, metrics, past, quota, sessions, status
  everything

Write permission does not include read permission. An owner has both, and can grant them to others.`;

function addAddRoleCommand(parent: Command): void {
  const command = dataCommand(parent, 'add <name>', 'Add a role', [
    'npx kvorum role add search --service search',
    'npx kvorum role add orders --read kv:orders/ --write kv:orders/',
    'npx kvorum role add billing --write registry:billing --read registry --include orders',
  ]);
  addPermissionFlags(command, 'allow')
    .option(
      '--service <name>',
      "allow what a site's service may do: use the keys and locks NAME/, and the collections and queues NAME.*, register NAME, and discover services",
      parseServiceName,
    )
    .option('--replace', 'replace all permissions of an existing role')
    .addHelpText('after', ADD_HELP);
  addConfirmFlags(command);
  onCluster(command, async (cli, name: string, flags: AddFlags) => {
    const { replace, service } = flags;
    const granted = readPermissionFlags(flags, service === undefined ? {} : serviceRole(service, [service]));
    const put = async ({ client: { auth }, call }: CliContext) =>
      accepted(
        await (replace === true ? auth.setRole(name, granted, call) : auth.addRole(name, granted, call)),
      );
    await checkDryRun(cli, flags, put);
    const loss = await ifAllowed(lostBy(cli, name, granted, flags));
    if (!(await isConfirmed(flags, () => loss))) return;
    await put(cli);
    if (loss !== undefined)
      printWarning(`the role ${name} has lost these permissions: ${loss.gone.join(', ')}`);
    if (flags.json === true) return printJson({ name, ...granted });
    note(`${replace === true ? 'replaced' : 'added'} the role ${name}`);
    if (replace !== true) note(`Next, grant it to a user: npx kvorum user grant NAME ${name}`);
  });
}

function addPermissionFlags(command: Command, verb: 'allow' | 'revoke'): Command {
  return command
    .option('--read <resource>', `${verb} reading this resource; may be given more than once`, collect)
    .option('--write <resource>', `${verb} writing this resource; may be given more than once`, collect)
    .option(
      '--own <resource>',
      `${verb} reading and writing this resource, and granting access to it`,
      collect,
    )
    .option(
      '--include <role>',
      `${verb === 'allow' ? 'include all' : 'no longer include the'} permissions of this role`,
      collect,
    );
}

/** Returns the permissions that the flags name, in addition to those of `base`. */
function readPermissionFlags(flags: PermissionFlags, base: RolePermissions = {}): Required<RolePermissions> {
  const { own = [] } = flags;
  const read = [...(base.read ?? []), ...(flags.read ?? [])];
  const write = [...(base.write ?? []), ...(flags.write ?? [])];
  const roles = [...(base.roles ?? []), ...(flags.include ?? [])];
  const permissions = { read, write, own, roles };
  if (Object.values(permissions).every((each) => each.length === 0))
    throw badUsage('a role needs --read, --write, --own or --include');
  const unnamed = [...read, ...write, ...own].find((resource) => /^[^:]*:$/.test(resource));
  if (unnamed !== undefined)
    throw badUsage(
      `${unnamed} has an empty name; is a variable unset? To grant all of it, write ${unnamed.slice(0, -1)}`,
    );
  return permissions;
}

const RESOURCES_HELP = '\n`npx kvorum role add --help` lists the resources.';

function addGrantCommand(parent: Command): void {
  const command = dataCommand(parent, 'grant <name>', 'Add permissions to a role', [
    'npx kvorum role grant billing --write registry:invoices',
  ]).addHelpText('after', RESOURCES_HELP);
  onCluster(addPermissionFlags(command, 'allow'), async (cli, name: string, flags: PermissionFlags) => {
    const granted = readPermissionFlags(flags);
    await changeRole(cli, 'extend-role', name, granted);
    printDone(
      flags,
      { name, granted },
      `the role ${name} now has ${describePermissions(granted).join(', ')}`,
    );
  });
}

function addRevokeCommand(parent: Command): void {
  const command = dataCommand(parent, 'revoke <name>', 'Remove permissions from a role', [
    'npx kvorum role revoke billing --write registry:invoices',
  ]).addHelpText('after', '\nName each permission as `npx kvorum role show` lists it.');
  addConfirmFlags(addPermissionFlags(command, 'revoke'));
  onCluster(command, async (cli, name: string, flags: PermissionFlags) => {
    const revoked = readPermissionFlags(flags);
    const gone = describePermissions(revoked);
    await runChange(cli, flags, {
      look: () => ({ question: `Revoke these permissions from the role ${name}?`, gone }),
      change: (connected) => changeRole(connected, 'narrow-role', name, revoked),
      report: () => printDone(flags, { name, revoked }, `the role ${name} no longer has ${gone.join(', ')}`),
    });
  });
}

/** Changes a role in one command, so that a concurrent change of its other permissions is not undone. */
async function changeRole(
  { client, call }: CliContext,
  kind: 'extend-role' | 'narrow-role',
  name: string,
  { roles, ...byVerb }: Required<RolePermissions>,
): Promise<void> {
  const parse = kind === 'extend-role' ? parseGrantText : parsePermissionText;
  const permissions = (['read', 'write', 'own'] as const).flatMap((may) =>
    byVerb[may].map((text) => parse(may, text)),
  );
  accepted(
    (await client.machine(AUTH_REQUESTS).command({ kind, name, rights: permissions, roles }, call)).result,
  );
}

/** Builds the confirmation prompt that lists the permissions that a role would lose with `--replace`, if any. */
async function lostBy(
  cli: CliContext,
  name: string,
  granted: Required<RolePermissions>,
  { replace = false }: AddFlags,
): Promise<ConfirmationPrompt | undefined> {
  const former = replace && (await findRole(cli, name));
  if (!former) return undefined;
  const retained = new Set(describePermissions(granted));
  const gone = describePermissions(former).filter((right) => !retained.has(right));
  return gone.length === 0
    ? undefined
    : { question: `Revoke these permissions from the role ${name}?`, gone };
}

function addListRolesCommand(parent: Command): void {
  const command = dataCommand(parent, 'list', 'List the roles, including the built-in ones', [
    'npx kvorum role list',
  ]).alias('ls');
  addLimitFlag(command);
  onCluster(command, async (cli, flags: DataFlags & LimitFlag) => {
    const roles = (await cli.client.auth.roles(cli.call)).slice(0, flags.limit);
    if (flags.json === true) return printJson({ roles });
    printTable(
      ['ROLE', 'RIGHTS'],
      roles.map((role) => [role.name, describePermissions(role).join(', ')]),
    );
  });
}

function addShowRoleCommand(parent: Command): void {
  const command = dataCommand(parent, 'show <name>', 'Show the permissions of a role', [
    'npx kvorum role show service',
  ]);
  onCluster(command, async (cli, name: string, flags: DataFlags) => {
    const role = await findRole(cli, name);
    if (role === undefined) throw notFound(`there is no role ${name}`);
    if (flags.json === true) printJson(role);
    else printTable(['MAY', 'THING'], permissionsOf(role));
  });
}

async function findRole({ client, call }: CliContext, name: string): Promise<ListedRole | undefined> {
  return (await client.auth.roles(call)).find((each) => each.name === name);
}

type Pair = readonly [verb: string, thing: string];

function permissionsOf({ read, write, own, roles }: Required<RolePermissions>): readonly Pair[] {
  const things = { read, write, own, include: roles };
  return Object.entries(things).flatMap(([verb, all]) => all.map((thing): Pair => [verb, thing]));
}

function describePermissions(role: Required<RolePermissions>): readonly string[] {
  return permissionsOf(role).map((each) => each.join(' '));
}

function addDeleteRoleCommand(parent: Command): void {
  const command = dataCommand(parent, 'delete <name>', 'Delete a role that no user has', [
    'npx kvorum role delete orders',
  ]).aliases(['remove', 'rm']);
  addConfirmFlags(command);
  onCluster(command, async (cli, name: string, flags: DataFlags & ConfirmFlags) => {
    const findLoss = async (): Promise<ConfirmationPrompt | undefined> => {
      const role = await findRole(cli, name);
      const question = `Delete the role ${name} with these permissions?`;
      return role && { question, gone: describePermissions(role) };
    };
    await runChange(cli, flags, {
      look: findLoss,
      change: async ({ client, call }) => accepted(await client.auth.deleteRole(name, call)),
      report: () => printDone(flags, { deleted: name }, `deleted the role ${name}`),
    });
  });
}
