import type { DashboardOptions } from '../../src/apps/dashboard/dashboard.ts';
import { note } from '../output/output.ts';
import { connectCallers } from './connect-callers.ts';
import type { DataFlags } from './data-command.ts';
import type { TrustedNetworkFlags } from './trusted-network-option.ts';

/**
 * Builds the options of a dashboard, whether it runs on its own port or inside a gateway.
 *
 * @throws StoreError CONFIG_INVALID if the flags are invalid
 */
export async function dashboardOptions(flags: DataFlags & TrustedNetworkFlags): Promise<DashboardOptions> {
  const { GATEWAY_GUIDE } = await import('../commands/apps/gateway/gateway-guide.ts');
  return {
    connect: await connectCallers(flags, { name: 'kvorum-dashboard', operator: true }),
    guide: GATEWAY_GUIDE,
    trustedNetwork: flags.trustedNetwork,
    onBug: (error) => note(`a request failed: ${error instanceof Error ? error.stack : String(error)}`),
  };
}
