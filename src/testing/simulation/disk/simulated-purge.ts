import type { Purged } from '../../../core/replica/shared/input.ts';
import type { PurgeStep } from '../../../core/replica/shared/output.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import type { SimulatedDisk } from './simulated-disk.ts';

/** A node's timing of its disk. A function that is still waiting when the node crashes never runs. */
export interface PurgeHost {
  readonly disk: SimulatedDisk;
  /** Whether log writes are held back, so that a purge of the log must wait too. */
  readonly isLogHeld: boolean;
  /** Whether the disk has no space for a second database. */
  readonly lacksSpace: boolean;
  afterLog(run: () => void): void;
  afterState(run: () => void): void;
  give(input: Purged): void;
  failed(): void;
}

/** Performs one step of a purge on a simulated disk, after the writes in progress. */
export function simulatePurge(step: PurgeStep, host: PurgeHost): void {
  const { disk } = host;
  const report = (isDone: boolean): void => host.give({ kind: 'purged', isDone, compactTo: 0 });
  if (step.kind === 'state' && !host.lacksSpace) {
    const finish = disk.state.purge(step.records, step.index);
    return host.afterState(() => {
      finish();
      report(true);
    });
  }
  if (step.kind === 'state') step.records.close();
  if (step.kind === 'state' || host.isLogHeld) return host.afterLog(() => report(false));
  host.afterLog(() => {
    try {
      host.give({ kind: 'purged', ...disk.purgeLog(step.index) });
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      host.failed();
    }
  });
}
