/** The time bounds of the properties, derived from the default configuration. */

import { SESSION_CLOSE_MS } from '../../../../src/client/calls/calls.ts';
import { CLOSE_TIMEOUT_MS } from '../../../../src/client/connections/link.ts';
import { JOB_VISIBILITY_TIMEOUT_MS } from '../../../../src/client/jobs/job-run.ts';
import { SETTLE_MS } from '../../../../src/client/jobs/queue-worker.ts';
import { WITHDRAW_MS } from '../../../../src/client/lock/run-with-lock.ts';
import { clientSettings } from '../../../../src/client/options.ts';
import { DEFAULT_LIMITS, DEFAULT_TIMING } from '../../../../src/node/config.ts';

const client = clientSettings({ endpoints: '127.0.0.1:1' });
const { pingMs, missedPingsMax, handshakeMs, redialMsMax } = DEFAULT_LIMITS;

// To reconnect, each side notices a dead connection, gives up one handshake, and backs off once.
const CLIENT_RECONNECT_MS =
  client.pingIntervalMs + client.silenceMaxMs + client.handshakeTimeoutMs + client.backoffMaxMs;
const PEER_RECONNECT_MS = pingMs * (missedPingsMax + 1) + handshakeMs + redialMsMax;
const ELECTION_MS = DEFAULT_TIMING.electionTicksMax * DEFAULT_TIMING.tickMs;

/** The longest TTL of a generated lease, lock or registration. */
export const TTL_MS_MAX = 10_000;
/** The `stopMs` of workers. */
export const WORKER_STOP_MS = 100;

/** From the heal until every client is served: reconnections, and an election with one split vote. */
export const RECOVERY_MS: number = Math.max(CLIENT_RECONNECT_MS, PEER_RECONNECT_MS) + 2 * ELECTION_MS;
/** From the heal until no closed client holds a lock. */
export const LOCK_RECOVERY_MS: number = RECOVERY_MS + TTL_MS_MAX;
/** From the heal until a stalled job has run again. */
export const JOB_RECOVERY_MS: number = RECOVERY_MS + JOB_VISIBILITY_TIMEOUT_MS;

/** Timers count whole milliseconds, and a call waits one more for a late response. */
export const TIMER_SLACK_MS = 2;
/** A call that gives up on a lock first withdraws its request. */
export const LOCK_SLACK_MS: number = WITHDRAW_MS + TIMER_SLACK_MS;

/** `close()` withdraws its lock requests, closes the session, and then the connection. */
export const CLOSE_MS: number = WITHDRAW_MS + SESSION_CLOSE_MS + CLOSE_TIMEOUT_MS + TIMER_SLACK_MS;
/** Before that, a worker withdraws its request for jobs, and waits for its jobs and their outcomes. */
export const WORKER_CLOSE_MS: number = 2 * WITHDRAW_MS + WORKER_STOP_MS + SETTLE_MS;
/** A withdrawal or backoff that was in progress at `close()` has run out after this time. */
export const LAST_TIMER_MS: number = Math.max(WITHDRAW_MS, client.backoffMaxMs) + TIMER_SLACK_MS;
