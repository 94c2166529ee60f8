import { claimAt, type ShopRule, type ShopStep } from './shop-step.ts';

interface LoggedEvents {
  readonly value: readonly (readonly [kind: string, key: string, reason?: string])[];
}

/** Rule: the shop's event log lists the same events that watchers receive, in the same order. */
export class EventsAreLogged implements ShopRule {
  check(step: ShopStep): void {
    const delivered = step.events.map(({ kind, key }) => `${kind} ${key}`).join();
    const noted = step.logChanges
      .flatMap(({ after }) => (after === undefined ? [] : (after as LoggedEvents).value))
      .map(([kind, key]) => `${kind} ${key}`)
      .join();
    claimAt(delivered === noted, step, () => `the shop notes [${noted}], but watchers get [${delivered}]`);
  }
}
