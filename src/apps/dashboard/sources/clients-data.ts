import type { CostGrouping, CostRow } from '../../../lib/metrics/node-costs.ts';

/** The periods that the view offers, in seconds. The first is the default. */
export const CLIENT_PERIODS: readonly [number, ...number[]] = [10, 60, 300];

export interface ClientsData {
  readonly by: CostGrouping;
  /** The rows of all nodes, the costliest client first. */
  readonly costs: readonly (CostRow & { readonly nodeId: number })[];
  /** The leader's ID; 0 if none is known. */
  readonly leaderId: number;
  /** Number of rows, including the smaller ones that the nodes omit. */
  readonly total: number;
  /** The nodes that did not report, each with the reason. */
  readonly silent: readonly string[];
}
