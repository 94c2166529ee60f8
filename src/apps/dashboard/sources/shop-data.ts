import type { Order, OrderState } from '../../../core/machine/features/shop/order-types.ts';
import type { OrderSubscription } from '../../../core/machine/features/shop/subscription-types.ts';
import type { User } from '../../../core/machine/features/shop/user-types.ts';

export interface OrderRow extends Pick<Order, 'refunded'> {
  readonly orderId: number;
  readonly userId: number;
  readonly state: OrderState;
  readonly totalMinor: number;
  /** Creation time, in wall-clock ms since 1970. */
  readonly createdMs: number;
  /** Product names with their quantities, such as `2 × mug`. */
  readonly lines: string;
}

export interface ShownOrder extends Order {
  /** What the customer owes because the provider has taken money back. */
  readonly unpaidMinor: number;
  /** By how much each of the `refunds` lowers the price. */
  readonly creditsMinor: readonly number[];
}

/** An unsettled amount of an order. */
export interface StuckOrder extends OrderRow {
  /** Why the order is stuck, as a phrase without a final period. */
  readonly reason: string;
  readonly amountMinor: number;
  /** Position among the unsettled amounts of the order. */
  readonly position: number;
}

export interface LowProduct {
  readonly productId: number;
  readonly name: string;
  /** Stock keeping unit; empty if the product has none. */
  readonly sku: string;
  readonly stock: number;
  readonly reserved: number;
}

export interface ProductRow extends LowProduct {
  readonly priceMinor: number;
  readonly isActive: boolean;
}

/** Number of orders in one state. */
export interface StateCount {
  readonly state: OrderState;
  readonly count: number;
  /** Whether there are more orders than were counted. */
  readonly more: boolean;
}

/** An invariant of the shop. */
export interface ShopRule {
  readonly text: string;
  readonly holds: boolean;
}

export interface FoundUsers {
  readonly users: readonly User[];
  /** Whether the search ended before the last user. */
  readonly hasMoreUsers: boolean;
}

export interface ShopData extends FoundUsers {
  /** The query string that this data belongs to. */
  readonly query: string;
  /** The parts of the shop that the viewer may not read, such as `users`. Their data is empty. */
  readonly denied: readonly string[];
  /** The selected user; false if there is none. */
  readonly user: User | false;
  /** The selected order; false if there is none. */
  readonly order: ShownOrder | 'archived' | false;
  /** The queues that get jobs for orders. Empty unless an order is selected. */
  readonly subscriptions: readonly OrderSubscription[];
  /** Currency of the shop (ISO 4217); empty if the viewer may not read it. */
  readonly currency: string;
  readonly counts: readonly StateCount[];
  /** The newest orders, of the selected user or state if there is one. */
  readonly orders: readonly OrderRow[];
  readonly stuck: readonly StuckOrder[];
  /** Whether `stuck` may be incomplete. */
  readonly hasMoreStuck: boolean;
  /** Active products with low stock, lowest first. */
  readonly low: readonly LowProduct[];
  /** The first products, in the order of their IDs. */
  readonly listed: readonly ProductRow[];
  /** Names of the users of the shown orders, by ID, if the viewer may read them. */
  readonly userNames: Readonly<Record<number, string>>;
  readonly rules: readonly ShopRule[];
  /** Number of products that were scanned for low stock and invariant violations. */
  readonly products: number;
  /** Whether there are more products than were scanned. */
  readonly hasMoreProducts: boolean;
  /** When the stock of a large catalogue was read, in wall-clock ms since 1970; false if every poll reads it. */
  readonly stockAtMs: number | false;
}
