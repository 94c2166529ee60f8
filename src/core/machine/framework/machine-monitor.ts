import type { Index } from '../../../lib/base/flavor.ts';

/** An exception in the code of a custom state machine, or a value from it that the store rejected. */
export interface MachineFailure {
  readonly machine: string;
  /** The function that failed, such as `command add` or `expire`. */
  readonly action: string;
  /** The log entry that was being applied, if any. */
  readonly index: Index | undefined;
  /** Unlike the replicated message, this one includes the text of JavaScript errors. */
  readonly message: string;
  /** Undefined if the thrown value has none. */
  readonly stack: string | undefined;
}

/** Observes the code of custom state machines. It is injected, because the core has no globals and no log. */
export interface MachineMonitor {
  /** Calls `handler` before each use of a clock or a random source, until the next call. Undefined calls nothing. */
  watchSources(handler: ((source: string) => void) | undefined): void;
  failed(failure: MachineFailure, thrown: unknown): void;
}

/** Observes nothing. */
export const NO_MONITOR: MachineMonitor = {
  watchSources: () => undefined,
  failed: () => undefined,
};

/** Thrown when a state machine breaks a rule of the manual. The message says what to do instead. */
export class MachineRuleError extends Error {
  override readonly name: string = 'MachineRuleError';
}
