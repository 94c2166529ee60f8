import { existsSync, readFileSync } from 'node:fs';
import { UNIT, UNIT_PATH } from '../../../../cluster/site/site-files.ts';
import { SettingsError } from '../../../../src/lib/config/settings-error.ts';
import { systemCode } from '../../../../src/lib/files/disk-error.ts';
import { checkBackupKeys } from '../../clusters/backup/check-site-backups.ts';
import type { SiteHosts } from './load-site-hosts.ts';
import type { UpgradeCheck } from './upgrade-checks.ts';

/** Checks the files that `kvorum init` generated and `install.sh` installed on this host. */
export async function checkSiteFiles(
  { file: site, hosts }: SiteHosts,
  unit: string = UNIT_PATH,
): Promise<UpgradeCheck> {
  const check = 'site files';
  if (!existsSync(site)) return { check, state: 'ready', detail: `this host has no ${site}` };
  try {
    // This throws the reason, unless the file only lacked a variable of this host.
    if (hosts === undefined) await (await import('../../clusters/up/load-site.ts')).checkHosts(site);
    for (const host of hosts ?? []) await checkBackupKeys(host, { isLocal: false });
    const installed = existsSync(unit) ? readFileSync(unit, 'utf8') : UNIT;
    const missing = Array.from(UNIT.matchAll(/^(\w+=).*/gm)).filter(
      ([, name = '']) => !installed.includes(`\n${name}`),
    );
    if (missing.length === 0) return { check, state: 'ready', detail: `${site} is valid for this release` };
    return { check, state: 'note', detail: `add to ${unit}: ${missing.map(([line]) => line).join(', ')}` };
  } catch (error) {
    // Only the site's own user may read its secrets, so this check has no result for another user.
    if (error instanceof SettingsError ? error.faults.some(isUnreadable) : isUnreadable(error))
      return { check, state: 'unknown', detail: 'could not check: run this with sudo' };
    return {
      check,
      state: 'wait',
      detail: `${site} is not valid: \`npx kvorum config check --all-hosts --config ${site}\` says why`,
    };
  }
}

function isUnreadable(failure: unknown): boolean {
  return systemCode(failure) === 'EACCES';
}
