import type { SeededRandom } from '../../../../src/lib/base/seeded-random.ts';
import type { Testbed } from './testbed.ts';

export interface Recording {
  readonly bed: Testbed;
  readonly random: SeededRandom;
  /** The commit from which a node is upgraded. */
  readonly previous: string;
  /** Excludes the power cuts before this moment. */
  readonly begin: () => void;
  /** Gives priority to a power cut at this very moment, and returns its time. */
  readonly mark: () => number;
}

/**
 * Throws unless the mounted disks have everything that was acknowledged until this time. It may only repeat the commands
 * that were running.
 */
export type Check = (cutMs: number) => Promise<void>;

export interface Scenario {
  /** Number of recorded disks. */
  readonly disks: number;
  /** Its relative share of the checked states. Scenarios with costly checks have less. */
  readonly weight: number;
  /** Drives real processes on the recorded disks. */
  readonly record: (recording: Recording) => Promise<Check>;
}
