import type { JSX } from 'preact';
import { useContext } from 'preact/hooks';
import { SERVICE_DOWN } from '../../../../client/alerts/dismissal-names.ts';
import { bytesText, latencyText, rateText } from '../../../../lib/metrics/format-metric.ts';
import type { NodeTraffic } from '../../../../service/metrics/traffic-report.ts';
import type { Health, NodeRow, UnservedRow } from '../../dashboard-update.ts';
import type { AlertRow, ChangeRow, OverviewData } from '../../sources/overview-data.ts';
import { ActionButton } from '../action-button.tsx';
import { type Column, DataTable, IsKnown } from '../data-table.tsx';
import { HealthMark } from '../health-mark.tsx';
import { HourLine, Sparkline } from '../hour-line.tsx';
import type { PageState } from '../live-state.ts';
import { ServiceTable } from '../service-table.tsx';
import { timeText } from '../time-text.ts';
import { CollectionTable } from './collections.tsx';
import { QueueTable } from './jobs.tsx';
import type { ViewProps } from './view.ts';

/** Hours for which the Silence button silences an alert. `npx kvorum alert silence --for` can set other durations. */
const SILENT_HOURS = 4;

const CHANGES: readonly Column<ChangeRow>[] = [
  { title: 'Time', cellOf: ({ atMs }) => timeText(atMs) },
  { title: 'Change', kind: 'long', cellOf: ({ text }) => text },
  { title: 'Reason', kind: 'optional long', cellOf: ({ reason }) => reason },
];

const UNSERVED: readonly Column<UnservedRow>[] = [
  {
    title: 'Routes',
    cellOf: ({ routes, routeCount }) =>
      `${routes.join(', ')}${routeCount > routes.length ? ` and ${routeCount - routes.length} more` : ''}`,
  },
  { title: 'Service without a healthy instance', kind: 'long', cellOf: ({ service }) => service },
];

/** Shows alerts, nodes, collections, queues and services, unhealthy ones first, and the most recent changes. */
export function Overview({ pageState, filter }: ViewProps): JSX.Element {
  const { nodes, services, unserved, parts } = pageState;
  const {
    alerts = [],
    moreAlerts = 0,
    changes = [],
    figures = [],
    collections,
    queues,
  } = parts as Partial<OverviewData>;
  const { denied = [] } = pageState.summary ?? {};
  return (
    <>
      <Tiles pageState={pageState} alerts={alerts} more={moreAlerts} />
      {alerts.length > 0 && <Alerts pageState={pageState} alerts={alerts} more={moreAlerts} />}
      {unserved.length > 0 && (
        <DataTable
          title="Routes without instances"
          rows={unserved}
          keyOf={({ service }) => service}
          columns={UNSERVED}
          filter={filter}
          wordsOf={({ service, routes }) => [service, ...routes]}
        />
      )}
      {!denied.includes('nodes') && (
        <DataTable
          title="Nodes"
          rows={nodes}
          keyOf={({ address }) => address}
          columns={nodeColumns(figures)}
          filter={filter}
          wordsOf={({ name, address, notes }) => [name, address, ...notes]}
          notesOf={({ notes }) => notes}
        />
      )}
      <div class="columns">
        {collections?.rows[0] && <CollectionTable {...collections} filter={filter} />}
        {queues?.rows[0] && <QueueTable {...queues} filter={filter} />}
      </div>
      {services.length > 0 && <ServiceTable services={services} filter={filter} />}
      {changes.length > 0 && (
        <DataTable
          title="Recent changes"
          rows={changes}
          keyOf={({ id }) => id}
          columns={CHANGES}
          filter={filter}
          scope="the latest changes"
          wordsOf={({ text, reason }) => [text, reason]}
        />
      )}
    </>
  );
}

/** @param metrics - traffic of the last hour for each node that reports it */
function nodeColumns(metrics: readonly NodeTraffic[]): readonly Column<NodeRow>[] {
  const trafficOf = ({ name }: NodeRow): NodeTraffic | undefined => metrics.find((row) => row.name === name);
  return [
    {
      title: 'Node',
      cellOf: ({ name, address }) => (
        <>
          {name} <span class="dim">{address}</span>
        </>
      ),
    },
    { title: 'Role', cellOf: ({ state }) => state },
    {
      title: 'Entries behind',
      help: 'Committed log entries that the node has not applied yet',
      kind: 'number',
      cellOf: ({ behind }) => behind?.toLocaleString('en') ?? '–',
    },
    {
      title: 'Requests/s',
      kind: 'number optional',
      cellOf: (node) => rateText(trafficOf(node)?.perSecond),
    },
    { title: 'p99 latency', kind: 'number optional', cellOf: (node) => latencyText(trafficOf(node)?.p99Ms) },
    {
      title: 'Request trend',
      kind: 'optional',
      cellOf: (node) => {
        const traffic = trafficOf(node);
        return (
          traffic && <HourLine format={(rate) => `${rateText(rate)}/s`} line={traffic.lines.perSecond} />
        );
      },
    },
    { title: 'Data size', kind: 'number optional', cellOf: dataSizeOf },
    { title: 'Version', kind: 'optional', cellOf: ({ release }) => release || '–' },
    { title: 'Uptime', kind: 'optional', cellOf: ({ uptime }) => uptime || '–' },
  ];
}

function dataSizeOf({ stateBytes, limits }: NodeRow): JSX.Element {
  return (
    <>
      {bytesText(stateBytes)}
      {Object.entries(limits ?? {}).map(([name, [bytes, bytesMax]]) => (
        <div key={name} class="dim">
          {name}: {bytesText(bytes)} of {bytesText(bytesMax)}
        </div>
      ))}
    </>
  );
}

interface AlertsProps {
  readonly pageState: PageState;
  readonly alerts: readonly AlertRow[];
  /** Number of open alerts that are not listed. */
  readonly more: number;
}

/** The cluster's key metrics, as far as the viewer may see them. */
function Tiles({
  pageState: { nodes, services, rates, summary, parts },
  alerts,
  more,
}: AlertsProps): JSX.Element {
  const { denied = [], isUnreachable = false } = summary ?? {};
  const knowsAlerts = useContext(IsKnown);
  return (
    <ul class="tiles">
      {!denied.includes('nodes') && <HealthTile title="Healthy nodes" rows={nodes} />}
      {services.length > 0 && (
        <HealthTile title="Healthy services" rows={services} isUnknown={isUnreachable} />
      )}
      {parts['knowsAlerts'] !== false && (
        <li>
          Open alerts
          <strong class={alerts.length === 0 ? '' : alerts[0]?.severity === 'critical' ? 'sick' : 'warning'}>
            {knowsAlerts ? alerts.length + more : 'unknown'}
          </strong>
        </li>
      )}
      {!denied.includes('nodes') && (
        <li>
          Writes per second{' '}
          <strong>{isUnreachable ? 'unknown' : (rates.at(-1)?.toLocaleString('en') ?? '–')}</strong>
          <Sparkline line={rates} />
        </li>
      )}
    </ul>
  );
}

function HealthTile({
  title,
  rows,
  isUnknown = false,
}: {
  readonly title: string;
  readonly isUnknown?: boolean;
  readonly rows: readonly { readonly health: Health }[];
}): JSX.Element {
  const healthy = rows.filter(({ health }) => health === 'fine').length;
  const worst = (['sick', 'warning'] as const).find((wanted) => rows.some(({ health }) => health === wanted));
  return (
    <li>
      {title}
      {isUnknown ? (
        <strong>unknown</strong>
      ) : (
        <strong class={worst}>
          {healthy} <small>of {rows.length}</small>
        </strong>
      )}
    </li>
  );
}

function Alerts({ pageState: { services }, alerts, more }: AlertsProps): JSX.Element {
  const isGone = ({ name, subject }: AlertRow): boolean =>
    name === SERVICE_DOWN && subject !== '' && !services.some((service) => service.name === subject);
  return (
    <section class="card" aria-label="Alerts">
      <ul class="alerts">
        {alerts.map((alert) => (
          <Alert key={alert.id} alert={alert} isGone={isGone(alert)} />
        ))}
      </ul>
      {more > 0 && <p class="dim">and {more} more</p>}
    </section>
  );
}

/** @param isGone - whether the alert is about a service that has no instance left */
function Alert({ alert, isGone }: { readonly alert: AlertRow; readonly isGone: boolean }): JSX.Element {
  const { severity, text, name, subject, sinceMs, silentUntilMs } = alert;
  return (
    <li>
      <HealthMark health={severity === 'critical' ? 'sick' : 'warning'} />
      <div>
        {text}
        <div class="dim">
          {name} {subject} since {timeText(sinceMs)}
          {silentUntilMs !== undefined && `, silenced until ${timeText(silentUntilMs)}`}
        </div>
      </div>
      {isGone && (
        <ActionButton
          label="Dismiss"
          question={`Is ${subject} gone for good? Its alert returns if it registers and fails again.`}
          buildAction={(reason) => ({ kind: 'dismiss', service: subject, reason })}
          asksReason
        />
      )}
      {silentUntilMs === undefined && (
        <ActionButton
          label="Silence"
          question={`Silence “${name}” for ${SILENT_HOURS} hours?`}
          buildAction={(reason) => ({ kind: 'silence', name, subject, hours: SILENT_HOURS, reason })}
          asksReason
        />
      )}
    </li>
  );
}
