/**
 * Commands, queries, results and events of the state machine `shop`. The id of a user, product or order follows from the log
 * index of the command that created it (`AppliedAt.id`), so ids are unique across all three kinds. Money is in minor units (cents).
 */

import type { PasswordHash } from '../../../../lib/base/password-hash.ts';
import type {
  ArchiveCommand,
  ArchivedRange,
  ArchiveFile,
  ArchiveFilter,
  ArchivePage,
} from './archive/archive-types.ts';
import type { Order, OrderCommand, OrderFilter, OrderPosition } from './order-types.ts';
import type { NewProduct, Product, ProductCommand, ProductFilter } from './product-types.ts';
import type { OrderSubscription, SubscriptionCommand } from './subscription-types.ts';
import type { SessionCommand, ShopSession, User, UserCommand } from './user-types.ts';

export type * from './archive/archive-types.ts';
export type * from './order-types.ts';
export type * from './product-types.ts';
export type * from './subscription-types.ts';
export type * from './user-types.ts';

/** Settings of the whole shop. */
export interface ShopSettings {
  /** Currency of all amounts (ISO 4217); `EUR` by default. */
  readonly currency: string;
}

/** Sets the shop's currency. Refused once an order exists, because stored amounts do not include a currency. */
export interface SettingsCommand {
  readonly kind: 'set-currency';
  readonly currency: string;
}

/** Idempotency key fields, which let any client retry a command safely for 24 hours of log time. */
export interface Repeatable {
  /**
   * Idempotency key, which the caller chooses for one operation. A second command with the same key changes nothing:
   * it gets the first command's result if both have the same content, and is rejected as `key-reused` otherwise.
   */
  readonly idempotencyKey?: string;
  /** Id of the user who owns the idempotency key; 0 by default. Different callers may use the same key independently. */
  readonly caller?: number;
}

/** Names the person or application on whose behalf a command is sent. */
export interface OnBehalf {
  /**
   * Person or application on whose behalf the command is sent. Recorded next to the sender in the audit log; grants
   * no permissions.
   */
  readonly actor?: string;
}

/** Optimistic concurrency control: the command takes effect only if its record has an expected revision. */
export interface Conditional {
  /**
   * The command is rejected as `changed` unless the record's `modRevision` is in this list. 0 matches a record that has
   * no `modRevision`. Only for commands that change a user, a product or an order.
   */
  readonly ifRevisions?: readonly number[];
}

export type ShopCommand = (
  | UserCommand
  | SessionCommand
  | ProductCommand
  | OrderCommand
  | ArchiveCommand
  | SettingsCommand
  | SubscriptionCommand
) &
  Repeatable &
  Conditional &
  OnBehalf;

/** A command as a client sends it. The description of a product may be left out. */
export type ShopCommandRequest =
  | Exclude<ShopCommand, { kind: 'add-product' }>
  | ({ readonly kind: 'add-product' } & NewProduct & Repeatable & Conditional & OnBehalf);

export type ShopRefusal =
  | 'unknown-user'
  | 'unknown-product'
  | 'unknown-order'
  | 'name-taken'
  | 'email-taken'
  /** Another product has this SKU. */
  | 'sku-taken'
  /** The product is not active. */
  | 'not-on-sale'
  /** Fewer units are in stock than the command needs. */
  | 'out-of-stock'
  /** The product's total supply would exceed SUPPLIED_MAX units. */
  | 'stock-limit'
  /** A created or paid order has reserved units of the product. */
  | 'product-in-use'
  | 'already-paid'
  | 'not-paid'
  /** Refunds have left nothing of the order's payments. */
  | 'fully-refunded'
  | 'not-confirmed'
  | 'already-received'
  | 'already-confirmed'
  | 'already-cancelled'
  /** The idempotency key was used for another command. */
  | 'key-reused'
  /** The record has changed since the revision that the command expects. */
  | 'changed'
  | 'unknown-session'
  /** The password reset token has been used or replaced, or has expired. */
  | 'unknown-token'
  /** The password has changed since it was checked. */
  | 'password-changed'
  /** The order is not a cart, so its lines are fixed. */
  | 'not-a-cart'
  /** The order is a cart, which must be checked out first. */
  | 'is-a-cart'
  /** The cart has no lines. */
  | 'empty-order'
  /** The order would exceed the limit on lines, quantity, payments or refunds. */
  | 'order-limit'
  | 'price-changed'
  /** This provider and reference are already recorded for another order, or with another amount. */
  | 'payment-taken'
  /** The payment or refund is already in a later state than the reported one. */
  | 'payment-state'
  /** The refund exceeds the captured amount not yet refunded, or returns more units than were sold. */
  | 'refund-limit'
  | 'unknown-refund'
  /** The order cannot be archived: it is open, or has an open payment or refund. */
  | 'not-settled'
  /** The currency cannot change, because the shop has orders in the current currency. */
  | 'currency-in-use'
  /** The shop has its maximum number of subscriptions. */
  | 'subscription-limit';

/** An order line whose product has insufficient stock. */
export interface ShortLine {
  readonly productId: number;
  readonly sku?: string;
  /** Units left in stock. */
  readonly stock: number;
}

/** An order line that cannot be sold as requested. Identifies its product as the request did: by id or by SKU. */
export interface UnsoldLine {
  readonly productId?: number;
  readonly sku?: string;
  /** `unknown-product`, `not-on-sale` or `out-of-stock`. */
  readonly reason: ShopRefusal;
  /** Units left in stock, if there are too few. */
  readonly stock?: number;
}

export type ShopResult =
  | {
      readonly kind: 'user';
      readonly user: User;
      /**
       * Set if the command repeats an idempotency key, and its password has another salt than the stored one. To learn
       * whether the password is the same, repeat the command with a hash of these parameters. `client.shop` does that.
       */
      readonly rehash?: Omit<PasswordHash, 'hash'> & { readonly bytes: number };
    }
  | { readonly kind: 'user-deleted'; readonly userId: number }
  | { readonly kind: 'session'; readonly session: ShopSession; readonly user: User }
  | { readonly kind: 'sessions-ended'; readonly count: number }
  | { readonly kind: 'reset-issued'; readonly userId: number; readonly expiresWallMs: number }
  | { readonly kind: 'product'; readonly product: Product }
  | { readonly kind: 'order'; readonly order: Order }
  | { readonly kind: 'archived'; readonly file: ArchiveFile }
  | { readonly kind: 'deleted'; readonly productId: number }
  | { readonly kind: 'settings'; readonly settings: ShopSettings }
  | { readonly kind: 'subscribed'; readonly subscription: OrderSubscription }
  | { readonly kind: 'unsubscribed'; readonly existed: boolean }
  /** The command was refused and changed nothing. */
  | {
      readonly kind: 'refused';
      readonly reason: ShopRefusal;
      readonly message: string;
      /** The lines with insufficient stock, if the reason is `out-of-stock`. */
      readonly short?: readonly ShortLine[];
      /** All order lines that cannot be sold as requested, each with the reason. */
      readonly lines?: readonly UnsoldLine[];
      /** Set if the reason is `unknown-order` and the id is in the range of archived orders. */
      readonly archived?: true;
    };

interface Page {
  /** Pagination cursor: only items after the one with this id are returned. */
  readonly after: number;
  /** At most this many items. */
  readonly limit: number;
}

export type ShopQuery =
  | { readonly kind: 'read-settings' }
  | { readonly kind: 'read-restore' }
  | { readonly kind: 'list-subscriptions' }
  | { readonly kind: 'read-user'; readonly userId: number }
  | { readonly kind: 'find-user'; readonly name: string }
  | ({ readonly kind: 'list-users' } & Page)
  /**
   * Reads a user's password hash, for a process that checks passwords. Never pass the result on to the end user.
   * `name` is a user name or an email address.
   */
  | { readonly kind: 'login'; readonly name: string }
  | { readonly kind: 'read-session'; readonly tokenHash: Uint8Array }
  | { readonly kind: 'list-sessions'; readonly userId: number }
  | { readonly kind: 'read-product'; readonly productId: number }
  | { readonly kind: 'find-product'; readonly sku: string }
  | ({ readonly kind: 'list-products' } & Page & ProductFilter)
  /** Reads an order. If the id belongs to a cart, the cart is returned only if `carts` is true. */
  | { readonly kind: 'read-order'; readonly orderId: number; readonly carts?: boolean }
  /** Lists the orders of one user, including carts only if `carts` is true. */
  | ({ readonly kind: 'list-orders'; readonly userId: number; readonly carts?: boolean } & Page)
  /** Lists orders, by default of all users and oldest first. `after` is the `next` of the previous page. */
  | ({
      readonly kind: 'find-orders';
      readonly after?: OrderPosition;
      readonly limit: number;
      /** Whether to sort by creation time with the newest order first. */
      readonly newest?: boolean;
    } & OrderFilter)
  /** Lists the recorded archive files. `after` is a sequence number. */
  | ({ readonly kind: 'list-archives' } & Page & ArchiveFilter)
  /**
   * Lists the events in the shop's change log after the revision `after`. Events are retained for 3 days, or less if
   * the log reaches its size limit. A revision is never split across two pages. `only` selects the events of orders and carts.
   */
  | {
      readonly kind: 'list-events';
      readonly after: number;
      readonly limit: number;
      readonly only?: 'orders';
    };

type WithLimit = Extract<ShopQuery, { readonly limit: number }>;
type Optional<Query, Name> = Query extends unknown
  ? Omit<Query, Name & keyof Query> & Partial<Pick<Query, Name & keyof Query>>
  : never;

/** A query as a client sends it. `after` and `limit` may be left out. */
export type ShopQueryRequest = Exclude<ShopQuery, WithLimit> | Optional<WithLimit, 'after' | 'limit'>;

/** An event in the shop's change log: the key of the changed record, and that record's value at query time. */
export interface ShopEventOf<Kind extends ShopEventKind, Value> {
  readonly revision: number;
  readonly kind: Kind;
  /** `user/<id>`, `session/<id>`, `product/<id>`, `order/<id>` or `cart/<id>`. */
  readonly key: string;
  /** Reason that was given with the change. */
  readonly reason?: string;
  /** The current value of the user, product or order. Absent if it was deleted, and for sessions. */
  readonly value?: Value;
}

/** An event of an order or a cart. */
export type OrderEvent = ShopEventOf<Extract<ShopEventKind, `order-${string}` | `cart-${string}`>, Order>;

/** An event in the shop's change log. Its `kind` narrows the type of its `value`. */
export type ShopEvent =
  | ShopEventOf<Extract<ShopEventKind, `user-${string}`>, User>
  | ShopEventOf<Extract<ShopEventKind, `session-${string}`>, never>
  | ShopEventOf<Extract<ShopEventKind, `product-${string}` | 'stock-changed'>, Product>
  | OrderEvent;

/** Result of a query. The user, product or order is absent if it does not exist. */
export type ShopQueryResult =
  | { readonly kind: 'settings'; readonly settings: ShopSettings }
  /** The revision at which the cluster resumed after its last restore or recovery; 0 if none is recorded. */
  | { readonly kind: 'restore'; readonly resumedRevision: number }
  | { readonly kind: 'subscriptions'; readonly subscriptions: readonly OrderSubscription[] }
  | { readonly kind: 'user'; readonly user?: User }
  | { readonly kind: 'users'; readonly users: readonly User[]; readonly more: boolean }
  | {
      readonly kind: 'login';
      readonly userId?: number;
      readonly passwordHash?: PasswordHash;
      /** Log index of the command that set the password; 0 if that was before cluster version 6. */
      readonly passwordIndex?: number;
    }
  | { readonly kind: 'session'; readonly session?: ShopSession; readonly user?: User }
  | { readonly kind: 'sessions'; readonly sessions: readonly ShopSession[] }
  | { readonly kind: 'product'; readonly product?: Product }
  | { readonly kind: 'products'; readonly products: readonly Product[]; readonly more: boolean }
  | {
      readonly kind: 'order';
      readonly order?: Order;
      /** Lowest and highest id of all archived orders. Absent if there are none. */
      readonly archivedIds?: ArchivedRange;
      /** If there is no such order, in a restored or recovered cluster: a new id is the log index plus this. */
      readonly idOffset?: number;
    }
  | ({ readonly kind: 'archives' } & ArchivePage)
  | {
      readonly kind: 'orders';
      readonly orders: readonly Order[];
      readonly more: boolean;
      /** Where the next page begins. `find-orders` returns it if there are more orders. */
      readonly next?: OrderPosition;
    }
  | {
      readonly kind: 'events';
      readonly events: readonly ShopEvent[];
      readonly more: boolean;
      /** Events up to this revision are no longer retained. */
      readonly compactedRevision: number;
      /** With `only`: the revision up to which the page covers the log, including the events that it omits. */
      readonly readRevision?: number;
    };

/**
 * Kinds of events, by their key:
 * - `user/<id>`: user-registered, user-updated, user-deleted (value: User).
 * - `session/<id>`: session-started, session-renewed, session-ended (value: ShopSession).
 * - `product/<id>`: product-added, product-updated, product-deleted (value: Product). An order that reserves, sells or
 *   returns stock emits stock-changed.
 * - `order/<id>`: order-created, order-paid, order-confirmed, order-cancelled; order-updated for anything else, such as
 *   a partial payment (value: Order). order-archived when it is deleted from the store (value: `orderId` and `userId`).
 * - `cart/<id>`: cart-opened, cart-changed, cart-deleted (value: Order). A checkout emits order-created.
 */
export type ShopEventKind =
  | 'user-registered'
  | 'user-updated'
  | 'user-deleted'
  | 'session-started'
  | 'session-renewed'
  | 'session-ended'
  | 'product-added'
  | 'product-updated'
  | 'product-deleted'
  | 'stock-changed'
  | 'cart-opened'
  | 'cart-changed'
  | 'cart-deleted'
  | 'order-created'
  | 'order-updated'
  | 'order-paid'
  | 'order-confirmed'
  | 'order-cancelled'
  | 'order-archived';
