/**
 * Temporary files for directories that no lock protects. Each name is unique and identifies its writer, so that a later
 * process can delete what a killed one has left behind.
 */

import { hash, randomBytes } from 'node:crypto';
import { readdirSync, rmSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { DAY_MS } from '../base/time-units.ts';
import { tryOr } from '../base/try-or.ts';
import { isPidUnused, ownNamespace } from '../platform/process-identity.ts';

const DRAFT = /^\..*\.kvorum-([\da-f]{8})-(\d+)-[\da-f]{8}\.draft$/s;
/** Characters of the final name that a draft's name repeats. File systems limit a name to 255 bytes. */
const NAME_LENGTH_MAX = 48;

/** Directories that this process has cleaned up. Listing one for each write would take quadratic time. */
const cleaned = new Set<string>();

/** Returns the path for a hidden temporary file beside `path`. The first call for a directory deletes its abandoned ones. */
export function allocateDraft(path: string): string {
  const directory = dirname(path);
  if (!cleaned.has(directory)) removeAbandonedDrafts(directory);
  cleaned.add(directory);
  const writer = `${pidScope()}-${process.pid}-${randomBytes(4).toString('hex')}`;
  return join(directory, `.${basename(path).slice(0, NAME_LENGTH_MAX)}.kvorum-${writer}.draft`);
}

/** Deletes the drafts whose writers have exited. If that cannot be checked, as for another host, a day without a write counts. */
export function removeAbandonedDrafts(directory: string): void {
  // A cleanup must not fail a write: the directory may be write-only, and a draft may belong to another user.
  for (const name of tryOr(() => readdirSync(directory), [])) {
    const [, scope, pid] = DRAFT.exec(name) ?? [];
    if (scope === undefined) continue;
    const path = join(directory, name);
    // A restarted container gives its process the same pid again.
    const canCheck = scope === pidScope() && Number(pid) !== process.pid;
    tryOr(() => {
      if (canCheck ? isPidUnused(Number(pid)) : Date.now() - statSync(path).mtimeMs > DAY_MS) rmSync(path);
    }, undefined);
  }
}

/** Identifies the host and the container in which this process's pid is valid. */
function pidScope(): string {
  return hash('sha256', `${hostname()} ${ownNamespace()}`).slice(0, 8);
}
