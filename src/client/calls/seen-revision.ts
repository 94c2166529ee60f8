import { type Outcome, StoreError } from '../../lib/base/errors.ts';
import type { Revision } from '../../lib/base/flavor.ts';

/**
 * The latest store revision that a client has seen. The revision goes backwards only if all nodes are restored from an
 * older copy of their data directories, in which case the client must notify its caller.
 */
export class SeenRevision {
  #latest: Revision = 0;

  get latest(): Revision {
    return this.#latest;
  }

  see(revision: Revision): void {
    if (revision > this.#latest) this.#latest = revision;
  }

  /**
   * Lowers `latest` after the store has rolled back to this revision. Call it only once the rollback has been
   * reported to the application.
   */
  goBack(revision: Revision): void {
    this.#latest = revision;
  }
}

/**
 * Creates the error for a caller that relies on a later revision than the store has.
 *
 * @param seen - the later revision
 * @param revision - the store's revision
 */
export function rolledBackError(seen: Revision, revision: Revision, outcome: Outcome): StoreError {
  const message = `the store has only reached revision ${revision}, not ${seen}: it may have been restored from an older copy`;
  return new StoreError('REVISION_FUTURE', message, { outcome });
}
