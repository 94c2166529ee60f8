/** Limits of the shop, chosen so that no addition or multiplication exceeds the safe integer range. */

import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../lib/base/time-units.ts';

/** Longest user name. */
export const USER_NAME_LENGTH_MAX = 64;
/** Longest display name. */
export const DISPLAY_NAME_LENGTH_MAX = 100;
/** Longest email address. */
export const EMAIL_LENGTH_MAX = 254;
/** Longest password that the REST API accepts. */
export const PASSWORD_LENGTH_MAX = 1_024;
/** Longest name of a product. */
export const PRODUCT_NAME_LENGTH_MAX = 200;
/** Longest SKU. */
export const SKU_LENGTH_MAX = 64;
/** Longest description of a product. */
export const DESCRIPTION_LENGTH_MAX = 10_000;
/** Longest reason, as for a refund. */
export const REASON_LENGTH_MAX = 500;
/** Highest price, in minor units. */
export const PRICE_MINOR_MAX = 1_000_000_000_000;
/** Largest total of an order. */
export const TOTAL_MINOR_MAX = 1_000_000_000_000_000;
/** Largest quantity of an order line. */
export const QUANTITY_MAX = 999;
/** Maximum size of the `meta` of a user, product or order, in bytes of JSON. */
export const META_BYTES_MAX = 4_096;
/** Maximum nesting depth of `meta`, including the object itself. */
export const META_DEPTH_MAX = 16;
/** Maximum number of items in one query result. */
export const PAGE_LIMIT_MAX = 1_000;

/** Size of a token hash (SHA-256), in bytes. */
export const TOKEN_HASH_BYTES = 32;
/** Longest label of a session. */
export const SESSION_LABEL_LENGTH_MAX = 200;
/** Maximum number of sessions per user. Starting another session closes the oldest. */
export const SESSIONS_OF_USER_MAX = 100;
/** A session expires after this time without a renewal. */
export const SESSION_MS: number = 30 * DAY_MS;
/** Maximum number of valid tokens of a login or password reset that is repeated with one idempotency key. A further one revokes the oldest. */
export const REPEATED_TOKENS_MAX = 5;
/** Lifetime of a password reset token. */
export const RESET_MS: number = HOUR_MS;

/** Maximum number of lines per order. */
export const ORDER_LINES_MAX = 100;
/** Maximum number of payments, and of refunds, per order. */
export const ORDER_PAYMENTS_MAX = 100;
/** Maximum number of earlier states that a payment or refund keeps. */
export const EARLIER_STATES_MAX = 20;
/** Longest name of a payment provider. */
export const PROVIDER_LENGTH_MAX = 64;
/** Longest payment reference. */
export const PAYMENT_REFERENCE_LENGTH_MAX = 200;
/** Maximum number of fields in an address. */
export const ADDRESS_FIELDS_MAX = 20;
/** Longest field of an address. */
export const ADDRESS_TEXT_LENGTH_MAX = 200;
/** Default time for which a checkout reserves the stock. */
export const RESERVE_MS: number = 15 * MINUTE_MS;
/** Shortest reservation. */
export const RESERVE_MS_MIN = 1_000;
/** Longest reservation. */
export const RESERVE_MS_MAX: number = 30 * DAY_MS;
/** A cart is deleted after this time without a change. */
export const CART_MS: number = 30 * DAY_MS;

/** Maximum number of subscriptions to orders. Each pair of an event and a queue is one. */
export const SUBSCRIPTIONS_MAX = 32;
/** Maximum size of the name of a subscribed queue, in bytes. */
export const SUBSCRIBED_QUEUE_BYTES_MAX = 200;
/** Upper bound on the number of attempts for the jobs of a subscription. */
export const SUBSCRIBED_ATTEMPTS_MAX = 1_000_000;
/** Number of unfinished jobs in a subscribed queue at which the jobs for existing orders wait. Dead letters do not count. */
export const BACKFILL_JOBS_MAX = 10_000;
/** Interval at which the shop checks whether such a queue has room again. */
export const BACKFILL_RETRY_MS = 1_000;

/** Maximum number of orders in one archive file. One log entry deletes them all. */
export const ARCHIVE_ORDERS_MAX = 1_000;
/** Maximum number of archive files that the cluster lists. Beyond it, the oldest are only counted. */
export const ARCHIVE_FILES_MAX = 5_000;
/** Maximum length of an archive file's path, and of its host's name. */
export const ARCHIVE_TEXT_LENGTH_MAX = 1_024;

/** Longest idempotency key. */
export const IDEMPOTENCY_KEY_LENGTH_MAX = 255;
/** Maximum length of the name of the person or application on whose behalf a command is sent. */
export const ACTOR_LENGTH_MAX = 255;
/** Maximum number of expected revisions in one conditional command. */
export const IF_REVISIONS_MAX = 100;
/** Time for which results are cached under their idempotency key. */
export const IDEMPOTENCY_TTL_MS: number = DAY_MS;
/** Maximum total size in bytes of the results cached for idempotency keys. Above it, the oldest are evicted early. */
export const IDEMPOTENCY_BYTES_MAX: number = 64 * 1024 * 1024;

/** Retention period of the shop's change log. */
export const EVENTS_RETENTION_MS: number = 3 * DAY_MS;
/** Maximum size of the change log, in bytes. Beyond it, the oldest events are evicted early. */
export const EVENTS_BYTES_MAX: number = 64 * 1024 * 1024;
/** Interval between removals of expired change log events and expired idempotency results. */
export const REMOVAL_INTERVAL_MS: number = HOUR_MS;
