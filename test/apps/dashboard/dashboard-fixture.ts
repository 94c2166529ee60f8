import { onTestFinished } from 'vitest';
import { GATEWAY_GUIDE } from '../../../cli/commands/apps/gateway/gateway-guide.ts';
import { serveDashboard } from '../../../src/apps/dashboard/serve-dashboard.ts';
import type { RunningServer } from '../../../src/apps/shared/running-server.ts';
import { connect } from '../../../src/client/client.ts';
import type { InProcessCluster } from '../../node/in-process-cluster.ts';
import { TIMEOUT_MS } from '../../support/until.ts';

/** Serves a dashboard of a cluster until the test ends. */
export async function serve({ members }: InProcessCluster, options: object = {}): Promise<RunningServer> {
  const endpoints = members.map(({ address }) => address);
  const dashboard = await serveDashboard({
    connect: (access) =>
      connect(endpoints, { ...access, timeoutMs: TIMEOUT_MS, onConnection: () => undefined }),
    guide: GATEWAY_GUIDE,
    signals: false,
    ...options,
  });
  onTestFinished(() => dashboard.close());
  return dashboard;
}

/** Sends an action as the dashboard page does. */
export async function send(
  url: string,
  action: object,
  headers: Readonly<Record<string, string>> = {},
): Promise<readonly [number, string]> {
  const response = await fetch(new URL('act', url), {
    method: 'POST',
    headers: {
      'content-type': 'application/json',
      'x-kvorum-act': '1',
      origin: new URL(url).origin,
      ...headers,
    },
    body: JSON.stringify(action),
  });
  return [response.status, await response.text()];
}
