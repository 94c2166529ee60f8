import type { Writable } from 'node:stream';
import { onTestFinished } from 'vitest';
import { createGuard } from '../../../../src/apps/gateway/guards/create-guard.ts';
import { serveGateway } from '../../../../src/apps/gateway/serve-gateway.ts';
import { serveShop } from '../../../../src/apps/shop/serve-shop.ts';
import type { Client } from '../../../../src/client/client.ts';
import type { GatewaySettings } from '../../../../src/routing/gateway-settings.ts';
import { compileSettings } from '../../../../src/routing/routes/compile-settings.ts';

/** Starts a shop behind a gateway with this configuration. Returns the gateway's URL. */
export async function startShop(client: Client, settings: GatewaySettings, log?: Writable): Promise<string> {
  const shop = await serveShop({ client, signals: false, noticeMs: 1 });
  onTestFinished(() => shop.close());
  const table = compileSettings(settings, { revision: 1 });
  const trusted = { table, isUnknown: false, isDenied: false };
  const guard = createGuard({ client, settings: trusted });
  const gateway = await serveGateway({
    client,
    guard,
    stickyCookies: guard.stickyCookies,
    settings: { ...trusted, onChange: () => () => undefined, problem: undefined, close: () => undefined },
    signals: false,
    limits: { noticeMs: 1 },
    log,
  });
  onTestFinished(async () => {
    await gateway.close();
    guard.close();
  });
  return gateway.url;
}
