import { MachineRuleError } from './machine-monitor.ts';

/** @throws MachineRuleError if the value is a promise */
export function synchronous<T>(value: T): T {
  if (!discardPromise(value)) return value;
  throw new MachineRuleError('a function returned a promise: a state machine cannot be async');
}

/** Whether the value is a promise. If so, its rejection is marked as handled, so that it cannot terminate the process. */
export function discardPromise(value: unknown): boolean {
  const promise = value as Partial<PromiseLike<unknown>> | null | undefined;
  if (typeof promise?.then !== 'function') return false;
  promise.then(undefined, () => undefined);
  return true;
}
