import { runVirtually } from '../../../support/virtual/run-virtually.ts';
import type { Plan } from './plan.ts';

export interface ClientRequest {
  readonly nodes: number;
  readonly seed: number;
  /** Number of generated cases. */
  readonly cases: number;
  /** Plans to run before those. */
  readonly stored?: Readonly<Record<string, Plan>>;
  /** fast-check's path to the only case to run. */
  readonly replay?: string | undefined;
  readonly shrinks?: boolean;
}

export interface ClientReport {
  cases: number;
  /** How much each property has checked. */
  readonly observed: Record<string, number>;
  /** How often each fault and operation occurred. */
  readonly faults: Record<string, number>;
  /** The hash of each run's trace. */
  readonly traces: string[];
  /** The violation, the shrunk schedule, and the command that replays it. */
  failure?: string;
}

/** Runs the client's partition properties in a child process, up to the first failure. */
export function checkClient(
  request: ClientRequest,
  variables?: Readonly<Record<string, string>>,
): Promise<ClientReport> {
  return runVirtually(new URL('check-plans.ts', import.meta.url), request, variables);
}
