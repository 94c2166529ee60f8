import type { Instance } from './instance.ts';
import type { Member } from './member.ts';

/** State of an instance, for display. */
export interface InstanceReport<T extends Instance> {
  readonly instance: T;
  /** Whether the instance is eligible for the next request. */
  readonly isUsed: boolean;
  /** Reason why the instance gets no requests, or fewer than its share. */
  readonly note?: string;
  readonly inFlight: number;
  /** Expected response time. Failures count as slow responses. */
  readonly responseMs: number;
}

export function reportOf<T extends Instance>(
  member: Member<T>,
  isUsed: boolean,
  nowMs: number,
): InstanceReport<T> {
  const { instance, inFlight, response } = member;
  const note = noteOf(member, isUsed, nowMs);
  const responseMs = response.expectedMs(nowMs);
  return { instance, isUsed, ...(note === undefined ? {} : { note }), inFlight, responseMs };
}

function noteOf<T extends Instance>(member: Member<T>, isUsed: boolean, nowMs: number): string | undefined {
  const { instance, weight, circuitBreaker } = member;
  if (instance.status === 'critical')
    return 'critical: its heartbeats stopped, or it reports that it is not ready';
  if (instance.status === 'draining') return 'draining: it finishes its requests and gets no new ones';
  if (member.isReplaced) return 'replaced: another instance has started at its address';
  if (weight === 0) return 'its weight is 0';
  if (member.isExcluded) {
    const why = circuitBreaker.isOpen
      ? circuitBreaker.describe(nowMs)
      : `unhealthy: it fails its health checks (${instance.illness})`;
    return isUsed ? `${why}; used anyway, because too few other instances are left` : why;
  }
  if (instance.isConfirmed === true)
    return 'grace period: its heartbeats stopped, but it confirms that it is ready';
  const warmth = member.slowStartFactor(nowMs);
  return warmth < 1 ? `new: slow start, at ${Math.round(warmth * 100)} % of its weight` : undefined;
}
