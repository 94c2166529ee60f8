import { onTestFinished } from 'vitest';
import { serveGateway, type GatewayOptions } from '../../../../src/apps/gateway/serve-gateway.ts';
import { LiveSettings } from '../../../../src/apps/gateway/settings/live-settings.ts';
import { checkSettings } from '../../../../src/routing/checking/check-settings.ts';
import type { GatewaySettings } from '../../../../src/routing/gateway-settings.ts';
import { ALLOW_ALL } from '../allow-all.ts';

/** Starts a gateway from a configuration as users write it. Returns its URL. */
export async function startBySettings(
  written: GatewaySettings,
  options: Partial<GatewayOptions> = {},
): Promise<string> {
  const settings = new LiveSettings(checkSettings(written, 'test'), { isFile: true }, () => undefined);
  const limits = { noticeMs: 1, lateRequestMs: 1, drainMs: 1_000, ...options.limits };
  const gateway = await serveGateway({ guard: ALLOW_ALL, signals: false, ...options, limits, settings });
  onTestFinished(() => gateway.close());
  return gateway.url;
}
