import { type ErrorCode, StoreError } from '../../src/lib/base/errors.ts';

const ATTEMPTS = 3;
/** The revision was compacted, or a stale read has moved to a node that lacks it. */
const LACKS_REVISION: readonly ErrorCode[] = ['REVISION_COMPACTED', 'REVISION_FUTURE'];

/** Options of a read that takes several requests. */
export interface Snapshot {
  readonly snapshot?: true;
  readonly revision?: number;
}

/**
 * Reads a listing at one revision. If a node lacks that revision, it starts again at a later one.
 *
 * @param revision - the revision that the user has chosen, which has no substitute
 * @throws StoreError REVISION_COMPACTED or REVISION_FUTURE if no attempt finishes
 */
export async function atOneRevision<T>(
  revision: number | undefined,
  read: (at: Snapshot) => Promise<T>,
): Promise<T> {
  if (revision !== undefined) return read({ revision });
  for (let attempt = 1; ; attempt++) {
    try {
      return await read({ snapshot: true });
    } catch (error) {
      if (!(error instanceof StoreError) || !LACKS_REVISION.includes(error.code)) throw error;
      if (attempt < ATTEMPTS) continue;
      throw new StoreError(error.code, `the listing lost its revision in each of ${ATTEMPTS} attempts`, {
        outcome: 'not-applied',
        advice: 'List a longer prefix, or extend the history with `npx kvorum history keep`.',
        cause: error,
      });
    }
  }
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
