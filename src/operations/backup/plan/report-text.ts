import { BACKUP_TEXT_LENGTH_MAX } from '../../../core/machine/features/backup/backup-requests.ts';
import { errorMessage, StoreError } from '../../../lib/base/errors.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import { diskAdvice } from '../../../lib/files/disk-error.ts';

/** Describes an error and its remedy, for the list of backups. */
export function describeError(error: unknown): string {
  const message = errorMessage(error);
  const advice =
    error instanceof StoreError || error instanceof OperationError ? error.advice : (diskAdvice(error) ?? '');
  return sanitizeText(advice === '' ? message : `${message}. ${advice}`);
}

/** Sanitizes and truncates a text so that the cluster accepts it. */
export function sanitizeText(text: string): string {
  return text
    .replaceAll(/\p{Cc}+/gu, ' ')
    .slice(0, BACKUP_TEXT_LENGTH_MAX)
    .toWellFormed();
}
