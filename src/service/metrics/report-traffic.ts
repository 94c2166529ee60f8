import type { GaugeName } from '../../lib/metrics/recent-metrics.ts';
import { HourSlots } from './hour-slots.ts';
import type { MetricsSource, UnresponsiveSource, ReportedMetrics } from './reported-metrics.ts';
import { moreCompleteRows, type SubjectRows, RowsBySubject } from './rows-by-subject.ts';
import { rateNow, type ReportedRow, sumInHour } from './subject-metrics.ts';
import type {
  NodeTraffic,
  RouteTraffic,
  ServiceTraffic,
  TrafficHealth,
  TrafficReport,
  TrafficRow,
  TrafficTable,
} from './traffic-report.ts';
import { summarizeTraffic, trafficSeries } from './traffic-row.ts';

/** Maximum number of unresponsive processes listed in a report. */
const SILENT_MAX = 100;

/** Responses of all queried processes. */
export interface CollectedMetrics {
  readonly reported: readonly ReportedMetrics[];
  readonly silent: readonly UnresponsiveSource[];
  /** Host and port of each instance, keyed by `service/id`. */
  readonly addresses: ReadonlyMap<string, string>;
}

const ROWS_MAX = 100;

const RANKS: Readonly<Record<TrafficHealth, number>> = { sick: 0, warning: 1, fine: 2 };

/** A table row whose time series are not computed yet, together with the reported metric rows to compute them from. */
interface TrafficRowDraft<Row extends TrafficRow> {
  readonly summary: Omit<Row, 'lines'>;
  readonly rows: readonly ReportedRow[];
}

/**
 * Aggregates the metrics of all processes into a report.
 *
 * @param only - the service to report, with its routes and instances; empty for all
 */
export function reportTraffic({ reported, silent, addresses }: CollectedMetrics, only = ''): TrafficReport {
  const subjects = new RowsBySubject(reported);
  const services = serviceDrafts(subjects);
  const performances = services.flatMap(({ summary }) => summary.performance ?? []);
  const sum = performances.reduce((all, each) => all + each, 0);
  const ofKind = (kind: MetricsSource['kind']): readonly ReportedMetrics[] =>
    reported.filter((source) => source.kind === kind);
  const meant = subjects.all('route').filter(({ labels }) => matchesService(labels.service, only));
  return {
    performance: performances.length === 0 ? null : sum / performances.length,
    nodes: tableOf(ofKind('node').map(nodeDraft)),
    services: tableOf(services.filter(({ summary }) => matchesService(summary.name, only))),
    gateways: tableOf(ofKind('gateway').map(gatewayDraft)),
    routes: tableOf(meant.map(routeDraft)),
    instances: tableOf(
      instanceDrafts(subjects, addresses).filter(({ summary }) => matchesService(summary.service, only)),
    ),
    silent: { rows: silent.slice(0, SILENT_MAX), total: silent.length },
    leftOut: reported.reduce((all, { metrics }) => all + metrics.leftOut, 0),
  };
}

/**
 * Whether a service label includes the service `only`; an empty `only` matches all. The label is a
 * comma-separated list if an instance cannot report its services separately.
 */
function matchesService(service = '', only: string): boolean {
  return only === '' || service.split(',').includes(only);
}

function serviceDrafts(subjects: RowsBySubject): readonly TrafficRowDraft<ServiceTraffic>[] {
  const looks = Map.groupBy(subjects.all('instance'), ({ labels }) => labels.service ?? '');
  const availabilities = new Map(
    Array.from(
      looks,
      ([service, instances]) => [service, availabilityOf(instances.map((each) => allRows(each)))] as const,
    ),
  );
  const byService = new Map(subjects.all('service').map((each) => [each.labels.service ?? '', each]));
  const names = new Set([...byService.keys(), ...looks.keys()]);
  return [...names]
    .filter((name) => !isGroup(name, names))
    .map((name) => {
      const one = byService.get(name);
      const rows = one === undefined ? [] : moreCompleteRows(one);
      const summary = {
        ...summarizeTraffic({ name, rows, availability: availabilities.get(name) }),
        requestAvailability: availabilityThrough(name, availabilities, subjects.calls) ?? null,
        retries: sumInHour(rows, 'retries'),
        ejections: sumInHour(rows, 'ejections'),
      };
      return { summary, rows };
    });
}

/** Whether `name` is a comma-separated list of services, at least one of which also appears individually in `names`. */
function isGroup(name: string, names: ReadonlySet<string>): boolean {
  return name.includes(',') && name.split(',').some((each) => names.has(each));
}

function routeDraft(subjects: SubjectRows): TrafficRowDraft<RouteTraffic> {
  const { route: name = '', service = '' } = subjects.labels;
  const rows = moreCompleteRows(subjects);
  return {
    summary: { ...summarizeTraffic({ name, service, rows }), limited: sumInHour(rows, 'limited') },
    rows,
  };
}

/** Returns the table rows for instances, without time series. Omits instances that have left the registry. */
function instanceDrafts(
  subjects: RowsBySubject,
  addresses: CollectedMetrics['addresses'],
): readonly TrafficRowDraft<TrafficRow>[] {
  const instances = subjects.all('instance').filter(({ labels }) => labels.instance !== '');
  const single = new Set(
    instances.flatMap(({ labels: { service = '', instance } }) => (service.includes(',') ? [] : instance)),
  );
  return instances
    .filter(({ labels: { service = '', instance } }) => !service.includes(',') || !single.has(instance))
    .map((each) => instanceDraft(each, addresses))
    .filter(({ summary: { availability, perSecond } }) => availability !== null || (perSecond ?? 0) > 0);
}

function instanceDraft(
  subjects: SubjectRows,
  addresses: CollectedMetrics['addresses'],
): TrafficRowDraft<TrafficRow> {
  const { instance = '', service = '' } = subjects.labels;
  const name = addresses.get(`${service.split(',')[0]}/${instance}`) ?? instance;
  const rows = moreCompleteRows(subjects);
  const availability = availabilityOf([allRows(subjects)]);
  return { summary: summarizeTraffic({ name, service, rows, availability }), rows };
}

function gatewayDraft(source: ReportedMetrics): TrafficRowDraft<TrafficRow> {
  const rows = processRows(source);
  return { summary: summarizeTraffic({ name: source.address, rows }), rows };
}

function nodeDraft(source: ReportedMetrics): TrafficRowDraft<NodeTraffic> {
  const rows = processRows(source);
  const latest = (name: GaugeName): number | null =>
    rows.map(({ row, slots }) => slots.valueNow(row.lines[name]))[0] ?? null;
  const summary = {
    ...summarizeTraffic({ name: source.name, rows }),
    lagEntries: latest('lagEntries'),
    diskFreeBytes: latest('diskFreeBytes'),
    memoryBytes: latest('memoryBytes'),
  };
  return { summary, rows };
}

function processRows({ metrics }: ReportedMetrics): readonly ReportedRow[] {
  const slots = new HourSlots(metrics);
  return metrics.rows.filter(({ kind }) => kind === 'process').map((row) => ({ row, slots }));
}

function allRows({ byGateways, byInstances }: SubjectRows): readonly ReportedRow[] {
  return [...byGateways, ...byInstances];
}

/** Sorts unhealthy rows first, then by load. Time series are computed only for the top rows. */
function tableOf<Row extends TrafficRow>(drafts: readonly TrafficRowDraft<Row>[]): TrafficTable<Row> {
  const sorted = drafts.toSorted(({ summary: one }, { summary: other }) => rank(one, other));
  const rows = sorted
    .slice(0, ROWS_MAX)
    .map(({ summary, rows: reported }) => ({ ...summary, lines: trafficSeries(reported) }) as unknown as Row);
  return { rows, total: drafts.length };
}

function rank(one: Omit<TrafficRow, 'lines'>, other: Omit<TrafficRow, 'lines'>): number {
  return (
    RANKS[one.health] - RANKS[other.health] ||
    (other.perSecond ?? 0) - (one.perSecond ?? 0) ||
    other.requests - one.requests ||
    (one.name < other.name ? -1 : 1)
  );
}

/**
 * Computes a service's availability from that of its instances, assuming independent failures: 1 − Π(1 − Aᵢ). Aᵢ is the
 * fraction of samples in which instance i was able to respond. Returns undefined if no process samples any instance.
 *
 * @param instances - the metric rows for each instance of the service
 */
function availabilityOf(instances: readonly (readonly ReportedRow[])[]): number | undefined {
  // An instance that has left the registry can no longer respond, whatever its past availability.
  const present = instances.filter((rows) => (rateNow(rows, 'looks') ?? 0) > 0);
  if (present.length === 0) return undefined;
  return 1 - present.reduce((none, rows) => none * (1 - sumInHour(rows, 'up') / sumInHour(rows, 'looks')), 1);
}

/**
 * Computes the end-to-end availability of a request: the product of the availabilities of `service` and of all
 * services that it calls, directly or indirectly. Returns undefined if any factor is unknown.
 *
 * @param calls - the services that each service calls
 */
function availabilityThrough(
  service: string,
  availabilities: ReadonlyMap<string, number | undefined>,
  calls: ReadonlyMap<string, ReadonlySet<string>>,
): number | undefined {
  const passed = new Set([service]);
  // The loop also visits the services that are added to the set meanwhile.
  for (const each of passed) for (const called of calls.get(each) ?? []) passed.add(called);
  let all = 1;
  for (const each of passed) {
    const one = availabilities.get(each);
    if (one === undefined) return undefined;
    all *= one;
  }
  return all;
}
