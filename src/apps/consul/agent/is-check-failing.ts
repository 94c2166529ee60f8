import { AGENT_SERVICE, type Catalog } from '../catalog/catalog.ts';
import { AGENT_CHECK, checksOn } from '../catalog/check-shapes.ts';
import type { Agent } from './agent.ts';

/** Whether a check of a host is critical or missing. The agent's own results count first, since the catalog follows them. */
export function isCheckFailing(agent: Agent, catalog: Catalog, node: string, id: string): boolean {
  const own = agent.checkOn(node, id);
  if (own !== undefined) return own.state.status === 'critical';
  if (node === agent.node) return id !== AGENT_CHECK && agent.isFailing(id);
  const instances = catalog.instancesOn(node);
  const presence = instances.filter(({ service }) => id === AGENT_CHECK && service === AGENT_SERVICE);
  const listed = checksOn(presence.length > 0 ? presence : instances).find(
    (check) => check['CheckID'] === id,
  );
  if (listed !== undefined) return listed['Status'] === 'critical';
  return id === AGENT_CHECK ? instances.length === 0 : agent.isFailing(id);
}
