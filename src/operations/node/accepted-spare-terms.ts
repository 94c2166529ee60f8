import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile } from '../../lib/files/atomic-file.ts';
import { diskError, unlessMissing } from '../../lib/files/disk-error.ts';

/** Remembers across restarts which `--spare` flags the cluster accepted last. Both methods throw StoreError on a disk error. */
export interface AcceptedSpareTerms {
  /** Returns the text that was written last; undefined if there is none. */
  read(): Promise<string | undefined>;
  write(text: string): Promise<void>;
}

const NAME = 'spare.json';

/** Returns the record in a node's data directory. */
export function acceptedSpareTermsIn(directory: string): AcceptedSpareTerms {
  const path = join(directory, NAME);
  return {
    read: () =>
      unlessMissing(readFile(path, 'utf8')).catch((error: unknown) => {
        throw diskError(error, `reading ${path}`);
      }),
    write: (text) =>
      replaceFile(path, text).catch((error: unknown) => {
        throw diskError(error, `writing ${path}`);
      }),
  };
}

/** Deletes the record at a start without `--spare`, so that adding the flag again counts as a change. */
export function forgetSpareTermsIn(directory: string): Promise<void> {
  return rm(join(directory, NAME), { force: true });
}
