import { existsSync } from 'node:fs';
import type { LoadedSite } from '../../../../cluster/site/resolve-site.ts';
import { OperationError } from '../../../../src/lib/base/operation-error.ts';
import { SettingsError } from '../../../../src/lib/config/settings-error.ts';
import { systemCode } from '../../../../src/lib/files/disk-error.ts';

/** A site's configuration file, and what it defines for each host. */
export interface SiteHosts {
  readonly file: string;
  /** None if there is no such file. Undefined if it does not load: the check of the site's files reports the reason. */
  readonly hosts: readonly LoadedSite[] | undefined;
}

/** Loads a site's configuration for each of its hosts. */
export async function loadSiteHosts(file: string, gatewayDocument?: string): Promise<SiteHosts> {
  if (!existsSync(file)) return { file, hosts: [] };
  const { loadProgram } = await import('../../clusters/up/load-site.ts');
  const { checkAllHosts, resolveSite } = await import('../../../../cluster/site/resolve-site.ts');
  // The variables of this command, such as an administrator's token, are not those of the hosts.
  const sources = { environment: {}, loadProgram, gatewayDocument };
  try {
    const listed = await checkAllHosts(file, sources);
    const names = listed.length === 0 ? ['localhost'] : listed;
    return { file, hosts: await Promise.all(names.map((host) => resolveSite(file, sources, { host }))) };
  } catch (error) {
    if (error instanceof SettingsError || error instanceof OperationError || systemCode(error) === 'EACCES')
      return { file, hosts: undefined };
    throw error;
  }
}
