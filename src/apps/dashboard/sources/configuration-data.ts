import type { SettingsRevision } from '../../../core/machine/features/gateway/gateway-requests.ts';

/** Diff between two revisions. */
export interface SettingsDiff {
  readonly from: number;
  readonly to: number;
  /** Lines of the diff, each starting with `+`, `-` or a space. `…` stands for omitted unchanged lines. */
  readonly lines: readonly string[];
  /** Number of lines cut from the end of `lines` because the diff is too long. */
  readonly more: number;
}

export interface ConfigurationData {
  /** Revisions of the configuration, newest first. The newest one is live. */
  readonly revisions: readonly SettingsRevision[];
  /** The diff to show, or false if there is none (JSON cannot carry `undefined`). */
  readonly diff: SettingsDiff | false;
}
