import { context } from '../../../context.ts';
import { badUsage } from '../../../output/failure.ts';

export const AGENT_URL = 'http://127.0.0.1:8500';

/**
 * Sends a PUT request to a host's Consul-compatible agent.
 *
 * @throws CommandFailure BAD_USAGE with the reason
 */
export async function requestAgent(agent: string, path: string, body?: object): Promise<void> {
  const token = context().env['KVORUM_TOKEN'];
  if (!URL.canParse(agent))
    throw badUsage(`${JSON.stringify(agent)} is not the address of an agent, such as ${AGENT_URL}`);
  const response = await fetch(new URL(path, agent), {
    method: 'PUT',
    headers: { ...(token !== undefined && { 'x-consul-token': token }) },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  }).catch(() => {
    throw badUsage(
      `no agent responds at ${agent}: start one with \`npx kvorum consul\`, or give the agent address of a local ` +
        'cluster, which `npx kvorum cluster status` shows',
    );
  });
  if (!response.ok) throw badUsage(`the agent rejected the request: ${await response.text()}`);
}
