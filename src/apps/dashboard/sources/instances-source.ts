import type { RegistryClient } from '../../../client/registry-client.ts';
import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';
import { INTERNAL_FIELDS } from '../../../lib/base/join-metadata.ts';
import { formatHostPort } from '../../../lib/text/format-host-port.ts';
import { fetchJson } from '../../../service/fetch-json.ts';
import { GATEWAY_NAME } from '../../../service/gateway-name.ts';
import { REPORT_PATH } from '../../../service/gateway-views.ts';
import { connectionsTo } from '../../../service/instance-connections.ts';
import { REQUESTS_REPORT, selfReportUrl } from '../../../service/self-reports.ts';
import type { Health } from '../dashboard-update.ts';
import { instanceProblem } from '../view/instance-problem.ts';
import { truncateNote } from '../view/truncate-note.ts';
import type { InstanceRow, InstancesData } from './instances-data.ts';
import { readShardRows } from './read-shard-rows.ts';
import { polled, type ViewSource } from './view-source.ts';

const POLL_INTERVAL_MS = 500;
const GATEWAY_POLL_INTERVAL_MS = 2_000;
const SHARDS_POLL_INTERVAL_MS = 2_000;
const INSTANCES_MAX = 500;
/** Maximum number of tags or metadata entries per instance. Some applications register many. */
const METADATA_MAX = 8;

/** Metadata keys left out of the Metadata column: they are shown elsewhere on the page, or are for internal use. */
const SHOWN_ELSEWHERE: ReadonlySet<string> = new Set(['problem', 'lacks', 'weight', ...INTERNAL_FIELDS]);

const RANKS: Readonly<Record<Health, number>> = { sick: 0, warning: 1, fine: 2 };

/** Polls the instances of the service in the `service` parameter, and their state at the gateways. Without a service, polls the shards. */
export const followInstances: ViewSource = (context) => {
  const { client, query, signal } = context;
  const service = query.get('service') ?? '';
  let states: ReadonlyMap<string, GatewayState> = new Map();
  let askAgainMs = 0;
  return polled(
    service === '' ? SHARDS_POLL_INTERVAL_MS : POLL_INTERVAL_MS,
    async (): Promise<InstancesData> => {
      if (service === '')
        return { service, instances: [], total: 0, shards: await readShardRows(client, signal) };
      if (performance.now() >= askAgainMs) {
        // Do not await this request, so that a slow gateway cannot delay updates from the registry.
        askAgainMs = performance.now() + GATEWAY_POLL_INTERVAL_MS;
        void fetchGatewayStates(client.registry, service, signal)
          .then((found) => (states = found))
          .catch(() => undefined);
      }
      const instances = await client.registry.lookup(service, { signal, consistency: 'stale' });
      const rows = instances
        .map((instance) => rowOf(instance, states.get(instance.id)))
        .toSorted((one, other) => RANKS[one.health] - RANKS[other.health]);
      return { service, instances: rows.slice(0, INSTANCES_MAX), total: rows.length, shards: [] };
    },
  )(context);
};

const RESPONSE_TIMEOUT_MS = 1_500;
const GATEWAYS_MAX = 16;

/** One instance as the gateways see it. */
interface GatewayState {
  /** Requests in flight to the instance, summed over all gateways. */
  readonly inFlight: number;
  /** Mean response time of the instance in ms. */
  readonly responseMs: number;
  /** Whether every gateway sends requests to the instance. */
  readonly isUsed: boolean;
  /** Why a gateway sends the instance no requests or fewer than its share; empty if every gateway uses it normally. */
  readonly note: string;
}

function rowOf(instance: ServiceInstance, state: GatewayState | undefined): InstanceRow {
  const { id, hostId, address, port, status, tags, meta, weights } = instance;
  const reason = instanceProblem(instance);
  const note = reason === undefined ? state?.note : `it ${reason}`;
  const isFine = reason === undefined && state?.isUsed !== false;
  return {
    id,
    name: hostId ?? id,
    health: status === 'critical' ? 'sick' : isFine ? 'fine' : 'warning',
    status,
    address: port === 0 ? address : formatHostPort(address, port),
    note: truncateNote(note ?? ''),
    weight: weights?.passing ?? Number(meta['weight'] ?? 1),
    ...(state && { inFlight: state.inFlight, responseMs: Math.round(state.responseMs) }),
    tags: tags.slice(0, METADATA_MAX).map(truncateNote),
    facts: Object.entries(meta)
      .filter(([name]) => !SHOWN_ELSEWHERE.has(name))
      .slice(0, METADATA_MAX)
      .map(([name, value]) => truncateNote(`${name}: ${value}`)),
  };
}

/** Queries the gateways about the instances of a service. Gateways that do not respond are skipped. */
async function fetchGatewayStates(
  registry: RegistryClient,
  service: string,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, GatewayState>> {
  const gateways = await registry.lookup(GATEWAY_NAME, { consistency: 'stale', passingOnly: true, signal });
  const responses = await Promise.all(gateways.slice(0, GATEWAYS_MAX).map(fetchStatesFrom));
  const stateByInstance = new Map<string, GatewayState>();
  for (const state of responses.flat()) {
    if (state['service'] !== service) continue;
    const { instance, inFlight, responseMs, isUsed, note = '' } = state;
    const before = stateByInstance.get(String(instance));
    stateByInstance.set(String(instance), {
      inFlight: (before?.inFlight ?? 0) + Number(inFlight),
      responseMs: Math.max(before?.responseMs ?? 0, Number(responseMs)),
      isUsed: before?.isUsed !== false && isUsed === true,
      note: before?.note || String(note),
    });
  }
  return stateByInstance;
}

async function fetchStatesFrom(
  gateway: ServiceInstance,
): Promise<readonly Readonly<Record<string, unknown>>[]> {
  const url = selfReportUrl(gateway, REQUESTS_REPORT, REPORT_PATH);
  if (url === undefined) return [];
  const fetchOptions = { timeoutMs: RESPONSE_TIMEOUT_MS, dispatcher: connectionsTo(gateway) };
  const { states } = await fetchJson(url, fetchOptions).catch(() => ({ states: [] }));
  return Array.isArray(states) ? states : [];
}
