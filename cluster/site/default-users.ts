/**
 * A service without a `cluster-user` acts as the user with its name, who may be a person. So a host checks that user
 * before the service's first start. It remembers the result, so that later starts need no cluster.
 */

import { join } from 'node:path';
import type { AuthUser } from '../../src/core/machine/store/auth/auth-types.ts';
import { errorMessage } from '../../src/lib/base/errors.ts';
import { tryOr } from '../../src/lib/base/try-or.ts';
import { readJson, writeJson } from '../json-file.ts';
import type { HostCertificates } from './host-certificates.ts';
import { connectAsNode } from './known-hosts.ts';
import { plainName, USER_FIELD } from './resolve-fields.ts';
import type { LoadedSite } from './resolve-site.ts';
import { serviceRoleName } from './site-roles.ts';

/** Returns the services of this host that act as the user with their name. */
function defaultUsersOf({ site, programs }: LoadedSite): readonly string[] {
  const services: Readonly<Record<string, object>> = Object(site.fields['services']);
  return programs
    .filter(({ settings }) =>
      settings.some(({ origin }) => origin.kind === 'derived' && origin.from === USER_FIELD),
    )
    .map(({ name }) => name)
    .filter((name) => !Object.keys(services[name] ?? {}).some((field) => plainName(field) === USER_FIELD));
}

/** Resolves to the reason why a process must not start; undefined if it may. A new service waits for the cluster. */
export async function findUserConflict(
  loaded: LoadedSite,
  name: string,
  { signal, notify }: { readonly signal: AbortSignal; readonly notify: (line: string) => void },
): Promise<string | undefined> {
  const { certificates } = loaded;
  if (certificates === undefined || !defaultUsersOf(loaded).includes(name)) return undefined;
  if (readChecked(certificates).includes(name)) return undefined;
  notify(`${name} starts once the cluster has confirmed its user`);
  const advice = `Name the intended user in \`${USER_FIELD}\`, and reload`;
  try {
    await using client = await connectAsNode(loaded, certificates);
    const user = await client.auth.user(name, { timeoutMs: Infinity, signal });
    if (user !== undefined && mayBePerson(user, loaded))
      return `the user ${name} exists already, and may be a person. ${advice}`;
  } catch (error) {
    return `its user cannot be checked: ${errorMessage(error)}. ${advice}`;
  }
  writeChecked(certificates, [...readChecked(certificates), name]);
  return undefined;
}

/** Forgets the checks of services that were removed, since a person may take such a name. */
export function forgetRemovedServices(loaded: LoadedSite): void {
  const { certificates } = loaded;
  if (certificates === undefined) return;
  const checked = readChecked(certificates);
  const kept = checked.filter((name) => defaultUsersOf(loaded).includes(name));
  if (kept.length < checked.length) writeChecked(certificates, kept);
}

/** A site that creates its services' users knows them by their roles. */
function mayBePerson({ name, hasPassword, roles }: AuthUser, { authentication }: LoadedSite): boolean {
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
