import { basename } from 'node:path';
import type { RecoveryPoint } from '../../core/machine/features/backup/backup-requests.ts';
import type { Identities } from './age-stream.ts';
import { listSegments, unbrokenSpans } from './log/segment-names.ts';
import type { Inventory } from './plan/inventory.ts';
import { listBackups } from './read-backup-header.ts';

/** A full backup at a destination. */
export interface StoredFile {
  readonly file: string;
  readonly bytes: number;
  /** Its state; undefined if it is encrypted and has no label, or is no backup. */
  readonly point: RecoveryPoint | undefined;
  readonly state: 'readable' | 'encrypted' | 'unreadable';
  /** When the last of the segments that follow it without a gap was stored; undefined if none follows. */
  readonly logUntilMs: number | undefined;
}

/** Describes the full backups at a destination, newest first. It needs no cluster. */
export async function listDestination(
  inventory: Inventory,
  identities: Identities,
): Promise<readonly StoredFile[]> {
  const { storage, place, logPlace } = inventory;
  const segments = await listSegments(storage, place, logPlace);
  const files: StoredFile[] = [];
  for (const { path, header } of await listBackups(storage, place, identities)) {
    const file = basename(path);
    const known =
      typeof header === 'object'
        ? { index: header.position.index, revision: header.revision, wallMs: header.takenMs }
        : await inventory.readLabel(file);
    const label = typeof known === 'object' && header !== undefined ? known : undefined;
    const own = segments.filter((segment) => file.startsWith(segment.files));
    const index = label?.index ?? NaN;
    const span = unbrokenSpans(own).find(
      ({ afterIndex, lastIndex }) => afterIndex <= index && index <= lastIndex,
    );
    const last = own.findLast(({ lastIndex }) => lastIndex === span?.lastIndex);
    files.push({
      file,
      bytes: (await storage.stat(path))?.bytes ?? 0,
      point: label && { revision: label.revision, wallMs: label.wallMs },
      state: typeof header === 'object' ? 'readable' : (header ?? 'unreadable'),
      logUntilMs: last && (await storage.stat(last.path))?.modifiedMs,
    });
  }
  return files.sort(
    (one, other) =>
      (other.point?.wallMs ?? 0) - (one.point?.wallMs ?? 0) || other.file.localeCompare(one.file),
  );
}
