import type { ShopEvent, ShopSettings } from '../../core/machine/features/shop/shop-types.ts';
import type { Revision } from '../../lib/base/flavor.ts';
import { readOptions } from '../../lib/base/read-options.ts';
import { READ_OPTIONS, WAIT_OPTIONS } from '../calls/option-rules.ts';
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
    options = readOptions(arguments, { call: 'settings()', at: 0, known: READ_OPTIONS });
    const { settings } = await this.#shop.query('settings', { kind: 'read-settings' }, options);
    return settings;
  }

  /** Sets the currency of all amounts, such as `EUR`. Rejected once the shop has an order. */
  async setCurrency(currency: string, options: ShopCallOptions = {}): Promise<ShopReply<'settings'>> {
    options = readOptions(arguments, { call: 'setCurrency()', at: 1, known: SHOP_OPTIONS });
    return this.#shop.command('settings', { kind: 'set-currency', currency }, options);
  }

  /**
   * Returns the next page of the change feed, for a copy of the shop in another database. Unlike `events`, it reports
   * every gap, including a restore of the cluster.
   *
   * @param cursor - the `cursor` of the previous page; undefined at the first start
   */
  async changes(cursor: string | undefined, options: ShopChangesOptions = {}): Promise<ShopChanges> {
    options = readOptions(arguments, {
      call: 'changes()',
      at: 1,
      known: { ...WAIT_OPTIONS, limit: 'number' },
    });
    return readShopChanges(this.#channel, cursor, options);
  }

  /** Returns the shop's events after a revision. Events are retained for 3 days. */
  async events(
    after: Revision,
    options: ReadOptions & { readonly limit?: number } = {},
  ): Promise<ShopEventPage> {
    options = readOptions(arguments, {
      call: 'events()',
      at: 1,
      known: { ...READ_OPTIONS, limit: 'number' },
    });
    const { limit, ...rest } = options;
    const query = { kind: 'list-events', after, ...(limit !== undefined && { limit }) } as const;
    return this.#shop.query('events', query, rest);
  }
}
