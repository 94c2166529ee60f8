/** The agent that owns an instance with health checks. It would undo a change that only the registry gets. */

import { Option } from 'commander';
import { DRAIN_REASON } from '../../../../src/apps/consul/catalog/check-shapes.ts';
import type { ServiceInstance } from '../../../../src/core/machine/features/registry/registry-types.ts';
import type { DataFlags } from '../../../connection/data-command.ts';
import { badUsage, CommandFailure } from '../../../output/failure.ts';
import { printWarning } from '../../../output/output.ts';
import { AGENT_URL, readFromAgent, requestAgent } from '../consul/request-agent.ts';

export interface AgentFlags extends DataFlags {
  readonly agent?: string;
}

export type InstanceAddress = Pick<ServiceInstance, 'service' | 'address' | 'port'>;

export function agentOption(): Option {
  return new Option(
    '--agent <url>',
    `agent that runs the instance's checks (default: that of your project's cluster, or ${AGENT_URL})`,
  );
}

export async function agentUrl({ agent, target }: AgentFlags): Promise<string> {
  if (agent !== undefined) return agent;
  const directory = (await import('../../../connection/local-advice.ts')).projectDirectoryOf(target);
  if (directory === undefined) return AGENT_URL;
  const { LocalAgent } = await import('../../../../cluster/local-agent.ts');
  const { ports, process } = new LocalAgent(directory);
  return ports === undefined || process.state === 'stopped' ? AGENT_URL : `http://127.0.0.1:${ports.http}`;
}

/** Returns the name of the agent's host; undefined for a real Consul agent. */
export async function readAgentHost(flags: AgentFlags): Promise<unknown> {
  const self = await readFromAgent(await agentUrl(flags), '/v1/agent/self', flags);
  const { Config = {} } = (self ?? {}) as { readonly Config?: Readonly<Record<string, unknown>> };
  return String(Config['Revision']).startsWith('kvorum-') ? Config['NodeName'] : undefined;
}

/** Returns the instance that has this id at the agent. */
export async function findAtAgent(id: string, flags: AgentFlags): Promise<InstanceAddress | undefined> {
  const found = (await readFromAgent(
    await agentUrl(flags),
    `/v1/agent/service/${encodeURIComponent(id)}`,
    flags,
  )) as { readonly Service: string; readonly Address: string; readonly Port: number } | undefined;
  return found && { service: found.Service, address: found.Address, port: found.Port };
}

/** Changes an instance at its agent. Returns false if it has none, or, with a warning, if that cannot be done. */
export async function changeAtAgent(
  instance: ServiceInstance | undefined,
  change: 'deregister' | 'draining' | 'passing',
  flags: AgentFlags,
): Promise<boolean> {
  if (instance?.host === undefined) {
    if (instance !== undefined && flags.agent !== undefined)
      throw badUsage('--agent has no effect, since no agent is known to own this instance');
    return false;
  }
  const { service, port, host, hostId = instance.id } = instance;
  const agent = await agentUrl(flags);
  const id = encodeURIComponent(hostId);
  try {
    // Another host's agent may have an instance with the same id.
    const isOwner = (await readAgentHost(flags)) === host;
    const found = isOwner ? await findAtAgent(hostId, flags) : undefined;
    if (found?.service !== service || found.port !== port)
      throw badUsage(`the agent at ${agent} does not show this instance`);
    const path =
      change === 'deregister'
        ? `deregister/${id}`
        : `maintenance/${id}?enable=${change === 'draining'}&reason=${encodeURIComponent(DRAIN_REASON)}`;
    await requestAgent(agent, `/v1/agent/service/${path}`, undefined, flags);
    return true;
  } catch (error) {
    if (!(error instanceof CommandFailure)) throw error;
    printWarning(
      `the agent of the host ${host} may undo this change, unless you name it with --agent; ${error.message}`,
    );
    return false;
  }
}
