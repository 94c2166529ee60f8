import type { Condition } from '../../../client/alerts/alerts-client.ts';
import type { ClusterState, EvaluatedNode } from '../../../client/cluster/cluster-state.ts';
import type { ConditionName } from './condition-table.ts';

/** Conditions that a node reports itself, or that are derived from its metrics. */
const REPORTED: ReadonlySet<string> = new Set<ConditionName>([
  'backup-late',
  'certificate',
  'clock',
  'disk-full',
  'index-failed',
  'node-behind',
  'node-busy',
  'node-damaged',
  'machine-failed',
  'node-slow',
  'quota',
  'store-full',
]);

/** Minimum number of clocks needed to detect clock skew. */
export const CLOCKS_MIN = 3;

/** Retains each node's last reported conditions, so that its alerts do not resolve when it stops responding. */
export class LastKnownConditions {
  #conditions: readonly Condition[];

  /** @param open - alerts that an earlier process has raised */
  constructor(open: readonly Partial<Condition>[]) {
    this.#conditions = open.flatMap(({ name = '', subject = '', severity, text, waitMs = 0 }) =>
      REPORTED.has(name) && severity !== undefined && text !== undefined
        ? [{ name, subject, severity, text, waitMs }]
        : [],
    );
  }

  /**
   * Adds the earlier conditions for which no node has provided new information.
   *
   * @param current - conditions found by this poll
   * @param nodes - nodes that are being monitored
   */
  addTo(
    current: readonly Condition[],
    { leader }: ClusterState,
    nodes: readonly EvaluatedNode[],
  ): readonly Condition[] {
    const unavailable = new Set(
      nodes.flatMap(({ status, member }) =>
        status === undefined && member !== undefined ? [`n${member.id}`] : [],
      ),
    );
    const clocks = nodes.filter(({ status }) => status?.counts['wallMs'] !== undefined).length;
    const currentKeys = new Set(current.map(({ name, subject }) => `${name} ${subject}`));
    const retained = this.#conditions.filter(({ name, subject }) => {
      if (currentKeys.has(`${name} ${subject}`)) return false;
      // The leader reports cluster-wide conditions, so retain them while the leader's status is unavailable.
      if (subject === '') return leader?.status === undefined;
      return unavailable.has(subject) || (name === 'clock' && clocks < CLOCKS_MIN);
    });
    const all = [...current, ...retained];
    this.#conditions = all.filter(({ name }) => REPORTED.has(name));
    return all;
  }
}
