/**
 * A service without a `cluster-user` acts as the user with its name, who may be a person. So a host checks that user
 * before the service's first start. It remembers the result, so that later starts need no cluster. The same holds
 * for an etcd server that runs as `ETCD_USER`, which would deny its callers until that user exists.
 */

import { join } from 'node:path';
import type { AuthUser } from '../../src/core/machine/store/auth/auth-types.ts';
import { errorMessage } from '../../src/lib/base/errors.ts';
import { tryOr } from '../../src/lib/base/try-or.ts';
import { readJson, writeJson } from '../json-file.ts';
import { ETCD_USER, type HostCertificates } from './host-certificates.ts';
import { connectAsNode } from './known-hosts.ts';
import { isEtcdUser } from './plan-certificates.ts';
import { plainName, USER_FIELD } from './resolve-fields.ts';
import type { LoadedSite } from './resolve-site.ts';
import { addEtcdUser } from './site-authentication.ts';
import { serviceRoleName } from './site-roles.ts';

/** Returns the users that the file does not name, by the processes of this host that act as them. */
function defaultUsersOf({ site, programs }: LoadedSite): ReadonlyMap<string, string> {
  const services: Readonly<Record<string, object>> = Object(site.fields['services']);
  const names = programs
    .filter(({ settings }) =>
      settings.some(({ origin }) => origin.kind === 'derived' && origin.from === USER_FIELD),
    )
    .map(({ name }) => name)
    .filter((name) => !Object.keys(services[name] ?? {}).some((field) => plainName(field) === USER_FIELD));
  const users = new Map(names.map((name) => [name, name]));
  for (const { name } of programs.filter(isEtcdUser)) users.set(name, ETCD_USER);
  return users;
}

/** Resolves to the reason why a process must not start; undefined if it may. A new service waits for the cluster. */
export async function findUserConflict(
  loaded: LoadedSite,
  name: string,
  { signal, notify }: { readonly signal: AbortSignal; readonly notify: (line: string) => void },
): Promise<string | undefined> {
  const { certificates } = loaded;
  const userName = defaultUsersOf(loaded).get(name);
  if (certificates === undefined || userName === undefined) return undefined;
  if (readChecked(certificates).includes(userName)) return undefined;
  notify(`${name} starts once the cluster has confirmed its user`);
  const advice =
    userName === ETCD_USER
      ? 'Give the section a `token-file`, and reload'
      : `Name the intended user in \`${USER_FIELD}\`, and reload`;
  const call = { timeoutMs: Infinity, signal };
  try {
    await using client = await connectAsNode(loaded, certificates);
    if (userName === ETCD_USER) await addEtcdUser(client, call);
    const user = await client.auth.user(userName, call);
    if (user !== undefined && mayBePerson(user, loaded))
      return `the user ${userName} exists already, and may be a person. ${advice}`;
  } catch (error) {
    return `its user cannot be checked: ${errorMessage(error)}. ${advice}`;
  }
  writeChecked(certificates, [...readChecked(certificates), userName]);
  return undefined;
}

/** Forgets the checks of services that were removed, since a person may take such a name. */
export function forgetRemovedServices(loaded: LoadedSite): void {
  const { certificates } = loaded;
  if (certificates === undefined) return;
  const checked = readChecked(certificates);
  const users = new Set(defaultUsersOf(loaded).values());
  const kept = checked.filter((name) => users.has(name));
  if (kept.length < checked.length) writeChecked(certificates, kept);
}

/** A site that creates its services' users knows them by their roles. */
function mayBePerson({ name, hasPassword, roles }: AuthUser, { authentication }: LoadedSite): boolean {
  if (name === ETCD_USER) return hasPassword;
  return hasPassword || (authentication !== undefined && !roles.includes(serviceRoleName(name)));
}

function readChecked(certificates: HostCertificates): readonly string[] {
  const names = tryOr(() => readJson(checkedFile(certificates)), undefined);
  return Array.isArray(names) ? names.map(String) : [];
}

/** A failure, such as a full disk, must not keep a service from starting. */
function writeChecked(certificates: HostCertificates, names: readonly string[]): void {
  tryOr(() => writeJson(checkedFile(certificates), names), undefined);
}

function checkedFile({ directory }: HostCertificates): string {
  return join(directory, 'checked-users.json');
}
