import type { Client } from '../../src/client/client.ts';
import type { CallOptions } from '../../src/client/options.ts';
import { MVCC, type MvccQuery } from '../../src/core/machine/store/history/mvcc-requests.ts';

/** Reads the store's current revision, which needs no permission: every user may list the erasures. */
export function readRevision(client: Client, call: CallOptions): Promise<number> {
  const query: MvccQuery = { kind: 'erasures' };
  return client.channel.query(
    MVCC,
    () => query,
    call,
    ({ revision }) => revision,
  );
}
