/** Finds out who changed a key, and when: from the kept history, or else from the audit log. */

import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import type { KvEvent } from '../../../../src/client/kv/key-value.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import type { AuditEntry } from '../../../../src/node/audit/audit-line.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { note } from '../../../output/output.ts';
import { readAuditEntries, readFirstAuditEntry } from '../../security/audit/read-audit-entries.ts';

/** Who made a change, and when. Only the audit log has the address. */
export type ChangeAuthor = Pick<AuditEntry, 'user' | 'time'> & Partial<Pick<AuditEntry, 'address'>>;

/** Returns the authors that are known, by revision. */
export async function readAuthors(
  cli: CliContext,
  key: string,
  changes: readonly KvEvent[],
): Promise<ReadonlyMap<number, ChangeAuthor>> {
  const authors = new Map<number, ChangeAuthor>();
  for (const { revision, author } of changes)
    if (author !== undefined)
      authors.set(revision, { user: author.user, time: new Date(author.wallMs).toISOString() });
  const fromRevision = changes.at(-1)?.revision;
  try {
    if (fromRevision === undefined || (await cli.client.auth.mode(cli.call)) === 'off') return authors;
    const filter = { machine: 'kv', key, fromRevision };
    for await (const { revision, user, address, time } of readAuditEntries(cli, filter, () => undefined))
      authors.set(revision, { user, address, time });
  } catch (error) {
    // Ignores store errors, because not every user may read the audit log.
    if (!(error instanceof StoreError)) throw error;
  }
  return authors;
}

/**
 * Returns the revision of a key's first audited change since a time, or Infinity if there is none. `isComplete` says
 * whether the audit log reaches back to that time, so that all earlier revisions of the key are known to be older.
 */
export async function auditedRevisionSince(
  cli: CliContext,
  key: string,
  sinceMs: number,
): Promise<{ readonly first: number; readonly isComplete: boolean }> {
  const isOff = (await cli.client.auth.mode(cli.call)) === 'off';
  const oldest = isOff ? undefined : await ifAllowed(readFirstAuditEntry(cli, {}, note));
  if (oldest === undefined) return { first: Infinity, isComplete: false };
  const found = await readFirstAuditEntry(cli, { machine: 'kv', key, sinceMs }, () => undefined);
  return { first: found?.revision ?? Infinity, isComplete: Date.parse(oldest.time) <= sinceMs };
}
