/**
 * Deletes the orders that an archive file holds. A command deletes all of its orders or none, and an order never
 * returns to an earlier revision. So a rejected command is rejected forever, even if a delayed copy of it arrives, and
 * its writer may discard the file. Each order is thus in exactly one file whose command succeeded.
 */

import type { ReadRecords, Records } from '../../../../records/records.ts';
import type { Applied, At, MachineEvent } from '../../../framework/machine.ts';
import { SINCE } from '../../../framework/since.ts';
import { isSettled, paymentsOf } from '../money.ts';
import { readOrder, removeOrder } from '../order-records.ts';
import { removePaymentReferences } from '../payments.ts';
import { isRefused, createRefusal, type Refused } from '../refusal.ts';
import type { Order, ShopResult } from '../shop-types.ts';
import { addArchiveFile, findArchiveFile, rangeOf, readArchiveSummary } from './archive-records.ts';
import { archivedMessage, isInRange } from './archive-requests.ts';
import type { ArchiveCommand, OrderVersion } from './archive-types.ts';

/** Records the file and deletes its orders. The stock counters stay as they are, because closed orders reserve nothing. */
export function archiveOrders(records: Records, command: ArchiveCommand, at: At): Applied<ShopResult> {
  const { fileId, sha256 } = command.file;
  const known = findArchiveFile(records, fileId);
  if (known?.sha256 === sha256) return { result: { kind: 'archived', file: known }, events: [] };
  if (known !== undefined)
    return createRefusal('key-reused', `archive file ${fileId} was recorded with another checksum`);
  const orders = readVersions(records, command.orders);
  if (isRefused(orders)) return orders;
  for (const order of orders) {
    removePaymentReferences(records, order);
    removeOrder(records, order);
  }
  const file = addArchiveFile(records, {
    ...command.file,
    archivedWallMs: at.wallMs,
    revision: at.revision,
    count: orders.length,
    orderIds: rangeOf(orders.map(({ orderId }) => orderId)),
    userIds: rangeOf(orders.map(({ userId }) => userId)),
    createdWallMs: rangeOf(orders.map(({ createdWallMs }) => createdWallMs)),
    ...(at.clusterVersion >= SINCE.placedReports && { movedWallMs: lastMovementOf(orders) }),
  });
  return { result: { kind: 'archived', file }, events: orders.map(archivedEvent) };
}

function lastMovementOf(orders: readonly Order[]): number {
  const rows = orders.flatMap((order) => [...paymentsOf(order), ...(order.refunds ?? [])]);
  return rows.reduce((last, { recordedWallMs }) => Math.max(last, recordedWallMs), 0);
}

/** Refuses a command for an order that is not in the store, and says so if orders of its age were archived. */
export function unknownOrder(records: ReadRecords, orderId: number): Refused {
  if (!isInRange(readArchiveSummary(records).orderIds, orderId))
    return createRefusal('unknown-order', `there is no order ${orderId}`);
  return createRefusal('unknown-order', archivedMessage(orderId), { archived: true });
}

/** Reads the orders, provided that each is settled and exactly as the file holds it. */
function readVersions(records: ReadRecords, versions: readonly OrderVersion[]): readonly Order[] | Refused {
  const orders = new Map<number, Order>();
  for (const { orderId, modRevision } of versions) {
    const order = readOrder(records, orderId);
    if (order === undefined) return createMissingRefusal(records, versions, orderId);
    if ((order.modRevision ?? 0) !== modRevision)
      return createRefusal('changed', `order ${orderId} has changed since revision ${modRevision}`);
    if (!isSettled(order))
      return createRefusal('not-settled', `order ${orderId} is open, or has an open payment or refund`);
    orders.set(orderId, order);
  }
  return [...orders.values()];
}

/** `changed` proves that the file was never recorded. There is no such proof if it may be one of the unlisted files. */
function createMissingRefusal(
  records: ReadRecords,
  versions: readonly OrderVersion[],
  missingId: number,
): Refused {
  const { unlistedOrderId } = readArchiveSummary(records);
  const mayBeUnlisted = versions.every(
    ({ orderId }) => orderId <= unlistedOrderId && readOrder(records, orderId) === undefined,
  );
  if (mayBeUnlisted) return unknownOrder(records, missingId);
  return createRefusal('changed', `order ${missingId} is not in the store`);
}

/** The event holds only ids, so that the history does not store the deleted order again. */
function archivedEvent({ orderId, userId }: Order): MachineEvent {
  return { kind: 'order-archived', key: `order/${orderId}`, value: { orderId, userId } };
}
