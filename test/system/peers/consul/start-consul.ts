import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { onTestFinished } from 'vitest';
import { freePorts } from '../../../support/free-ports.ts';
import { probe } from '../../../support/probe.ts';
import { until } from '../../../support/until.ts';

/** Starts a standalone Consul agent. Returns its address. */
export async function startConsul(): Promise<string> {
  const [http = 0, server = 0, serf = 0] = await freePorts(3);
  const settings = {
    disable_update_check: true,
    disable_remote_exec: true,
    node_name: 'node1',
    bind_addr: '127.0.0.1',
    client_addr: '127.0.0.1',
    ports: { http, server, serf_lan: serf, serf_wan: -1, dns: -1, grpc: -1 },
  };
  const agent = spawn('consul', ['agent', '-dev', '-hcl', JSON.stringify(settings)], { stdio: 'ignore' });
  const ended = once(agent, 'exit');
  onTestFinished(async () => {
    // Consul's graceful shutdown sometimes hangs.
    agent.kill('SIGKILL');
    await ended;
  });
  const url = `http://127.0.0.1:${http}`;
  await until('the agent of Consul', async () => {
    const found = await probe(`${url}/v1/catalog/nodes`).catch(() => undefined);
    return found?.ok === true && (await found.text()).includes('node1') ? true : undefined;
  });
  return url;
}
