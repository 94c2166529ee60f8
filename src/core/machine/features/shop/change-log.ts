/**
 * The shop's change log, retained for days. The record `e/<revision>` lists the keys that changed, without their
 * values. Readers get the current values instead, so the log stays small and holds no data of deleted users.
 */

import { withoutUndefined } from '../../../../lib/base/without-undefined.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import type { At, MachineEvent } from '../../framework/machine.ts';
import type { Steps } from '../../framework/steps.ts';
import { ExpiringList } from './expiring-list.ts';
import { readLiveOrder } from './order-lines.ts';
import { readProduct } from './products.ts';
import { EVENTS_BYTES_MAX, EVENTS_RETENTION_MS } from './shop-limits.ts';
import type { ShopQuery, ShopQueryResult, ShopEvent, ShopEventKind } from './shop-types.ts';
import { readUser } from './users.ts';

type ChangeLogEntry = readonly [kind: ShopEventKind, key: string, reason?: string];

export const changeLog: ExpiringList<readonly ChangeLogEntry[]> = new ExpiringList('e', {
  retentionMs: EVENTS_RETENTION_MS,
  bytesMax: EVENTS_BYTES_MAX,
});

/** Appends the events of one revision to the change log. */
export function appendToChangeLog(
  records: Records,
  events: readonly MachineEvent[],
  at: At,
  reason?: string,
): void {
  if (events.length === 0) return;
  const noted = events.map(({ kind, key }): ChangeLogEntry => {
    const known = kind as ShopEventKind;
    return reason === undefined ? [known, key] : [known, key, reason];
  });
  changeLog.add(records, at.revision, noted, at.timeMs);
}

/** Lists about `limit` events after a revision, without splitting a revision. */
export function* listEvents(
  records: ReadRecords,
  { after, limit, only }: Extract<ShopQuery, { readonly kind: 'list-events' }>,
): Steps<ShopQueryResult> {
  const compactedRevision = changeLog.removed(records);
  const events: ShopEvent[] = [];
  let readRevision = Math.max(after, compactedRevision);
  let more = false;
  for (const [revision, noted] of changeLog.after(records, after)) {
    const selected = only === undefined ? noted : noted.filter(([, key]) => /^(?:order|cart)\//.test(key));
    more = events.length >= limit && selected.length > 0;
    if (more) break;
    for (const each of selected) events.push(toShopEvent(records, revision, each));
    readRevision = revision;
    yield;
  }
  return { kind: 'events', events, more, compactedRevision, ...(only !== undefined && { readRevision }) };
}

function toShopEvent(records: ReadRecords, revision: number, [kind, key, reason]: ChangeLogEntry): ShopEvent {
  // The cast is safe, since the kind and the key of an event name the same type of record.
  return { revision, kind, key, ...withoutUndefined({ reason, value: valueOf(records, key) }) } as ShopEvent;
}

function valueOf(records: ReadRecords, key: string): ShopEvent['value'] {
  const [what, text] = key.split('/');
  const id = Number(text);
  switch (what) {
    case 'user':
      return readUser(records, id);
    case 'product':
      return readProduct(records, id);
    case 'order':
    case 'cart':
      return readLiveOrder(records, id);
    default:
      return undefined;
  }
}
