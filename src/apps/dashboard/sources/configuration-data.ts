import type { SettingsRevision } from '../../../core/machine/features/gateway/gateway-requests.ts';
import type { NumberedDiff } from '../../../lib/diff/numbered-diff.ts';

/** Diff between two revisions. */
export interface SettingsDiff extends NumberedDiff {
  readonly from: number;
  readonly to: number;
}

export interface ConfigurationData {
  /** Revisions of the configuration, newest first. The newest one is live. */
  readonly revisions: readonly SettingsRevision[];
  /** The diff to show, or false if there is none (JSON cannot carry `undefined`). */
  readonly diff: SettingsDiff | false;
}
