import { Argument, type Command } from 'commander';
import { SHOP_SERVICES, type ShopServiceName } from '../../../../src/apps/shop/shop-services.ts';
import { readRelease } from '../../../../src/lib/process/release.ts';
import { dataCommand, type DataFlags, withClient } from '../../../connection/data-command.ts';
import {
  addHttpServerFlags,
  type HttpServerFlags,
  httpServerOptions,
  untilReady,
} from '../../../connection/http-server-flags.ts';
import { context } from '../../../context.ts';
import { bindEnvironmentVariables } from '../../../input/bind-environment-variables.ts';
import { note, print, printJson } from '../../../output/output.ts';

/** Adds `kvorum shop serve`, which serves the shop over HTTP until it receives a stop signal. */
export function addServeCommand(parent: Command): void {
  const command = dataCommand(parent, 'serve', 'Serve users, products and orders over HTTP', [
    'npx kvorum shop serve --port 7450',
    'KVORUM_SHOP_KEY=$(openssl rand -hex 32) npx kvorum shop serve products orders',
  ])
    .addArgument(new Argument('[services...]', 'services to run (default: all)').choices(SHOP_SERVICES))
    .action(serve);
  bindEnvironmentVariables(addHttpServerFlags(command, 0), 'KVORUM_SHOP_');
}

async function serve(names: readonly ShopServiceName[], flags: DataFlags & HttpServerFlags): Promise<void> {
  // Imported lazily, so that the other shop commands start faster.
  const { serveShop } = await import('../../../../src/apps/shop/serve-shop.ts');
  note(`shop: release ${readRelease()}`);
  await withClient({ ...flags, server: { name: 'kvorum-shop' } }, async ({ client }) => {
    await untilReady(client);
    const { url, services, closed } = await serveShop({
      client,
      services: SHOP_SERVICES.filter((name) => names.length === 0 || names.includes(name)),
      ...httpServerOptions(flags),
      serviceKey: context().env['KVORUM_SHOP_KEY'],
      onLoginFailed: (name, requestId) =>
        note(`login of ${JSON.stringify(name)} failed: request ${requestId}`),
    });
    if (flags.json === true) printJson({ services, url });
    else print(`shop: ${services.join(', ')} on ${url}`);
    await closed;
  });
}
