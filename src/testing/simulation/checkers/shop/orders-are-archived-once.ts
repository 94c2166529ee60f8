import type { ArchiveCommand, Order } from '../../../../core/machine/features/shop/shop-types.ts';
import { authorisedIn, heldIn } from './money-balances.ts';
import { archivedIn, claimAt, type ShopRule, type ShopStep } from './shop-step.ts';

/**
 * Rule: an order leaves the store only with an accepted archive file that holds its last version, and only if no money
 * is outstanding. The decision on a file never changes, and a command for an archived order says that it is archived.
 */
export class OrdersAreArchivedOnce implements ShopRule {
  readonly #archived = new Set<number>();
  /** Whether each file was accepted. */
  readonly #decisions = new Map<string, boolean>();

  check(step: ShopStep): void {
    const deleted = archivedIn(step);
    const expected = this.#newFile(step)?.orders ?? [];
    const [left, held] = [deleted, expected].map((orders) =>
      orders
        .map(({ orderId, modRevision = 0 }) => `${orderId}@${modRevision}`)
        .toSorted()
        .join(),
    );
    claimAt(left === held, step, () => `the orders [${left}] left the store, and the archive got [${held}]`);
    for (const order of deleted) {
      claimAt(!isOutstanding(order), step, () => `order ${order.orderId} is archived with money outstanding`);
      this.#archived.add(order.orderId);
    }
    this.#checkRefusal(step);
  }

  /** Returns the entry's command if it adds a file to the archive. */
  #newFile(step: ShopStep): ArchiveCommand | undefined {
    const { applied, first } = step;
    if (applied?.command.kind !== 'archive-orders' || first !== undefined) return undefined;
    const { fileId } = applied.command.file;
    const isAccepted = applied.result.kind === 'archived';
    const earlier = this.#decisions.get(fileId);
    claimAt(
      (earlier ?? isAccepted) === isAccepted,
      step,
      () => `the verdict on archive file ${fileId} changed`,
    );
    this.#decisions.set(fileId, isAccepted);
    return isAccepted && earlier === undefined ? applied.command : undefined;
  }

  #checkRefusal(step: ShopStep): void {
    const { applied, first } = step;
    if (applied === undefined || first !== undefined) return;
    const { command, result } = applied;
    if (!('orderId' in command) || !this.#archived.has(command.orderId)) return;
    const what = (): string =>
      `${command.kind} of archived order ${command.orderId} gave ${JSON.stringify(result)}`;
    claimAt(result.kind === 'refused' && result.archived === true, step, what);
  }
}

function isOutstanding(order: Order): boolean {
  const { state, totalMinor, refundDueMinor = 0, payments = [], refunds = [] } = order;
  if (refundDueMinor > 0 || authorisedIn(order) > 0 || refunds.some((refund) => refund.state === 'pending'))
    return true;
  const hasFailed = state === 'confirmed' && payments.some((payment) => payment.state === 'failed');
  const uncaptured = hasFailed ? totalMinor - heldIn({ ...order, refunds: [] }) : 0;
  return Math.max(uncaptured, -heldIn(order)) > (order.writtenOffMinor ?? 0);
}
