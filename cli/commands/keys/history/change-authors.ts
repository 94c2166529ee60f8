/** Finds out who changed a key, and when: from the kept history, or else from the audit log. */

import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import type { KvEvent } from '../../../../src/client/kv/key-value.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import type { AuditEntry } from '../../../../src/node/audit/audit-line.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { note } from '../../../output/output.ts';
import { readAuditEntries, readFirstAuditEntry } from '../../security/audit/read-audit-entries.ts';

/** Who made a change, and when. Only the audit log has the address, and only the kept history the message. */
export interface ChangeAuthor
  extends Pick<AuditEntry, 'user' | 'time'>, Partial<Pick<AuditEntry, 'address'>> {
  readonly message?: string;
}

/** Finds the authors of a key's changes, page by page and newest first. */
export class ChangeAuthors {
  readonly #cli: CliContext;
  readonly #key: string;
  readonly #oldestRevision: number;
  readonly #audited = new Map<number, ChangeAuthor>();
  /** The revision from which the audit log has been read. */
  #fromRevision = Infinity;

  constructor(cli: CliContext, key: string, oldestRevision: number) {
    this.#cli = cli;
    this.#key = key;
    this.#oldestRevision = oldestRevision;
  }

  /** Returns the author of each change; undefined if it is not known. */
  async of(changes: readonly KvEvent[]): Promise<readonly (ChangeAuthor | undefined)[]> {
    const needed = changes.at(-1)?.revision ?? Infinity;
    // The audit log is read up to its end. So the second page reads it for all others, which would take quadratic time.
    if (needed < this.#fromRevision)
      await this.#readAudit(
        this.#fromRevision === Infinity ? needed : Math.min(needed, this.#oldestRevision),
      );
    return changes.map(({ revision, author }) => {
      const audited = this.#audited.get(revision);
      if (author === undefined) return audited;
      const { user, wallMs, message } = author;
      return { user, time: new Date(wallMs).toISOString(), ...audited, ...withoutUndefined({ message }) };
    });
  }

  async #readAudit(fromRevision: number): Promise<void> {
    const cli = this.#cli;
    this.#fromRevision = fromRevision;
    try {
      if ((await cli.client.auth.mode(cli.call)) === 'off') return;
      const filter = { machine: 'kv', key: this.#key, fromRevision };
      for await (const { revision, user, address, time } of readAuditEntries(cli, filter, () => undefined))
        this.#audited.set(revision, { user, address, time });
    } catch (error) {
      // Ignores store errors, because not every user may read the audit log.
      if (!(error instanceof StoreError)) throw error;
    }
  }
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
