import type { JSX } from 'preact';
import { bytesText, percentText } from '../../../../lib/metrics/format-metric.ts';
import type { UnresponsiveSource } from '../../../../service/metrics/reported-metrics.ts';
import type {
  NodeTraffic,
  RouteTraffic,
  ServiceTraffic,
  TrafficReport,
  TrafficRow,
} from '../../../../service/metrics/traffic-report.ts';
import { type Column, DataTable } from '../data-table.tsx';
import { countText } from '../page-filter.ts';
import { urlWith } from '../page-location.ts';
import { TrafficTable } from '../traffic-table.tsx';
import type { ViewProps } from './view.ts';

const AVAILABILITY: Column<TrafficRow> = {
  title: 'Availability',
  help: 'Share of the last hour in which it could respond',
  cellOf: ({ availability }) => percentText(availability),
};
const PERFORMANCE: Column<TrafficRow> = {
  title: 'OK within 1\u00a0s',
  help: "Share of the last hour's requests that succeeded within a second",
  cellOf: ({ performance }) => percentText(performance),
};

const SERVICE_COLUMNS: readonly Column<ServiceTraffic>[] = [
  PERFORMANCE,
  AVAILABILITY,
  {
    title: 'With dependencies',
    help: 'Availability including all services that it calls',
    cellOf: ({ requestAvailability }) => percentText(requestAvailability),
  },
  { title: 'Retries', cellOf: ({ retries }) => countText(retries) },
  {
    title: 'Ejections',
    help: 'Times that the circuit breaker ejected an instance',
    cellOf: ({ ejections }) => countText(ejections),
  },
];
const ROUTE_COLUMNS: readonly Column<RouteTraffic>[] = [
  PERFORMANCE,
  { title: 'Rate-limited', cellOf: ({ limited }) => countText(limited) },
];
const NODE_COLUMNS: readonly Column<NodeTraffic>[] = [
  { title: 'Entries behind', cellOf: ({ lagEntries }) => countText(lagEntries) },
  { title: 'Disk free', cellOf: ({ diskFreeBytes }) => bytesText(diskFreeBytes) },
  { title: 'Memory', cellOf: ({ memoryBytes }) => bytesText(memoryBytes) },
];

const SILENT_COLUMNS: readonly Column<UnresponsiveSource>[] = [
  {
    title: 'Process',
    cellOf: ({ name, services, address }) => (
      <>
        {services.join(', ') || name} <span class="dim">{address}</span>
      </>
    ),
  },
  { title: 'Reason', kind: 'long', cellOf: ({ reason }) => reason },
];

/** Shows request rates, errors, latency and availability of the last hour, for all services or the one named in the URL. */
export function Traffic({ pageState, location, filter }: ViewProps): JSX.Element {
  const report = pageState.parts as unknown as Partial<TrafficReport>;
  // Show nothing here, because the page's headline already names the missing permissions.
  if (pageState.summary?.denied?.length === 2) return <></>;
  const { performance, services, routes, instances, nodes, gateways, silent } = report;
  if (services === undefined || routes === undefined || instances === undefined)
    return <p>Loading metrics.</p>;
  const service = location.get('service') ?? '';
  const addressOf = ({ name }: TrafficRow): string => urlWith(location, { service: name, q: undefined });
  return (
    <>
      <p>
        {service !== '' && (
          <>
            <a href={urlWith(location, { service: undefined })}>All services</a>.{' '}
          </>
        )}
        {performance === null || performance === undefined
          ? 'No service had requests in the last hour.'
          : `On average, the services completed ${percentText(performance)} of the last hour's requests successfully within a second.`}{' '}
        <span class="dim">
          Rates, errors and latencies cover the last 30 s; the other columns cover the last hour.
        </span>
      </p>
      <TrafficTable
        title="Services"
        subject="Service"
        table={services}
        filter={filter}
        columns={SERVICE_COLUMNS}
        addressOf={addressOf}
      />
      <TrafficTable title="Routes" subject="Route" table={routes} filter={filter} columns={ROUTE_COLUMNS} />
      <TrafficTable
        title="Instances"
        subject="Instance"
        table={instances}
        filter={filter}
        columns={[PERFORMANCE, AVAILABILITY]}
      />
      {service === '' && nodes !== undefined && (
        <TrafficTable title="Nodes" subject="Node" table={nodes} filter={filter} columns={NODE_COLUMNS} />
      )}
      {service === '' && gateways !== undefined && (
        <TrafficTable title="Gateways" subject="Gateway" table={gateways} filter={filter} />
      )}
      {silent !== undefined && silent.total > 0 && (
        <DataTable
          title="Without metrics"
          {...silent}
          keyOf={({ name, address }) => `${name} ${address}`}
          columns={SILENT_COLUMNS}
        />
      )}
    </>
  );
}
