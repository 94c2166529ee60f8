import type { ShopEvent, ShopSettings } from '../../core/machine/features/shop/shop-types.ts';
import type { Revision } from '../../lib/base/flavor.ts';
import { checkArguments, spreadable } from '../calls/option-names.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import type { ReadOptions } from '../options.ts';
import { readShopChanges, type ShopChanges, type ShopChangesOptions } from './shop-changes.ts';
import { SHOP_OPTIONS, type ShopCallOptions, ShopChannel, type ShopReply } from './shop-channel.ts';
import { ShopOrders } from './shop-orders.ts';
import { ShopProducts } from './shop-products.ts';
import { ShopUsers } from './shop-users.ts';

/** One page of the shop's events. */
export interface ShopEventPage {
  readonly events: readonly ShopEvent[];
  readonly more: boolean;
  /** Events up to this revision have been compacted. A reader that has not seen them must reread everything. */
  readonly compactedRevision: Revision;
}

/** The shop: users, products and orders. All of their changes are totally ordered. */
export class ShopClient {
  readonly users: ShopUsers;
  readonly products: ShopProducts;
  readonly orders: ShopOrders;
  readonly #shop: ShopChannel;
  readonly #channel: ClusterChannel;

  constructor(channel: ClusterChannel) {
    this.#channel = channel;
    this.#shop = new ShopChannel(channel);
    this.users = new ShopUsers(channel);
    this.products = new ShopProducts(channel);
    this.orders = new ShopOrders(channel);
  }

  async settings(options: ReadOptions = {}): Promise<ShopSettings> {
    checkArguments(arguments, { call: 'settings()', effect: 'read', optionsAt: 0 });
    const { settings } = await this.#shop.query('settings', { kind: 'read-settings' }, options);
    return settings;
  }

  /** Sets the currency of all amounts, such as `EUR`. Rejected once the shop has an order. */
  async setCurrency(currency: string, options: ShopCallOptions = {}): Promise<ShopReply<'settings'>> {
    checkArguments(arguments, { call: 'setCurrency()', effect: 'write', optionsAt: 1, known: SHOP_OPTIONS });
    return this.#shop.command('settings', { kind: 'set-currency', currency }, options);
  }

  /**
   * Returns the next page of the change feed, for a copy of the shop in another database. Unlike `events`, it reports
   * every gap, including a restore of the cluster.
   *
   * @param cursor - the `cursor` of the previous page; undefined at the first start
   */
  async changes(cursor: string | undefined, options: ShopChangesOptions = {}): Promise<ShopChanges> {
    checkArguments(arguments, { call: 'changes()', effect: 'read', optionsAt: 1 });
    return readShopChanges(this.#channel, cursor, options);
  }

  /** Returns the shop's events after a revision. Events are retained for 3 days. */
  async events(
    after: Revision,
    options: ReadOptions & { readonly limit?: number } = {},
  ): Promise<ShopEventPage> {
    checkArguments(arguments, { call: 'events()', effect: 'read', optionsAt: 1 });
    const { limit, ...rest } = spreadable(options);
    const query = { kind: 'list-events', after, ...(limit !== undefined && { limit }) } as const;
    return this.#shop.query('events', query, rest);
  }
}
