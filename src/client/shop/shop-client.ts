import type {
  OrderEvent,
  OrderEventKind,
  OrderSubscription,
  ShopEvent,
  ShopSettings,
} from '../../core/machine/features/shop/shop-types.ts';
import { ORDER_EVENT_KINDS } from '../../core/machine/features/shop/subscription-requests.ts';
import { displayText } from '../../lib/base/binary-string.ts';
import type { Revision } from '../../lib/base/flavor.ts';
import { badRequest } from '../../lib/base/read-fields.ts';
import { readOptions } from '../../lib/base/read-options.ts';
import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import { toBinary } from '../bytes.ts';
import { READ_OPTIONS, WAIT_OPTIONS, WRITE_OPTIONS } from '../calls/option-rules.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import type { ReadOptions, WriteOptions } from '../options.ts';
import { type AnyJob, checkOrderJob, requireJob } from './check-order-job.ts';
import { readShopChanges, type ShopChanges, type ShopChangesOptions } from './shop-changes.ts';
import { SHOP_OPTIONS, type ShopCallOptions, ShopChannel, type ShopReply } from './shop-channel.ts';
import { ShopOrders } from './shop-orders.ts';
import { ShopProducts } from './shop-products.ts';
import { ShopUsers } from './shop-users.ts';

/** One page of the shop's events. */
export interface ShopEventPage<Event extends ShopEvent = ShopEvent> {
  readonly events: readonly Event[];
  readonly more: boolean;
  /** Events up to this revision have been compacted. A reader that has not seen them must reread everything. */
  readonly compactedRevision: Revision;
  /** With `only`: the revision up to which the page covers the feed, including omitted events. Pass it to the next call. */
  readonly readRevision?: Revision;
}

export interface ShopEventsOptions extends ReadOptions, Pick<ShopChangesOptions, 'limit' | 'only'> {}

export interface SubscribeOptions extends WriteOptions {
  /**
   * Whether each order that was in the event's state when the subscription began gets a job too, such as each `paid` order
   * for `order-paid`. The cluster sends these jobs in the background, also across failovers, and `subscriptions` shows their
   * `backfill`. It waits while the queue has 10,000 unfinished jobs, or has used up a budget of its own. A subscription has one
   * backfill, however often you subscribe again. If the subscription began before protocol 24, which this option needs, an
   * order that already had a job may get a second one.
   */
  readonly existing?: boolean;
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
  changes(
    cursor: string | undefined,
    options: ShopChangesOptions & { readonly only: 'orders' },
  ): Promise<ShopChanges<OrderEvent>>;
  /** Returns the next page of the change feed, with the events of all records. */
  changes(cursor: string | undefined, options?: ShopChangesOptions): Promise<ShopChanges>;
  async changes(cursor: string | undefined, options: ShopChangesOptions = {}): Promise<ShopChanges> {
    options = readOptions(arguments, {
      call: 'changes()',
      at: 1,
      known: { ...WAIT_OPTIONS, limit: 'number', only: { orders: true } },
    });
    return readShopChanges(this.#channel, cursor, options);
  }

  /** Returns the events of orders and carts after a revision. */
  events(
    after: Revision,
    options: ShopEventsOptions & { readonly only: 'orders' },
  ): Promise<ShopEventPage<OrderEvent>>;
  /** Returns the shop's events after a revision. Events are retained for 3 days. */
  events(after: Revision, options?: ShopEventsOptions): Promise<ShopEventPage>;
  async events(after: Revision, options: ShopEventsOptions = {}): Promise<ShopEventPage> {
    options = readOptions(arguments, {
      call: 'events()',
      at: 1,
      known: { ...READ_OPTIONS, limit: 'number', only: { orders: true } },
    });
    const { limit, only, ...rest } = options;
    const query = { kind: 'list-events', after, ...withoutUndefined({ limit, only }) } as const;
    return this.#shop.query('events', query, rest);
  }

  /**
   * From now on, sends one job for each event of this kind, atomically with the event. The job's input is an `OrderJob`,
   * and the jobs of one order run in sequence. Subscribing again updates the job's `attempts` and `history`.
   *
   * @throws StoreError BAD_REQUEST for a workflow, for a job that has a `limit` or rejects the input, and if the shop has
   *   its maximum number of subscriptions
   */
  async subscribe(
    event: OrderEventKind,
    job: AnyJob,
    options: SubscribeOptions = {},
  ): Promise<OrderSubscription> {
    options = readOptions(arguments, {
      call: 'subscribe()',
      at: 2,
      known: { ...WRITE_OPTIONS, existing: 'boolean' },
    });
    const { existing, ...rest } = options;
    if (!ORDER_EVENT_KINDS.includes(event))
      throw badRequest(
        `the event of subscribe() must be one of ${ORDER_EVENT_KINDS.join(', ')}`,
        "Write it as in shop.subscribe('order-paid', job).",
      );
    checkOrderJob(event, job);
    const { name, attempts, history } = job;
    const command = {
      kind: 'subscribe',
      event,
      queue: toBinary(name),
      attempts,
      ...withoutUndefined({ history }),
      ...(existing === true && { existing }),
    } as const;
    const reply = await this.#shop.command('subscribed', command, rest);
    // A refusal is thrown, since a caller who overlooked it would miss every order.
    if (reply.kind === 'refused')
      throw badRequest(
        reply.message,
        '`npx kvorum shop subscriptions` lists them. Unsubscribe those that you no longer need.',
      );
    return withQueueName(reply.subscription);
  }

  /**
   * Stops sending jobs for an event. Those that were sent stay in the queue. Resolves to whether the job was subscribed.
   *
   * @param job - the job, or its name
   */
  async unsubscribe(
    event: OrderEventKind,
    job: AnyJob | string,
    options: WriteOptions = {},
  ): Promise<boolean> {
    options = readOptions(arguments, { call: 'unsubscribe()', at: 2, known: WRITE_OPTIONS });
    if (typeof job !== 'string') requireJob(job, 'unsubscribe()');
    const queue = toBinary(typeof job === 'string' ? job : job.name);
    const reply = await this.#shop.command('unsubscribed', { kind: 'unsubscribe', event, queue }, options);
    return reply.kind === 'unsubscribed' && reply.existed;
  }

  /** Lists the subscriptions to orders, sorted by queue and event. */
  async subscriptions(options: ReadOptions = {}): Promise<readonly OrderSubscription[]> {
    options = readOptions(arguments, { call: 'subscriptions()', at: 0, known: READ_OPTIONS });
    const { subscriptions } = await this.#shop.query(
      'subscriptions',
      { kind: 'list-subscriptions' },
      options,
    );
    return subscriptions.map(withQueueName);
  }
}

function withQueueName(subscription: OrderSubscription): OrderSubscription {
  return { ...subscription, queue: displayText(subscription.queue) };
}
