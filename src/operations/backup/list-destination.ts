import { basename } from 'node:path';
import type { RecoveryPoint } from '../../core/machine/features/backup/backup-requests.ts';
import type { Identities } from '../../lib/age/age-stream.ts';
import { systemCode } from '../../lib/files/disk-error.ts';
import { historiesOf } from './lineage/histories.ts';
import { identityText } from './lineage/lineage.ts';
import { listSegments, unbrokenSpans } from './log/segment-names.ts';
import type { Inventory } from './plan/inventory.ts';
import { isReadable, listBackups, type ListedBackup } from './read-backup-header.ts';

/** A full backup at a destination. */
export interface StoredFile {
  readonly file: string;
  readonly bytes: number;
  /** The state that the backup restores; undefined if the file is encrypted and has no label, or is not a backup. */
  readonly point: RecoveryPoint | undefined;
  readonly state: 'readable' | 'encrypted' | 'archived' | 'unreadable';
  /** The backup's cluster, as `identityText` formats it; undefined if it is unknown. */
  readonly cluster: string | undefined;
  /** Modification time of the last segment that follows the backup without a gap; undefined if no segment follows. */
  readonly logUntilMs: number | undefined;
}

/** Describes the full backups at a destination, newest first. It needs no cluster. */
export async function listDestination(
  inventory: Inventory,
  identities: Identities,
  notify: (message: string) => void,
): Promise<readonly StoredFile[]> {
  const { storage, directory, logDirectory } = inventory;
  const segments = await listSegments(storage, directory, logDirectory);
  const files: StoredFile[] = [];
  const listed = await listBackups(storage, directory, identities);
  const histories = historiesOf(listed, []);
  for (const { path, bytes, header } of listed) {
    if (header instanceof Error) notify(header.message);
    const identity = isReadable(header)
      ? header
      : histories.find(({ unread }) => unread.some((each) => each.path === path))?.lineage;
    const file = basename(path);
    const labelOrError = isReadable(header)
      ? { index: header.position.index, revision: header.revision, wallMs: header.takenMs }
      : await inventory.readLabel(file);
    const label = labelOrError instanceof Error || header === undefined ? undefined : labelOrError;
    const planSegments = segments.filter((segment) => file.startsWith(segment.files));
    const index = label?.index ?? NaN;
    const span = unbrokenSpans(planSegments).find(
      ({ afterIndex, lastIndex }) => afterIndex <= index && index <= lastIndex,
    );
    const last = planSegments.findLast(({ lastIndex }) => lastIndex === span?.lastIndex);
    files.push({
      file,
      bytes,
      point: label && { revision: label.revision, wallMs: label.wallMs },
      state: stateOf(header),
      cluster: identity && identityText(identity),
      logUntilMs: last && (await storage.stat(last.path).catch(() => undefined))?.modifiedMs,
    });
  }
  return files.sort(
    (one, other) =>
      (other.point?.wallMs ?? 0) - (one.point?.wallMs ?? 0) || other.file.localeCompare(one.file),
  );
}

function stateOf(header: ListedBackup['header']): StoredFile['state'] {
  if (isReadable(header)) return 'readable';
  if (header === 'encrypted') return header;
  return systemCode(header) === 'S3_ARCHIVED' ? 'archived' : 'unreadable';
}
