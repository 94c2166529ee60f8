import type { ShopQueryResult, ShopQuery } from '../../../core/machine/features/shop/shop-types.ts';
import type { CallRecord } from '../calls.ts';
import type { CommittedHistory } from '../monitors/reference.ts';
import { CompletedQueries } from './completed-queries.ts';
import { DeletedUsersAreErased } from './shop/deleted-users-are-erased.ts';
import { EventsAreLogged } from './shop/events-are-logged.ts';
import { IdempotencyKeysWorkOnce } from './shop/idempotency-keys-work-once.ts';
import { JobsMatchEvents } from './shop/jobs-match-events.ts';
import { MoneyIsConserved } from './shop/money-is-conserved.ts';
import { OrdersAreArchivedOnce } from './shop/orders-are-archived-once.ts';
import { OrdersMatchRequests } from './shop/orders-match-requests.ts';
import { OrdersTakeLegalSteps } from './shop/orders-take-legal-steps.ts';
import { checkRead } from './shop/reads-see-the-shop.ts';
import { ReportsCountOnce } from './shop/reports-count-once.ts';
import { ReservationsExpire } from './shop/reservations-expire.ts';
import { SessionsEnd } from './shop/sessions-end.ts';
import type { ShopRule } from './shop/shop-step.ts';
import { ShopSteps } from './shop/shop-steps.ts';
import { StockIsConserved } from './shop/stock-is-conserved.ts';
import { UsersAreUnique } from './shop/users-are-unique.ts';

/**
 * Checks the shop's invariants after each log entry. Each rule has its own file in the `shop` directory. The rules
 * are derived from the shop's guarantees, and none of them calls the state machine's code.
 *
 * @throws Violation
 */
export function checkShopHistory(calls: readonly CallRecord[], reference: CommittedHistory): void {
  const sessions = new SessionsEnd();
  const forgotten = new DeletedUsersAreErased();
  const rules: readonly ShopRule[] = [
    new OrdersTakeLegalSteps(),
    new OrdersAreArchivedOnce(),
    new OrdersMatchRequests(),
    new StockIsConserved(),
    new ReservationsExpire(),
    new ReportsCountOnce(),
    new MoneyIsConserved(),
    new IdempotencyKeysWorkOnce(),
    new UsersAreUnique(),
    new EventsAreLogged(),
    new JobsMatchEvents(reference),
    sessions,
    forgotten,
  ];
  const reads = new CompletedQueries<ShopQuery, ShopQueryResult>(calls, 'shop');
  const steps = new ShopSteps(reference);
  const readUntil = (index: number): void => {
    for (const read of reads.before(index)) {
      checkRead(read, steps.shop);
      sessions.read(read);
    }
  };
  for (const entry of reference.entries.values()) {
    readUntil(entry.index);
    const step = steps.next(entry);
    for (const rule of rules) rule.check(step);
  }
  readUntil(Infinity);
  forgotten.checkRecords(reference.tree, steps.shop);
}
