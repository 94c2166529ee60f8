import type { Command } from 'commander';
import { API_LIMITS } from '../../../src/apps/api/api-limits.ts';
import type { ApiServerOptions } from '../../../src/apps/api/serve-api.ts';
import { SERVER_LIMITS } from '../../../src/apps/shared/server-limits.ts';
import { TTL_MAX_MS } from '../../../src/core/machine/store/keys/kv-limits.ts';
import { HOUR_MS } from '../../../src/lib/base/time-units.ts';
import { dataCommand, type DataFlags, withClient } from '../../connection/data-command.ts';
import {
  addHttpServerFlags,
  type HttpServerFlags,
  httpServerOptions,
  untilReady,
} from '../../connection/http-server-flags.ts';
import { type TrustedNetworkFlags, trustedNetworkOption } from '../../connection/trusted-network-option.ts';
import { bindEnvironmentVariables } from '../../input/bind-environment-variables.ts';
import { collect, timeOption, timeoutOption, timeParser } from '../../input/parsers.ts';
import { CONNECTION_GROUP } from '../../output/help-page.ts';
import { print, printJson } from '../../output/output.ts';

export const API_PORT = 7460;
export const API_SERVICE = 'kvorum-api';

interface ApiFlags extends DataFlags, HttpServerFlags, TrustedNetworkFlags {
  readonly definitions?: string | undefined;
  readonly allowHost?: readonly string[];
  readonly service?: string;
  readonly idempotencyTtl?: number;
}

/** Adds `kvorum api`, which serves the HTTP API until it receives a stop signal. */
export function addApiCommand(parent: Command): void {
  const usual = `${SERVER_LIMITS.storeMs / 1_000}s`;
  const timeout = timeoutOption('how long a request waits for the cluster', usual)
    .env('KVORUM_TIMEOUT')
    .helpGroup(CONNECTION_GROUP);
  const examples = [
    'npx kvorum api',
    'npx kvorum api --definitions app.mjs --host 0.0.0.0 --allow-host api.internal',
  ];
  const command = dataCommand(
    parent,
    'api',
    'Serve keys, documents, jobs and workflows over HTTP',
    examples,
    { timeout },
  )
    .option('--definitions <file>', 'module that exports the collections, jobs and workflows to serve')
    .option('--allow-host <name>', 'host name at which clients reach this server, besides localhost', collect)
    .addOption(trustedNetworkOption())
    .option('--service <name>', 'name under which the server registers', API_SERVICE)
    .addOption(
      timeOption('--idempotency-ttl <time>', 'how long the store keeps the response to an Idempotency-Key', {
        parse: timeParser({ min: 1_000, max: TTL_MAX_MS }),
        usual: `${API_LIMITS.idempotencyMs / HOUR_MS}h`,
      }),
    );
  bindEnvironmentVariables(addHttpServerFlags(command, API_PORT).action(serve), 'KVORUM_API_');
}

/** Loads the definitions, and returns the server's options apart from its own client. */
export async function apiOptions(flags: ApiFlags): Promise<Omit<ApiServerOptions, 'client'>> {
  const { Definitions } = await import('../../../src/apps/api/definitions.ts');
  const { connectCallers } = await import('../../connection/connect-callers.ts');
  return {
    ...httpServerOptions(flags),
    service: flags.service ?? API_SERVICE,
    definitions: await Definitions.load(flags.definitions),
    connect: await connectCallers(flags, { name: `${API_SERVICE} caller` }),
    names: flags.allowHost,
    trustedNetwork: flags.trustedNetwork,
    limits: { storeMs: flags.timeout, idempotencyMs: flags.idempotencyTtl ?? API_LIMITS.idempotencyMs },
  };
}

async function serve(flags: ApiFlags): Promise<void> {
  const { serveApi } = await import('../../../src/apps/api/serve-api.ts');
  const options = await apiOptions(flags);
  await withClient({ ...flags, server: { name: API_SERVICE } }, async ({ client }) => {
    await untilReady(client);
    const { url, closed } = await serveApi({ ...options, client });
    if (flags.json === true) printJson({ url });
    else print(`api: on ${url}; ${url}/docs lists its routes`);
    await closed;
  });
}
