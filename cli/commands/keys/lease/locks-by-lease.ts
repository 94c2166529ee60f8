import { binaryText } from '../../../../src/client/bytes.ts';
import type { Client } from '../../../../src/client/client.ts';
import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import { fromLeaseId, type LeaseId } from '../../../../src/client/lease/lease-id.ts';
import { expectKind } from '../../../../src/client/machine-client.ts';
import type { ReadOptions } from '../../../../src/client/options.ts';
import { allItems } from '../../../../src/client/paged-items.ts';
import { permissionsOf } from '../../../../src/client/readable.ts';
import {
  type LeasedLock,
  LOCK_LIST_MAX,
  LOCK_REQUESTS,
  LOCKS,
} from '../../../../src/core/machine/store/lock/lock-requests.ts';
import { unlessCode } from '../../../../src/lib/base/unless-code.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';

/**
 * Returns the sorted names of the locks that each lease holds, as far as the caller may read them. Undefined until all
 * nodes can list them.
 */
export function readLocksByLease(
  client: Client,
  read: ReadOptions,
): Promise<ReadonlyMap<LeaseId, readonly string[]> | undefined> {
  const inRange = (from: string, to?: string): Promise<readonly LeasedLock[] | undefined> =>
    ifAllowed(
      allItems('locks', async (last?: LeasedLock) => {
        const range = { from: last?.name ?? from, ...withoutUndefined({ to, afterToken: last?.token }) };
        const query = { kind: 'holders', ...range, limit: LOCK_LIST_MAX } as const;
        return expectKind((await client.machine(LOCK_REQUESTS).query(query, read)).result, 'holders');
      }),
    );
  const inReadableRanges = async (): Promise<readonly LeasedLock[]> => {
    const own = (await permissionsOf(client)).filter(
      ({ machine, may }) => machine === LOCKS && may !== 'write',
    );
    return (await Promise.all(own.map(({ from, to }) => inRange(from, to)))).flatMap((locks) => locks ?? []);
  };
  const readAll = async (): Promise<ReadonlyMap<LeaseId, readonly string[]>> => {
    const byLease = Map.groupBy((await inRange('')) ?? (await inReadableRanges()), ({ lease }) => lease);
    return new Map(
      byLease
        .entries()
        .map(([lease, locks]) => [
          fromLeaseId(lease),
          [...new Set(locks.map(({ name }) => binaryText(name)))].sort(),
        ]),
    );
  };
  return unlessCode(readAll(), 'VERSION_UNSUPPORTED');
}
