import { performance } from 'node:perf_hooks';
import type { MachineFailure, MachineMonitor } from '../../core/machine/framework/machine-monitor.ts';
import type { Metric } from '../../lib/metrics/metrics-text.ts';
import { interceptSources, watchSources } from '../../lib/process/watch-sources.ts';
import type { EventLog } from '../event-log.ts';

/** Rate limit of the log: per machine and window, at most `LINES_MAX` lines, and one for each action. */
const WINDOW_MS = 10_000;
const LINES_MAX = 5;

interface Failures {
  count: number;
  /** Number of failures since the last line that were not logged. */
  suppressed: number;
  windowStartMs: number;
  /** Actions that were logged in the current window. */
  readonly logged: Set<string>;
}

/** Counts and logs the failures of custom state machines. */
export class MachineFailures {
  readonly #machines = new Map<string, Failures>();

  /** Starts to observe the custom state machines. */
  monitor(machines: readonly { readonly name: string }[], log: EventLog): MachineMonitor {
    if (machines.length > 0) interceptSources();
    for (const { name } of machines)
      this.#machines.set(name, { count: 0, suppressed: 0, windowStartMs: -Infinity, logged: new Set() });
    return {
      watchSources,
      failed: (failure) => this.#record(failure, log),
    };
  }

  get metric(): Metric {
    return {
      kind: 'counter',
      name: 'kvorum_machine_failures_total',
      help: 'Failed calls of a custom state machine. The log has their messages and stack traces.',
      samples: Array.from(this.#machines, ([machine, { count }]) => ({ labels: { machine }, value: count })),
    };
  }

  #record(failure: MachineFailure, log: EventLog): void {
    const failures = this.#machines.get(failure.machine);
    if (failures === undefined) return;
    failures.count++;
    const nowMs = performance.now();
    if (nowMs - failures.windowStartMs >= WINDOW_MS) {
      failures.windowStartMs = nowMs;
      failures.logged.clear();
    }
    if (failures.logged.has(failure.action) || failures.logged.size >= LINES_MAX) {
      failures.suppressed++;
      return;
    }
    const { suppressed } = failures;
    log.error('machine failed', { ...failure, ...(suppressed > 0 && { suppressed }) });
    failures.logged.add(failure.action);
    failures.suppressed = 0;
  }
}
