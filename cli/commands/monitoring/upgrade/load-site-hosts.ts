import { existsSync } from 'node:fs';
import type { LoadedSite } from '../../../../cluster/site/resolve-site.ts';
import { OperationError } from '../../../../src/lib/base/operation-error.ts';
import { SettingsError } from '../../../../src/lib/config/settings-error.ts';
import { systemCode } from '../../../../src/lib/files/disk-error.ts';

/**
 * Loads a site's configuration for each of its hosts. Returns none if there is no such file, and undefined if it does
 * not load: the check of the site's files reports the reason.
 */
export async function loadSiteHosts(file: string): Promise<readonly LoadedSite[] | undefined> {
  if (!existsSync(file)) return [];
  const { loadProgram } = await import('../../clusters/up/load-site.ts');
  const { checkAllHosts, resolveSite } = await import('../../../../cluster/site/resolve-site.ts');
  // The variables of this command, such as an administrator's token, are not those of the hosts.
  const sources = { environment: {}, loadProgram };
  try {
    const hosts = await checkAllHosts(file, sources);
    return await Promise.all(
      (hosts.length === 0 ? ['localhost'] : hosts).map((host) => resolveSite(file, sources, { host })),
    );
  } catch (error) {
    if (error instanceof SettingsError || error instanceof OperationError || systemCode(error) === 'EACCES')
      return undefined;
    throw error;
  }
}
