/** Intervals and limits of the process that monitors the cluster and sends alert notifications. All times are in ms. */
export interface AlertLimits {
  /** Interval between polls of the nodes. */
  readonly pollIntervalMs: number;
  /** Interval between polls of the shop. */
  readonly shopPollIntervalMs: number;
  /** Interval between polls of the queues. */
  readonly jobPollIntervalMs: number;
  /** Interval between polls of the services' metrics. */
  readonly trafficPollIntervalMs: number;
  /** Timeout for a node's response. */
  readonly responseTimeoutMs: number;
  /** TTL of the conditions (detected problems) reported to the store. The report is repeated after `reportMs / 3`. */
  readonly reportMs: number;
  /** Multiplier for how long a condition must last before it raises an alert. */
  readonly patience: number;
  /** Maximum number of services or queues that get an individual alert, per kind of alert. The rest are only counted. */
  readonly namedMax: number;
  /** Timeout for a receiver's response, unless its channel has its own. */
  readonly sendMs: number;
  /** Retry backoff: maximum delay before a failed notification is sent again. */
  readonly pauseMsMax: number;
  /** Time after which a notification counts as sent if only some channels have sent it. The others keep retrying. */
  readonly givenMs: number;
  /** Interval at which open alerts are resent to receivers that would otherwise expire them. */
  readonly refreshMs: number;
}

export const ALERT_LIMITS: AlertLimits = {
  pollIntervalMs: 2_000,
  shopPollIntervalMs: 60_000,
  jobPollIntervalMs: 30_000,
  trafficPollIntervalMs: 15_000,
  responseTimeoutMs: 2_000,
  reportMs: 60_000,
  patience: 1,
  namedMax: 30,
  sendMs: 10_000,
  pauseMsMax: 60_000,
  givenMs: 60_000,
  refreshMs: 60_000,
};
