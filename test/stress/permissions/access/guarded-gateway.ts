import { createHash } from 'node:crypto';
import { onTestFinished } from 'vitest';
import { createGuard } from '../../../../src/apps/gateway/guards/create-guard.ts';
import { type GatewayOptions, serveGateway } from '../../../../src/apps/gateway/serve-gateway.ts';
import type { SettingsSource } from '../../../../src/apps/gateway/settings-source.ts';
import { followSettings } from '../../../../src/apps/gateway/settings/follow-settings.ts';
import type { Client } from '../../../../src/client/client.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

export const keyOf = (name: string): string => name.padEnd(40, '-');
const digestOf = (name: string) => createHash('sha256').update(keyOf(name)).digest('hex');

export function consumersOf(names: readonly string[]): Record<string, { key: string }> {
  return Object.fromEntries(names.map((name) => [name, { key: `sha256:${digestOf(name)}` }]));
}

/** Starts a gateway as the command does, with its caches in `directory`. */
export async function startGuardedGateway(
  client: Client,
  options: Partial<GatewayOptions> & { directory?: string; startMs?: number } = {},
): Promise<{ url: string; port: number; settings: SettingsSource }> {
  const { directory = temporaryDirectory(), startMs = 60_000, ...rest } = options;
  const settings = await followSettings(client, {
    keep: `${directory}/settings`,
    keepInstances: `${directory}/instances`,
    startMs,
  });
  const guard = createGuard({ client, settings, keep: `${directory}/keys` });
  const gateway = await serveGateway({
    client,
    settings,
    guard,
    signals: false,
    limits: { noticeMs: 0 },
    keepRevocations: `${directory}/revocations`,
    ...rest,
  });
  onTestFinished(async () => {
    for (const each of [guard, settings, client, gateway]) await each.close();
  });
  return { url: gateway.url, port: Number(new URL(gateway.url).port), settings };
}
