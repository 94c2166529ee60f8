import type { NodeId } from '../lib/base/flavor.ts';
import type { MemberAddress, NodeStatus } from '../wire/client-frames.ts';
import type { ClusterChannel } from './cluster-channel.ts';
import { atAddress } from './connections/endpoint-addresses.ts';
import type { CallOptions } from './options.ts';

/** The status of one node, or the error that occurred while fetching it. */
export type NodeReport =
  | {
      readonly endpoint: string;
      readonly status: NodeStatus;
      /** The endpoint whose node has relayed the request, if this host cannot reach the node itself. */
      readonly relayedBy?: string;
    }
  | {
      readonly endpoint: string;
      readonly error: unknown;
      /** Id of the member at this endpoint, if another node has named it. */
      readonly nodeId?: NodeId;
    };

/** A node's report, and the addresses of other nodes learned from it. */
interface ProbeResult {
  readonly report: NodeReport;
  readonly members: readonly MemberAddress[];
  /** Endpoints for the other IP addresses of the probed host name. Each may reach the same node, another node or none. */
  readonly others: readonly string[];
}

/**
 * Fetches the status of all nodes: the nodes at the known endpoints, and all members that they know of. The
 * endpoints may belong to several clusters, whose nodes can have the same ids.
 */
export async function fetchAllStatuses(
  channel: ClusterChannel,
  options: CallOptions,
): Promise<readonly NodeReport[]> {
  const reports = new Map<string, NodeReport>();
  const respondedNodes = new Set<string>();
  const ids = new Map<string, NodeId>();
  const note = ({ report, members }: ProbeResult): void => {
    for (const { id, address } of members) ids.set(address, id);
    reports.set(report.endpoint, report);
    if ('status' in report) respondedNodes.add(nodeName(report.status.clusterId, report.status.nodeId));
  };
  let wave = channel.endpoints;
  while (wave.length > 0) {
    const found = await Promise.all(wave.map((endpoint) => probeNode(channel, endpoint, options)));
    found.forEach(note);
    const others = found.flatMap((finding) => finding.others).filter((endpoint) => !reports.has(endpoint));
    for (const finding of await Promise.all(
      others.map((endpoint) => probeNode(channel, endpoint, options)),
    )) {
      const { report } = finding;
      if ('status' in report && !respondedNodes.has(nodeName(report.status.clusterId, report.status.nodeId)))
        note(finding);
    }
    const named = found.flatMap(({ report, members }) =>
      'error' in report
        ? []
        : members.filter(({ id }) => !respondedNodes.has(nodeName(report.status.clusterId, id))),
    );
    wave = [...new Set(named.map(({ address }) => address))].filter((address) => !reports.has(address));
  }
  const all = [...reports.values()];
  return all.flatMap((report) => {
    const nodeId = ids.get(report.endpoint);
    // A learned address that this host cannot reach adds nothing, if its node has responded at another endpoint.
    const clusterId = channel.table?.reporterOf(report.endpoint)?.clusterId;
    const isCovered = all.some(
      (other) => isDirect(other) && other.status.clusterId === clusterId && other.status.nodeId === nodeId,
    );
    if (isCovered && !isDirect(report)) return [];
    return 'error' in report && nodeId !== undefined ? { ...report, nodeId } : report;
  });
}

/** Omits further reports of a node that responds at several endpoints, such as its own address and a load balancer. */
export function distinctNodes(reports: readonly NodeReport[]): readonly NodeReport[] {
  const seen = new Set<string>();
  return reports.filter((report) => {
    if ('error' in report) return true;
    const { clusterId, nodeId, pid, counts } = report.status;
    const name = `${nodeName(clusterId, nodeId)} ${counts['clusterNumber']} ${pid}`;
    return !seen.has(name) && seen.add(name);
  });
}

function isDirect(report: NodeReport): report is Extract<NodeReport, { readonly status: NodeStatus }> {
  return 'status' in report && report.relayedBy === undefined;
}

async function probeNode(
  channel: ClusterChannel,
  endpoint: string,
  options: CallOptions,
): Promise<ProbeResult> {
  try {
    const { status, members, otherAddresses, relayedBy } = await channel.probe(endpoint, options);
    const others = otherAddresses.map((address) => atAddress(endpoint, address));
    return { report: { endpoint, status, ...(relayedBy && { relayedBy }) }, members, others };
  } catch (error) {
    return { report: { endpoint, error }, members: [], others: [] };
  }
}

/** Returns a node name that is unique across clusters. */
function nodeName(clusterId: string, id: number): string {
  return `${id} ${clusterId}`;
}
