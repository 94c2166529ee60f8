import { join, resolve } from 'node:path';
import { StoreError } from '../../src/lib/base/errors.ts';
import type { SettingsIssue } from '../../src/lib/config/settings-error.ts';
import { checkHostName } from '../../src/lib/tls/issue-certificate.ts';
import type { ProgramKind } from '../supervisor/program-kinds.ts';
import { type HostCertificates, programFile, serverFile } from './host-certificates.ts';
import type { LocalPlacement } from './local-placement.ts';
import { type Derived, plainName } from './resolve-fields.ts';
import type { Fields, SiteFile } from './site-file.ts';
import type { TopFields } from './site-hosts.ts';

/** Determines which certificates this host issues. Returns undefined unless the configuration file sets `ca-key`. */
export function planCertificates(
  site: SiteFile,
  top: TopFields,
  {
    own,
    dir,
    faults,
  }: { readonly own: LocalPlacement | undefined; readonly dir: string; readonly faults: SettingsIssue[] },
): HostCertificates | undefined {
  const names = namesOf(top, faults);
  const [ca, caKey] = [top.get('ca')?.value, top.get('ca-key')];
  if (caKey === undefined) return undefined;
  if (typeof ca !== 'string' || typeof caKey.value !== 'string') {
    faults.push({ path: [caKey.name], detail: 'needs the field `ca`, with the certificate of the same CA' });
    return undefined;
  }
  const hosts = new Set([...names, ...(own === undefined ? [] : [own.host]), 'localhost', '127.0.0.1']);
  return {
    ca: resolve(site.folder, ca),
    caKey: resolve(site.folder, caKey.value),
    folder: join(dir, 'certificates'),
    hosts: [...hosts],
  };
}

/** Returns the flags that make a process use this host's certificates, except where the configuration sets other ones. */
export function certificateFields(
  { folder }: HostCertificates,
  kind: ProgramKind,
  { fields, top }: { readonly fields: Fields; readonly top: TopFields },
): Readonly<Record<string, Derived>> {
  const written = Object.keys(fields).map(plainName);
  const from = 'ca-key';
  if (kind === 'node') return { 'ca-key': { value: top.get(from)?.value, from } };
  const isKnown = ['cert', 'key', 'token-file'].some((name) => written.includes(name) || top.has(name));
  const hasOwn = written.includes('tls-cert') || written.includes('tls-key');
  const [program, server] = [
    { value: programFile(folder), from },
    { value: serverFile(folder), from },
  ];
  return {
    ...(!isKnown && { cert: program, key: program }),
    ...(!hasOwn && { 'tls-cert': server, 'tls-key': server }),
  };
}

/** Returns the host names under which clients reach the gateways. */
function namesOf(top: TopFields, faults: SettingsIssue[]): readonly string[] {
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
      faults.push({ path, detail: `is invalid: ${error.message}` });
      return [];
    }
  });
}
