import type { MetricsRowKind, MetricsRowLabels } from '../../lib/metrics/recent-metrics.ts';
import { HourSlots } from './hour-slots.ts';
import type { ReportedMetrics } from './reported-metrics.ts';
import { sumInHour, type ReportedRow } from './subject-metrics.ts';

/** All metric rows that processes have reported about one subject, such as a service, a route or an instance. */
export interface SubjectRows {
  readonly labels: MetricsRowLabels;
  /** Rows reported by gateways. They count the same requests as `byInstances`, which the instances report themselves. */
  readonly byGateways: ReportedRow[];
  readonly byInstances: ReportedRow[];
}

/** Metric rows from all processes, grouped by the subject that they describe, such as a service or a route. */
export class RowsBySubject {
  readonly #subjects = new Map<MetricsRowKind, Map<string, SubjectRows>>();
  /** For each service, the services that it has called in the last hour. */
  readonly calls: Map<string, Set<string>> = new Map();

  constructor(reported: readonly ReportedMetrics[]) {
    for (const source of reported) {
      if (source.kind === 'node') continue;
      const slots = new HourSlots(source.metrics);
      for (const row of source.metrics.rows) this.#add(source, { row, slots });
    }
  }

  #add({ kind: from, name: instance, services }: ReportedMetrics, reported: ReportedRow): void {
    const { kind, labels, lines } = reported.row;
    if (kind === 'process') {
      const labels = { service: services.join(','), instance };
      if (from === 'instance') this.#rowsOf('instance', labels).byInstances.push(reported);
      return;
    }
    const subject = this.#rowsOf(kind, labels);
    (from === 'gateway' ? subject.byGateways : subject.byInstances).push(reported);
    const { service } = labels;
    if (kind !== 'call' || service === undefined || lines.requests === undefined) return;
    for (const caller of services)
      this.calls.set(caller, (this.calls.get(caller) ?? new Set<string>()).add(service));
  }

  all(kind: MetricsRowKind): readonly SubjectRows[] {
    return [...(this.#subjects.get(kind)?.values() ?? [])];
  }

  #rowsOf(kind: MetricsRowKind, reported: MetricsRowLabels): SubjectRows {
    const labels = withSortedServices(reported);
    const ofKind = this.#subjects.getOrInsertComputed(kind, () => new Map<string, SubjectRows>());
    const key = `${labels.service ?? ''}\n${labels.route ?? ''}\n${labels.instance ?? ''}`;
    return ofKind.getOrInsertComputed(key, () => ({ labels, byGateways: [], byInstances: [] }));
  }
}

/** Sorts the names in a comma-separated service label, because instances may list them in different orders. */
function withSortedServices(labels: MetricsRowLabels): MetricsRowLabels {
  const { service } = labels;
  return service?.includes(',') ? { ...labels, service: service.split(',').toSorted().join(',') } : labels;
}

/**
 * Returns the gateways' rows or the instances' rows, whichever count more requests. Only gateways count requests that
 * reached no instance, and only instances count requests from other services.
 */
export function moreCompleteRows({ byGateways, byInstances }: SubjectRows): readonly ReportedRow[] {
  const isFuller = sumInHour(byInstances, 'requests') > sumInHour(byGateways, 'requests');
  return isFuller ? byInstances : byGateways;
}
