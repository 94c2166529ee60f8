import { performance } from 'node:perf_hooks';
import type { RequestQuota } from '../../core/machine/store/quota/quota-requests.ts';
import type { Metric } from '../../lib/metrics/metrics-text.ts';
import type { Alarm } from '../../wire/client-frames.ts';

/** Time in ms for which a quota alarm stays raised after the quota last rejected a request or was nearly exhausted. */
const SHOWN_MS = 60_000;
/** Maximum number of users and roles that one quota alarm lists. */
const NAMED_MAX = 5;

interface Use {
  readonly quota: RequestQuota;
  /** Number of rejected requests. */
  refused: number;
  refusedMs: number;
  /** Time at which the quota was last nearly exhausted. */
  scarceMs: number;
}

/** Counts the requests that rate limiting rejects, so that the status and the metrics can name the users and roles. */
export class QuotaRefusals {
  readonly #nowMs: () => number;
  /** Rejections by user or role. There is at most one entry for each quota that has existed. */
  readonly #uses = new Map<string, Use>();

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  note(quota: RequestQuota, nowMs: number): void {
    const use = this.#useOf(quota);
    use.refused++;
    use.refusedMs = nowMs;
  }

  /** Records that a quota will soon reject requests unless its user slows down. */
  noteScarce(quota: RequestQuota, nowMs: number): void {
    this.#useOf(quota).scarceMs = nowMs;
  }

  get alarms(): readonly Alarm[] {
    const sinceMs = this.#nowMs() - SHOWN_MS;
    const uses = [...this.#uses.values()];
    const refused = uses.filter(({ refusedMs }) => refusedMs >= sinceMs);
    const scarce = uses.filter(({ refusedMs, scarceMs }) => refusedMs < sinceMs && scarceMs >= sinceMs);
    return [
      ...alarmAbout('quotas are rejecting requests of', refused),
      ...alarmAbout('quotas will soon reject requests of', scarce),
    ];
  }

  get metric(): Metric {
    return {
      kind: 'counter',
      name: 'kvorum_quota_requests_refused_total',
      help: 'Requests rejected by the quota of a user or role.',
      samples: Array.from(this.#uses.values(), ({ quota: { of, name }, refused }) => ({
        labels: { of, name },
        value: refused,
      })),
    };
  }

  #useOf(quota: RequestQuota): Use {
    const key = `${quota.of} ${quota.name}`;
    const known = this.#uses.get(key);
    if (known !== undefined) return known;
    const use = { quota, refused: 0, refusedMs: -Infinity, scarceMs: -Infinity };
    this.#uses.set(key, use);
    return use;
  }
}

/** Returns the alarm that names these users and roles; none if the list is empty. */
function alarmAbout(what: string, uses: readonly Use[]): readonly Alarm[] {
  if (uses.length === 0) return [];
  const named = uses.slice(0, NAMED_MAX).map(({ quota: { of, name } }) => `the ${of} ${name}`);
  const others = uses.length > NAMED_MAX ? ` and ${uses.length - NAMED_MAX} more` : '';
  const message =
    `${what} ${named.join(', ')}${others}: reduce the request rate of these clients, or raise the quotas, ` +
    'which `npx kvorum quota list` shows';
  return [{ code: 'TOO_BUSY', kind: 'rate-limited', message }];
}
