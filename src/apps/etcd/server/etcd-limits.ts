import { CALLER_POOL_LIMITS, type CallerPoolLimits } from '../../shared/caller-pool.ts';

/** Limits of the etcd-compatible server. */
export interface EtcdLimits extends CallerPoolLimits {
  /** Maximum size of a request message in bytes. */
  readonly requestBytesMax: number;
  /**
   * Extra bytes accepted beyond `requestBytesMax`, so that a slightly oversized request gets etcd's `request is too large`.
   */
  readonly overheadBytesMax: number;
  /** Timeout in ms for a call without a deadline. */
  readonly callMs: number;
  /** Maximum bytes of responses that a connection's caller has not read yet. A single response may exceed this limit. */
  readonly unreadBytesMax: number;
  /** Time in ms without a leader after which streams that require a leader are closed. */
  readonly leaderlessMs: number;
}

/** Default limits. `requestBytesMax` (etcd's `--max-request-bytes`) and `overheadBytesMax` match etcd's defaults. */
export const ETCD_LIMITS: EtcdLimits = {
  requestBytesMax: 1.5 * 1_024 * 1_024,
  overheadBytesMax: 512 * 1_024,
  callMs: 10_000,
  ...CALLER_POOL_LIMITS,
  unreadBytesMax: 256 * 1_024 * 1_024,
  leaderlessMs: 3_000,
};
