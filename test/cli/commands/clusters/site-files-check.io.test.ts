/** The check of a site's files before an upgrade. */

import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkSiteFiles } from '../../../../cli/commands/monitoring/upgrade/check-site-files.ts';
import { loadSiteHosts } from '../../../../cli/commands/monitoring/upgrade/load-site-hosts.ts';
import { createReader } from '../../../client/secrets/readers.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const NOBODY = 65_534;

/** Writes a site with a file of secrets, and returns its directory. */
function writeSite(text: string): string {
  const dir = temporaryDirectory();
  chmodSync(dir, 0o755);
  writeFileSync(join(dir, 'kvorum.yaml'), text, { mode: 0o644 });
  writeFileSync(join(dir, 'secrets.env'), 'A=1\n', { mode: 0o600 });
  return dir;
}

async function checkSite(dir: string): Promise<unknown> {
  return checkSiteFiles(await loadSiteHosts(join(dir, 'kvorum.yaml')), join(dir, 'unit'));
}

/** Root may read every file, so under root the check runs as an unprivileged user. */
async function checkUnprivileged(dir: string): Promise<unknown> {
  const check = (): Promise<unknown> => checkSite(dir);
  if (process.geteuid?.() !== 0) return check();
  await check(); // Loads the modules, which that user may be unable to read.
  process.seteuid?.(NOBODY);
  try {
    return await check();
  } finally {
    process.seteuid?.(0);
  }
}

test.each(['kvorum.yaml', 'secrets.env'])(
  'a user who may not read %s is advised to use sudo',
  async (name) => {
    const dir = writeSite('environment-file: secrets.env\n');
    chmodSync(join(dir, name), 0);
    expect(await checkUnprivileged(dir)).toMatchObject({
      state: 'unknown',
      detail: 'could not check: run this with sudo',
    });
  },
);

test('an invalid site is reported as invalid, whatever words its error quotes', async () => {
  expect(await checkUnprivileged(writeSite('EACCES: 1\n'))).toMatchObject({ state: 'wait' });
});

function checkRecipients(recipient: readonly string[]): Promise<unknown> {
  const dir = writeSite(JSON.stringify({ backups: { to: 'backups', recipient } }));
  return checkSite(dir);
}

test('a site whose backups have both post-quantum and classic recipients is not ready', async () => {
  const [classic, hybrid] = [await createReader(), await createReader({ isPostQuantum: true })];
  expect(await checkRecipients([classic.recipient])).toMatchObject({ state: 'ready' });
  expect(await checkRecipients([classic.recipient, hybrid.recipient])).toMatchObject({ state: 'wait' });
});
