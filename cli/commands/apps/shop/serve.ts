import { Argument, type Command } from 'commander';
import { SHOP_SERVICES, type ShopServiceName } from '../../../../src/apps/shop/shop-services.ts';
import type { Client } from '../../../../src/client/client.ts';
import { errorStack, StoreError } from '../../../../src/lib/base/errors.ts';
import { readRelease } from '../../../../src/lib/process/release.ts';
import { dataCommand, type DataFlags, withClient } from '../../../connection/data-command.ts';
import { context } from '../../../context.ts';
import { bindEnvironmentVariables } from '../../../input/bind-environment-variables.ts';
import { parseListenPort, parsePause, timeOption } from '../../../input/parsers.ts';
import { note, print, printJson } from '../../../output/output.ts';

interface ServeFlags extends DataFlags {
  readonly port: number;
  readonly host: string;
  readonly notice: number;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsClientCa?: string;
}

/** Adds `kvorum shop serve`, which serves the shop over HTTP until it receives a stop signal. */
export function addServeCommand(parent: Command): void {
  const command = dataCommand(parent, 'serve', 'Serve users, products and orders over HTTP', [
    'npx kvorum shop serve --port 7450',
    'KVORUM_SHOP_KEY=$(openssl rand -hex 32) npx kvorum shop serve products orders',
  ])
    .addArgument(new Argument('[services...]', 'services to run (default: all)').choices(SHOP_SERVICES))
    .option('--port <port>', 'port to listen on; 0 picks a free one', parseListenPort, 0)
    .option('--host <host>', 'address to listen on', '127.0.0.1')
    .option('--tls-cert <file>', 'certificate for HTTPS; reloaded when it changes')
    .option('--tls-key <file>', 'its private key')
    .option('--tls-client-ca <file>', 'client CAs for mTLS: clients then need a certificate')
    .addOption(
      timeOption('--notice <time>', 'delay between announcing shutdown and stopping', {
        parse: parsePause,
        usual: '2s',
      }),
    )
    .action(serve);
  bindEnvironmentVariables(command, 'KVORUM_SHOP_');
}

async function serve(names: readonly ShopServiceName[], flags: ServeFlags): Promise<void> {
  const { host, port, notice, json = false, tlsCert: cert, tlsKey: key, tlsClientCa: clientCa } = flags;
  // Imported lazily, so that the other shop commands start faster.
  const { serveShop } = await import('../../../../src/apps/shop/serve-shop.ts');
  note(`shop: release ${readRelease()}`);
  await withClient({ ...flags, server: { name: 'kvorum-shop' } }, async ({ client }) => {
    await untilReady(client);
    const { url, services, closed } = await serveShop({
      client,
      services: SHOP_SERVICES.filter((name) => names.length === 0 || names.includes(name)),
      host,
      port,
      onWait: note,
      tls: { cert, key, clientCa },
      serviceKey: context().env['KVORUM_SHOP_KEY'],
      version: readRelease(),
      noticeMs: notice,
      onLoginFailed: (name, requestId) =>
        note(`login of ${JSON.stringify(name)} failed: request ${requestId}`),
      onBug: (error, requestId) => note(`request ${requestId} failed: ${errorStack(error)}`),
    });
    if (json) printJson({ services, url });
    else print(`shop: ${services.join(', ')} on ${url}`);
    await closed;
  });
}

/** Waits for the cluster, which may be starting at the same time. */
async function untilReady(client: Client): Promise<void> {
  for (;;) {
    try {
      return await client.ready();
    } catch (error) {
      if (!(error instanceof StoreError) || !error.retryable) throw error;
      note(`${error.message}: still trying`);
    }
  }
}
