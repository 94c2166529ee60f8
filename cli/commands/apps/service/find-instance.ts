import type { ServiceInstance } from '../../../../src/core/machine/features/registry/registry-types.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { notFound, badUsage } from '../../../output/failure.ts';
import { addressOf } from './address.ts';
import { type AgentFlags, readAgentHost } from './instance-agent.ts';

/**
 * Finds an instance by its id in the registry, or else at its agent.
 *
 * @param agent - for a change: only this agent's ids count, since other hosts use the same ones
 * @throws CommandFailure BAD_USAGE if several agents use the id
 */
export async function findInstance(
  { client, call }: CliContext,
  service: string,
  id: string,
  agent?: AgentFlags,
): Promise<ServiceInstance | undefined> {
  const all = await client.registry.lookup(service, call);
  const exact = all.find((instance) => instance.id === id);
  const hosted = all.filter(({ hostId }) => hostId === id);
  if (exact !== undefined || hosted.length === 0) return exact;
  const ids = hosted.map((each) => each.id).join(', ');
  if (agent !== undefined) {
    const host = await readAgentHost(agent).catch(() => undefined);
    const own = hosted.find((each) => each.host === host);
    if (own !== undefined) return own;
    throw notFound(`no agent here has ${service}/${id}; pass --agent, or the full id: ${ids}`);
  }
  if (hosted.length === 1) return hosted[0];
  throw badUsage(`several hosts have ${service}/${id}; name one of ${ids}`);
}

/** Whether this is the only instance of the service that accepts requests. */
export async function isLastPassing(
  { client, call }: CliContext,
  instance: ServiceInstance,
): Promise<boolean> {
  const { service, id, status } = instance;
  if (status !== 'passing') return false;
  const passing = await client.registry.lookup(service, { ...call, passingOnly: true });
  return passing.every((other) => other.id === id);
}

/** Describes in one line which instance is removed, and the effect on its service. */
export async function lossOf(cli: CliContext, instance: ServiceInstance): Promise<string> {
  const { service, id, status } = instance;
  const end = (await isLastPassing(cli, instance))
    ? `; no instance of ${service} will then accept requests`
    : '';
  return `${service}/${id} at ${addressOf(instance)} (${status})${end}`;
}

export function instanceNotFound(service: string, id: string): Error {
  return notFound(`service ${service} has no instance with id ${id}`);
}
