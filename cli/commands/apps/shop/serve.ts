import { Argument, type Command, InvalidArgumentError } from 'commander';
import { PASSWORD_LENGTH_MIN, type PasswordPolicy } from '../../../../src/apps/shop/password-policy.ts';
import { SHOP_SERVICES, type ShopServiceName } from '../../../../src/apps/shop/shop-services.ts';
import { PASSWORD_LENGTH_MAX } from '../../../../src/core/machine/features/shop/shop-limits.ts';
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
import { parseWhole } from '../../../input/parsers.ts';
import { note, print, printJson } from '../../../output/output.ts';

/** Adds `kvorum shop serve`, which serves the shop over HTTP until it receives a stop signal. */
export function addServeCommand(parent: Command): void {
  const command = dataCommand(parent, 'serve', 'Serve users, products and orders over HTTP', [
    'npx kvorum shop serve --port 7450',
    'KVORUM_SHOP_KEY=$(openssl rand -hex 32) npx kvorum shop serve products orders',
  ])
    .addArgument(new Argument('[services...]', 'services to run (default: all)').choices(SHOP_SERVICES))
    .option(
      '--min-password-length <count>',
      'minimum length of new passwords',
      parseLength,
      PASSWORD_LENGTH_MIN,
    )
    .action(serve);
  bindEnvironmentVariables(addHttpServerFlags(command, 0), 'KVORUM_SHOP_');
}

function parseLength(text: string): number {
  const length = parseWhole(text);
  if (length >= 1 && length <= PASSWORD_LENGTH_MAX) return length;
  throw new InvalidArgumentError(`It must be from 1 to ${PASSWORD_LENGTH_MAX}.`);
}

async function serve(
  names: readonly ShopServiceName[],
  flags: DataFlags & HttpServerFlags & PasswordPolicy,
): Promise<void> {
  // Imported lazily, so that the other shop commands start faster.
  const { serveShop } = await import('../../../../src/apps/shop/serve-shop.ts');
  note(`shop: release ${readRelease()}`);
  await withClient({ ...flags, server: { name: 'kvorum-shop' } }, async ({ client }) => {
    await untilReady(client);
    const { url, services, closed } = await serveShop({
      client,
      services: SHOP_SERVICES.filter((name) => names.length === 0 || names.includes(name)),
      ...httpServerOptions(flags),
      policy: flags,
      serviceKey: context().env['KVORUM_SHOP_KEY'],
      onDenied: ({ message }) => note(`shop: the cluster refuses this server's credentials: ${message}`),
      onLoginFailed: (name, requestId) =>
        note(`login of ${JSON.stringify(name)} failed: request ${requestId}`),
    });
    if (flags.json === true) printJson({ services, url });
    else print(`shop: ${services.join(', ')} on ${url}`);
    await closed;
  });
}
