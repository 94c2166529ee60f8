/** Checks the settings of a site's backups. `kvorum up` does not, so that an error in them stops no node. */

import { existsSync } from 'node:fs';
import type { LoadedSite } from '../../../../cluster/site/resolve-site.ts';
import { isS3Address } from '../../../../src/lib/text/s3-address.ts';

interface CheckOptions {
  /** Whether the site's files are on this host. Otherwise a missing one is no error. */
  readonly isLocal: boolean;
}

/** Checks the keys and the S3 options. */
export async function checkBackupFiles(site: LoadedSite, { isLocal }: CheckOptions): Promise<void> {
  await checkBackupKeys(site, { isLocal });
  if (!textsOf(site, 'to').some(isS3Address)) return;
  const { readS3Settings } = await import('../../../../src/operations/backup/storage/s3-settings.ts');
  readS3Settings({ ...backupsOf(site)?.environment, ...(!isLocal && { AWS_CA_BUNDLE: '' }) });
}

export async function checkBackupKeys(site: LoadedSite, { isLocal }: CheckOptions): Promise<void> {
  const { recipientsOf } = await import('./key-flags.ts');
  const recipientsFile = textsOf(site, 'recipients-file').filter((path) => isLocal || existsSync(path));
  await recipientsOf({ recipient: textsOf(site, 'recipient'), recipientsFile });
}

function backupsOf({ programs }: LoadedSite): LoadedSite['programs'][number] | undefined {
  return programs.find(({ kind }) => kind === 'backups');
}

function textsOf(site: LoadedSite, name: string): readonly string[] {
  return backupsOf(site)?.settings.find(({ field }) => field === name)?.texts ?? [];
}
