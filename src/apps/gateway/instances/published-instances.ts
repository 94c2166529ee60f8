import { SHOP_MARK } from '../../../lib/base/join-metadata.ts';
import type { GatewayInstance, GatewayService } from '../../../routing/gateway-route.ts';

/** Returns those of a service's registered instances that the gateway may publish. */
export function publishedInstances<Instance extends Pick<GatewayInstance, 'meta'>>(
  { isShopOnly = false }: GatewayService,
  instances: readonly Instance[],
): readonly Instance[] {
  return isShopOnly ? instances.filter(({ meta }) => meta[SHOP_MARK] === 'true') : instances;
}
