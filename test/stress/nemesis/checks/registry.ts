import type { Operation } from '../history.ts';
import { TTL_MS } from '../workloads/registry.ts';
import { byKey, operationsOf, describeOperation } from './evidence.ts';
import type { Evidence } from './evidence.ts';

/** Highest rate of a leader's clock in these tests; the correct rate is 1. */
const CLOCK_RATE_MAX = 1.6;

/**
 * Checks that an instance is passing for its TTL after each acknowledged heartbeat. All instances must be gone at the end.
 */
export function checkRegistry(evidence: Evidence): readonly string[] {
  const operations = operationsOf(evidence, 'registry');
  const histories = byKey(operations.filter(({ op }) => op !== 'lookup'));
  const wrong: string[] = [];
  for (const lookup of operations.filter(({ op, outcome }) => op === 'lookup' && outcome === 'ok')) {
    const seen = new Set(lookup.output as readonly string[]);
    for (const [id, history] of histories) {
      if (!isNear(history, lookup)) continue;
      if (mustLive(history, lookup) && !seen.has(`${id} passing`))
        wrong.push(`${describeOperation(lookup)} did not see ${id}, which had just been acknowledged`);
    }
    for (const each of seen) {
      const history = histories.get(each.split(' ')[0] ?? '');
      const begun = history?.some(
        ({ op, outcome, callNs }) => op === 'register' && outcome !== 'fail' && callNs < lookup.returnNs,
      );
      if (begun !== true) wrong.push(`${describeOperation(lookup)} saw ${each}, which nobody had registered`);
    }
  }
  for (const history of histories.values()) {
    for (const beat of history) {
      if (beat.op === 'heartbeat' && beat.output === false && mustLive(history, beat))
        wrong.push(
          `${describeOperation(beat)} was told that it is not registered, though it had just been acknowledged`,
        );
    }
  }
  for (const instance of evidence.final.instances)
    wrong.push(`${instance} is still there long after the end`);
  return wrong;
}

/**
 * Whether an instance's heartbeats are close to a lookup in time. This cheap test comes first, since there are many of both.
 */
function isNear(history: readonly Operation[], { callNs, returnNs }: Operation): boolean {
  const [first, last] = [history[0], history.at(-1)];
  if (first === undefined || last === undefined) return false;
  return first.callNs < returnNs && last.returnNs > callNs - TTL_MS * 1e6;
}

/**
 * Whether an instance must still be registered when `look` returns, because an acknowledged heartbeat is younger than
 * its TTL.
 */
function mustLive(history: readonly Operation[], look: Operation): boolean {
  const ageNsMax = (TTL_MS * 1e6) / CLOCK_RATE_MAX;
  const ends = history.filter(({ op, outcome }) => op === 'deregister' && outcome !== 'fail');
  if (ends.some(({ callNs }) => callNs < look.returnNs)) return false;
  return history.some(
    (sign) =>
      sign !== look &&
      sign.outcome === 'ok' &&
      (sign.op === 'register' || sign.output === true) &&
      sign.returnNs < look.callNs &&
      look.returnNs - sign.callNs < ageNsMax,
  );
}
