import { join, resolve } from 'node:path';
import { StoreError } from '../../src/lib/base/errors.ts';
import type { FieldPath, SettingsIssue } from '../../src/lib/config/settings-error.ts';
import { checkHostName } from '../../src/lib/tls/check-host-name.ts';
import type { ProgramKind } from '../supervisor/program-kinds.ts';
import {
  ETCD_USER,
  type HostCertificates,
  programFile,
  serverFile,
  SITE_USER,
  userFile,
} from './host-certificates.ts';
import type { LocalPlacement } from './local-placement.ts';
import { type Derived, type Environment, plainName, type Setting, USER_FIELD } from './resolve-fields.ts';
import { CREDENTIAL_FIELDS } from './service-access.ts';
import { type Fields, SERVICE_NAME, SERVICE_NAME_RULE, type SiteFile } from './site-file.ts';
import type { TopFields } from './site-hosts.ts';

const CLIENT_CA_FIELD = 'tls-client-ca';

/** Determines which certificates this host issues. Returns undefined unless the configuration file sets `ca-key`. */
export function planCertificates(
  site: SiteFile,
  top: TopFields,
  {
    placement,
    dir,
    issues,
  }: {
    readonly placement: LocalPlacement | undefined;
    readonly dir: string;
    readonly issues: SettingsIssue[];
  },
): HostCertificates | undefined {
  const names = namesOf(top, issues);
  const ca = top.get('ca')?.value;
  const caKey = top.get('ca-key');
  if (caKey === undefined) return undefined;
  if (typeof ca !== 'string' || typeof caKey.value !== 'string') {
    issues.push({ path: [caKey.name], detail: 'needs the field `ca`, with the certificate of the same CA' });
    return undefined;
  }
  const hosts = new Set([
    ...names,
    ...(placement === undefined ? [] : [placement.host]),
    'localhost',
    '127.0.0.1',
  ]);
  return {
    ca: resolve(site.directory, ca),
    caKey: resolve(site.directory, caKey.value),
    directory: join(dir, 'certificates'),
    hosts: [...hosts],
  };
}

/** Returns the flags that make a process use this host's certificates, except where the configuration sets other ones. */
export function certificateFields(
  { directory }: HostCertificates,
  kind: ProgramKind,
  { fields, top }: { readonly fields: Fields; readonly top: TopFields },
): Readonly<Record<string, Derived>> {
  const written = Object.keys(fields).map(plainName);
  const from = 'ca-key';
  if (kind === 'node') return { 'ca-key': { value: top.get(from)?.value, from } };
  const isKnown = CREDENTIAL_FIELDS.some((name) => written.includes(name) || top.has(name));
  const hasOwn = written.includes('tls-cert') || written.includes('tls-key');
  const program = { value: programFile(directory), from };
  const server = { value: serverFile(directory), from };
  return {
    ...(!isKnown && { cert: program, key: program }),
    ...(!hasOwn && { 'tls-cert': server, 'tls-key': server }),
  };
}

/**
 * Returns the flags that make an etcd server authenticate as `ETCD_USER`. Returns undefined unless it acts for the users
 * of certificates, and would do so as `SITE_USER`, who may not.
 */
export function etcdUserFields(
  { directory }: HostCertificates,
  settings: readonly Setting[],
  environment: Environment,
): Readonly<Record<string, Derived>> | undefined {
  const valueOf = (name: string) => settings.find(({ field }) => field === name)?.texts[0];
  const hasToken = valueOf('token-file') !== undefined || (environment['KVORUM_TOKEN'] ?? '') !== '';
  if (hasToken || valueOf('cert') !== programFile(directory) || valueOf(CLIENT_CA_FIELD) === undefined)
    return undefined;
  const file = { value: userFile(directory, ETCD_USER), from: CLIENT_CA_FIELD };
  return { cert: file, key: file };
}

/** Whether a process has the flags of `etcdUserFields`. */
export function isEtcdUser({ settings }: { readonly settings: readonly Setting[] }): boolean {
  return settings.some(
    ({ field, origin }) => field === 'cert' && origin.kind === 'derived' && origin.from === CLIENT_CA_FIELD,
  );
}

/**
 * Returns the flags that make a service authenticate as its `cluster-user`, and with none of the site's credentials.
 * The default is the service's name, unless it has credentials of its own or the site has no CA key.
 * Adds the service to its user's in `users`, for whom the host issues certificates.
 */
export function userFields(
  certificates: HostCertificates | undefined,
  { name, fields, path }: { readonly name: string; readonly fields: Fields; readonly path: FieldPath },
  { users, issues }: { readonly users: Map<string, readonly string[]>; readonly issues: SettingsIssue[] },
): Readonly<Record<string, Derived | undefined>> {
  const field = Object.keys(fields).find((each) => plainName(each) === USER_FIELD);
  const other = Object.keys(fields).find((each) => CREDENTIAL_FIELDS.includes(plainName(each)));
  // The site's token would take precedence over the service's own certificate.
  if (field === undefined && other !== undefined) return { 'token-file': undefined };
  if (field === undefined && certificates === undefined) return {};
  const user = field === undefined ? name : fields[field];
  const addIssue = (detail: string): void =>
    void issues.push({ path: field === undefined ? path : [...path, field], detail });
  if (typeof user !== 'string' || !SERVICE_NAME.test(user)) addIssue(SERVICE_NAME_RULE);
  else if (field === undefined && user === SITE_USER)
    addIssue(`needs \`${USER_FIELD}\`, since Kvorum's own processes are the user ${SITE_USER}`);
  else if (other !== undefined) addIssue(`cannot be used with \`${other}\``);
  else if (certificates === undefined)
    addIssue('needs the top-level field `ca-key`, to issue its certificate');
  else {
    users.set(user, [...(users.get(user) ?? []), name]);
    const file = { value: userFile(certificates.directory, user), from: USER_FIELD };
    return { cert: file, key: file, 'token-file': undefined };
  }
  return {};
}

/** Returns the host names under which clients reach the gateways. */
function namesOf(top: TopFields, issues: SettingsIssue[]): readonly string[] {
  const field = top.get('names');
  if (field === undefined || field.value === null) return [];
  const names: readonly unknown[] = Array.isArray(field.value) ? field.value : [field.value];
  return names.flatMap((name, at) => {
    try {
      const host = typeof name === 'string' ? name : '';
      checkHostName(host);
      return [host];
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      const path = Array.isArray(field.value) ? [field.name, at] : [field.name];
      issues.push({ path, detail: `is invalid: ${error.message}` });
      return [];
    }
  });
}
