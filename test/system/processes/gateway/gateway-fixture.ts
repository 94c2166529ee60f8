import type { ChildProcess } from 'node:child_process';
import { afterAll, beforeAll } from 'vitest';
import { spawnService } from '../../../service/spawn-service.ts';
import { GatewayDeployment } from './gateway-deployment.ts';

export const TIMEOUT_MS = 90_000;

/** Shares one cluster and its gateways among all tests of a file. Each test has its own services and configuration. */
export function useGatewayDeployment(gateways = 1): { readonly deployment: GatewayDeployment } {
  let deployment: GatewayDeployment | undefined;
  beforeAll(async () => {
    deployment = await GatewayDeployment.start(gateways);
  });
  afterAll(() => deployment?.[Symbol.asyncDispose]());
  return {
    get deployment() {
      if (deployment === undefined) throw new Error('it has started before the first test');
      return deployment;
    },
  };
}

/**
 * Starts service instances with the kit, each as a process that responds with its id, and waits until all are
 * registered. They are killed at the end of the test.
 */
export async function startInstances(
  deployment: GatewayDeployment,
  service: string,
  ids: readonly string[],
): Promise<ReadonlyMap<string, ChildProcess>> {
  const before = (await deployment.client.registry.lookup(service)).length;
  const { endpoints } = deployment.cluster;
  const started = new Map(ids.map((id) => [id, spawnService(endpoints, { service, id })]));
  await deployment.untilRegistered(service, before + ids.length);
  return started;
}
