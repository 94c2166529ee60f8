import type { DashboardOptions } from '../../src/apps/dashboard/dashboard.ts';
import type { ViewerAccess } from '../../src/apps/dashboard/viewers.ts';
import { type Client, connect } from '../../src/client/client.ts';
import { note } from '../output/output.ts';
import { accessOf } from './access-flags.ts';
import { connectTo } from './connect-to.ts';
import type { DataFlags } from './data-command.ts';

/**
 * Builds the options of a dashboard, whether it runs on its own port or inside a gateway.
 *
 * @throws StoreError CONFIG_INVALID if the flags are invalid
 */
export async function dashboardOptions(flags: DataFlags): Promise<DashboardOptions> {
  const { GATEWAY_GUIDE } = await import('../commands/apps/gateway/gateway-guide.ts');
  return {
    connect: await connectViewers(flags),
    guide: GATEWAY_GUIDE,
    onBug: (error) => note(`a request failed: ${error instanceof Error ? error.stack : String(error)}`),
  };
}

/**
 * Returns a function that connects a dashboard viewer with the viewer's own credentials. Viewers must not inherit the
 * permissions of this process's token or certificate.
 *
 * @throws StoreError CONFIG_INVALID if the flags are invalid, immediately rather than when the first viewer connects
 */
async function connectViewers(flags: DataFlags): Promise<(access: ViewerAccess) => Client> {
  const { tls, target } = accessOf(flags);
  const options = {
    name: 'kvorum-dashboard',
    operator: true,
    target,
    timeoutMs: flags.timeout,
    ...(typeof tls === 'object' && { tls: { ca: tls.ca } }),
    // Print nothing on connection events: the dashboard page itself reports unavailable nodes.
    onConnection: () => undefined,
  };
  const trial = await connectTo(flags.target, { ...options, anonymous: true });
  await trial.close();
  return (access) => connect(flags.endpoints, { ...options, ...access });
}
