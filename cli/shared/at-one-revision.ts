import { type ErrorCode, StoreError } from '../../src/lib/base/errors.ts';
import { printWarning } from '../output/output.ts';

const ATTEMPTS = 3;
/** The revision was compacted, or a stale read has moved to a node that lacks it. */
const LACKS_REVISION: readonly ErrorCode[] = ['REVISION_COMPACTED', 'REVISION_FUTURE'];

/** Options of a read that takes several requests. */
export interface Snapshot {
  readonly snapshot?: true;
  readonly revision?: number;
}

/**
 * Reads a listing at one revision. If that keeps failing, warns, and reads each part at the latest revision.
 *
 * @param revision - the revision that the user has chosen, which has no substitute
 */
export async function atOneRevision<T>(
  revision: number | undefined,
  read: (at: Snapshot) => Promise<T>,
): Promise<T> {
  if (revision !== undefined) return read({ revision });
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    try {
      return await read({ snapshot: true });
    } catch (error) {
      if (!(error instanceof StoreError) || !LACKS_REVISION.includes(error.code)) throw error;
    }
  }
  printWarning(
    'this listing may mix several revisions, because the history is too short; `npx kvorum history keep` extends it',
  );
  return read({});
}

/** Reads each key, like {@link atOneRevision}. Only reads that a write has overtaken are repeated. */
export function eachAtOneRevision<T extends { readonly revision: number }>(
  chosen: number | undefined,
  keys: readonly string[],
  read: (key: string, at: Pick<Snapshot, 'revision'>) => Promise<T>,
): Promise<readonly T[]> {
  return atOneRevision(chosen, async ({ snapshot, ...at }) => {
    const first = await Promise.all(keys.map((key) => read(key, at)));
    if (snapshot !== true) return first;
    const revision = first.reduce((latest, each) => Math.max(latest, each.revision), 0);
    return Promise.all(
      keys.map(async (key, index) =>
        first[index]?.revision === revision ? first[index] : { ...(await read(key, { revision })), revision },
      ),
    );
  });
}
