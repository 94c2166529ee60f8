import { SHOP_REQUESTS } from '../../core/machine/features/shop/shop-requests.ts';
import type { ShopEvent, ShopQuery } from '../../core/machine/features/shop/shop-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { builtInMachineClient, expectKind } from '../machine-client.ts';
import type { CallOptions } from '../options.ts';
import { withDerivedFields } from './shop-channel.ts';

export interface ShopChangesOptions extends CallOptions {
  /** Approximate maximum number of events. A page never splits a revision. */
  readonly limit?: number;
  /** Selects the events of orders and carts, for which read permission for `shop:orders` suffices. */
  readonly only?: 'orders';
}

/** One page of the shop's change feed. */
export interface ShopChanges<Event extends ShopEvent = ShopEvent> {
  /**
   * Whether there is a gap: the call had no cursor, the events after it have been compacted, or the cluster has been
   * restored or recovered since. The caller must then reload all users, products and orders, and continue at `cursor`.
   */
  readonly reset: boolean;
  /** Events in order, each with the current value of its record. Empty if `reset` is set. */
  readonly events: readonly Event[];
  /** Opaque position after this page. Store it atomically with the page's effects, and pass it to the next call. */
  readonly cursor: string;
  /** Whether the next page should be read at once. */
  readonly more: boolean;
}

const CURSOR = /^(\d{1,16})@(.*)$/s;

/**
 * Reads the page after a cursor. A cursor names its cluster, because a restored cluster has higher revisions than the
 * original although it lacks the original's last changes.
 */
export async function readShopChanges(
  channel: ClusterChannel,
  cursor: string | undefined,
  callerOptions: ShopChangesOptions,
): Promise<ShopChanges> {
  const { limit, only, ...options } = callerOptions;
  const [, digits, clusterId] = CURSOR.exec(typeof cursor === 'string' ? cursor : '') ?? [];
  const after = Number(digits ?? 0);
  if (cursor !== undefined && (digits === undefined || !Number.isSafeInteger(after))) {
    const advice = 'Pass the `cursor` of an earlier page, or undefined to start.';
    throw new StoreError('BAD_REQUEST', 'the cursor is not from `shop.changes`', { advice });
  }
  // The cast is safe, since the store fills in the default limit.
  const query = { kind: 'list-events', after, ...withoutUndefined({ limit, only }) } as ShopQuery;
  const { result, revision } = await builtInMachineClient(channel, SHOP_REQUESTS).query(query, options);
  const { events, more, compactedRevision, readRevision } = expectKind(withDerivedFields(result), 'events');
  const current = channel.clusterId ?? '';
  if (clusterId !== current || after < compactedRevision || after > revision)
    return { reset: true, events: [], cursor: `${revision}@${current}`, more: true };
  // The cursor passes the omitted events too. Otherwise their compaction would look like a gap.
  return {
    reset: false,
    events,
    cursor: `${readRevision ?? events.at(-1)?.revision ?? after}@${current}`,
    more,
  };
}
