import { onTestFinished } from 'vitest';
import {
  type Gateway,
  type GatewayOptions,
  serveGateway,
} from '../../../../src/apps/gateway/serve-gateway.ts';
import { LiveSettings } from '../../../../src/apps/gateway/settings/live-settings.ts';
import type { GatewaySettings } from '../../../../src/routing/gateway-settings.ts';
import { ALLOW_ALL } from '../allow-all.ts';

/** Starts a gateway from a configuration as users write it. It is closed at the end of the test. */
export async function startWithSettings(
  document: GatewaySettings,
  options: Partial<GatewayOptions> = {},
): Promise<Gateway & { readonly port: string; readonly settings: LiveSettings }> {
  const settings = new LiveSettings({ shop: false, ...document }, { isFile: true }, () => undefined);
  const limits = { noticeMs: 1, lateRequestMs: 1, drainMs: 1_000 };
  const gateway = await serveGateway({ guard: ALLOW_ALL, signals: false, limits, settings, ...options });
  onTestFinished(() => gateway.close());
  return { ...gateway, port: new URL(gateway.url).port, settings };
}
