import type {
  Order,
  Product,
  ShopQueryResult,
  ShopCommand,
  ShopQuery,
  ShopResult,
  User,
} from '../../../../core/machine/features/shop/shop-types.ts';
import type { StoreEvent } from '../../../../core/machine/framework/command.ts';
import { claim } from '../../violation.ts';
import type { CompletedQuery } from '../completed-queries.ts';

/** A record before and after an entry. Undefined means that the record does not exist. */
export interface Change<T> {
  readonly before: T | undefined;
  readonly after: T | undefined;
}

/** A command of the shop, and its result. */
export interface AppliedShopCommand {
  readonly command: ShopCommand;
  readonly result: ShopResult;
  /** The cluster version under which it was applied; `Infinity` if that is always the latest. */
  readonly clusterVersion: number;
}

/** From this cluster version on, a replay compares the commands about users too, and keeps their earlier tokens. */
export const EXACT_REPLAYS_VERSION = 23;

/** Contents of the shop after an entry, by id. */
export interface ShopContents {
  readonly orders: ReadonlyMap<number, Order>;
  readonly products: ReadonlyMap<number, Product>;
  readonly users: ReadonlyMap<number, User>;
}

/** One entry of the committed log, and what it changed in the shop. */
export interface ShopStep {
  readonly index: number;
  /** Log time, ms. */
  readonly timeMs: number;
  /** The shop command that took effect in this log entry. Absent if there is none. */
  readonly applied?: AppliedShopCommand;
  /** The original command, if `applied` repeats the idempotency key of an earlier command that took effect. */
  readonly first?: AppliedShopCommand;
  readonly orders: readonly Change<Order>[];
  readonly products: readonly Change<Product>[];
  readonly users: readonly Change<User>[];
  /** User id and session id for each token that was added or removed. */
  readonly tokens: readonly Change<readonly [userId: number, sessionId: number]>[];
  /** Changes to the shop's event log, by revision. */
  readonly logChanges: readonly Change<unknown>[];
  /** Number of the shop's records that changed. */
  readonly changes: number;
  /** The shop events that watchers receive. */
  readonly events: readonly StoreEvent[];
  readonly shop: ShopContents;
}

/** A query result that a client received, and its log index. */
export type ShopRead = CompletedQuery<ShopQuery, ShopQueryResult>;

/** An invariant of the shop that every log entry must uphold. A rule may keep state between entries. */
export interface ShopRule {
  /** @throws Violation */
  check(step: ShopStep): void;
}

/** Name of the safety property that appears in the violations of all shop rules. */
const NAME = 'shop books';

/** @throws Violation with the index of the log entry, if `holds` is false */
export function claimAt(holds: boolean, { index }: Pick<ShopStep, 'index'>, detail: () => string): void {
  claim(holds, NAME, () => `entry ${index}: ${detail()}`);
}

/** Units of one product in an order. */
export interface OrderUnits {
  readonly productId: number;
  readonly quantity: number;
  readonly returned: number;
}

/** Returns the units in an order, by product. The type allows an order without a list of lines. */
export function unitsOf({ lines, productId, quantity }: Order): readonly OrderUnits[] {
  if (lines === undefined) return [{ productId, quantity, returned: 0 }];
  return lines.map((line) => ({ ...line, returned: line.returned ?? 0 }));
}

/** Returns the orders that left the store in this entry. Deleted carts do not count. */
export function archivedIn({ orders }: ShopStep): readonly Order[] {
  return orders.flatMap(({ before, after }) =>
    before !== undefined && before.state !== 'cart' && after === undefined ? [before] : [],
  );
}
