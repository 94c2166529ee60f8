import type { MachineFailure, MachineMonitor } from '../../core/machine/framework/machine-monitor.ts';
import { watchSources } from '../../lib/process/watch-sources.ts';

/**
 * Shows a unit test what a node would log about custom state machines. The exception of a call becomes the `cause` of
 * its error, and everything that has no caller becomes a process warning.
 */
export class MemoryMonitor implements MachineMonitor {
  readonly watchSources: MachineMonitor['watchSources'] = watchSources;
  readonly #warned = new Set<string>();
  #thrown: unknown;

  failed({ machine, action, message, stack }: MachineFailure, thrown: unknown): void {
    if (/^(?:command|query|parse)\b/.test(action)) this.#thrown = thrown;
    else if (!this.#warned.has(`${machine} ${action}`))
      this.warn(machine, `${action} failed: ${message}`, stack);
    this.#warned.add(`${machine} ${action}`);
  }

  warn(machine: string, message: string, stack: string | undefined): void {
    process.emitWarning(`${machine}: ${message}`, {
      code: 'KVORUM_MACHINE',
      ...(stack && { detail: stack }),
    });
  }

  /** Returns, only once, what the last failed call threw. */
  takeThrown(): unknown {
    const thrown = this.#thrown;
    this.#thrown = undefined;
    return thrown;
  }
}
