/** Subscriptions of job queues to the events of orders. */

/** The events of an order to which a queue can subscribe. */
export type OrderEventKind = 'order-created' | 'order-paid' | 'order-confirmed' | 'order-cancelled';

/** The input of the job that a subscription sends. */
export interface OrderJob {
  readonly kind: OrderEventKind;
  readonly orderId: number;
}

/** A queue that gets one job for each event of a kind. */
export interface OrderSubscription {
  readonly event: OrderEventKind;
  /** Name of the queue, which is that of its job. In a command, it is a binary string. */
  readonly queue: string;
  /** Number of attempts after which each job is dead-lettered. */
  readonly attempts: number;
  /** What the history retains of each finished job. Absent for nothing. */
  readonly history?: 'summary' | 'full';
  /** How far the jobs for the orders from before the subscription have been sent. Absent unless `existing` has asked for them. */
  readonly backfill?: 'running' | 'done';
}

export type SubscriptionCommand =
  /** Adds a subscription, or replaces the one with the same event and queue. */
  | ({ readonly kind: 'subscribe'; readonly existing?: boolean } & Omit<OrderSubscription, 'backfill'>)
  /** Removes a subscription. Its jobs stay in the queue. */
  | { readonly kind: 'unsubscribe'; readonly event: OrderEventKind; readonly queue: string };
