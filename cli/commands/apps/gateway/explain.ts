import type { Command } from 'commander';
import type { ServiceInstance } from '../../../../src/core/machine/features/registry/registry-types.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { destinationOf } from '../../../../src/routing/destination-of.ts';
import type { GatewayRoute, RouteTable } from '../../../../src/routing/gateway-route.ts';
import { settingsIn } from '../../../../src/routing/stored-document.ts';
import { responseTimeoutsOf } from '../../../../src/service/gateway-metadata.ts';
import { GATEWAY_NAME } from '../../../../src/service/gateway-name.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../../connection/data-command.ts';
import { collect } from '../../../input/parsers.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { badUsage, CommandFailure, notFound } from '../../../output/failure.ts';
import { note, print, printJson, printTable } from '../../../output/output.ts';
import { readLive } from './stored-settings.ts';

interface Flags extends DataFlags {
  readonly header?: readonly string[];
  readonly file?: string;
}

/** Adds `kvorum gateway explain`, which shows where a request would be routed, and which rules apply. */
export function addExplainCommand(parent: Command): void {
  const command = dataCommand(parent, 'explain', 'Show how a request would be routed, and by which rules', [
    'npx kvorum gateway explain GET /v1/orders/7',
    'npx kvorum gateway explain GET https://shop.example.com/ --header "x-beta: yes"',
  ])
    .argument('<method>', 'HTTP method of the request (default: GET)')
    .argument('[address]', 'path, or a full URL')
    .option('--header <name: value>', 'request header; may be given more than once', collect)
    .option('--file <file>', 'use the configuration in this file instead of the live one');
  onCluster(command, (cli, method: string, address: string | undefined, flags: Flags) =>
    address === undefined ? explain(cli, 'GET', method, flags) : explain(cli, method, address, flags),
  );
}

const GATEWAYS_TIMEOUT_MS = 1_000;
const ADD_ROUTE =
  'Add one to the configuration, such as `{ path: /search/*, to: search }`, and use `npx kvorum gateway apply`.';

async function explain(cli: CliContext, method: string, address: string, flags: Flags): Promise<void> {
  const { explainAddress } = await import('../../../../src/apps/gateway/plan/explain-address.ts');
  const { describeRoute } = await import('../../../../src/apps/gateway/plan/describe-route.ts');
  const { loadFile } = await import('../../../../src/apps/gateway/settings/reading/load-file.ts');
  if (!/^(\/|https?:\/\/)/i.test(address))
    throw badUsage(`${address} is not a path that starts with a slash`);
  const headers = Object.fromEntries((flags.header ?? []).map(parseHeader));
  const { file } = flags;
  const source = file ?? (await readLive(cli));
  const settings = typeof source === 'string' ? await loadFile(source) : settingsIn(source);
  const explanation = explainAddress(settings, { method, address, headers });
  if (explanation.kind === 'refused') throw refused(explanation.reason, explanation.advice);
  if (explanation.kind === 'own') {
    const rules = { to: 'the gateway itself' };
    if (flags.json === true) printJson({ route: 'none', rules, instances: [], others: [] });
    else printTable(['RULE', 'VALUE'], Object.entries(rules));
    return;
  }
  if (explanation.kind === 'unknown') {
    const what = `no route matches ${method.toUpperCase()} ${address}, so the gateway responds with 404`;
    throw explanation.near === '' ? notFound(what, ADD_ROUTE) : notFound(`${what}; ${explanation.near}`);
  }
  const { route, table, others, isEndless, rewritten } = explanation;
  const [instances, gateways] = await Promise.all([
    instancesOf(cli, route, table).catch((error: unknown) => {
      // With `--file`, tolerate an unavailable store: only the list of instances needs it.
      if (file !== undefined && error instanceof StoreError && !cli.signal.aborted) return undefined;
      throw error;
    }),
    gatewaysOf(cli, file),
  ]);
  const rules = {
    ...describeRoute(route, responseTimeoutsOf(gateways)),
    ...(rewritten !== undefined && { rewritten }),
    ...(typeof source !== 'string' &&
      source.revision === 0 && { only: "Kvorum's own shop, until a configuration is applied" }),
  };
  if (flags.json === true) {
    printJson({ route: route.name, rules, instances, others: others.map(({ name }) => name) });
    return;
  }
  printTable(['RULE', 'VALUE'], [['route', route.name], ...Object.entries(rules)]);
  if (isEndless) note(`${route.name} is a redirect loop: its target redirects again`);
  if (instances === undefined) note('the store is not responding, so the instances are unknown');
  else if (route.redirect === undefined)
    print(`instances that take requests: ${instances.length === 0 ? 'none' : instances.join(', ')}`);
  for (const other of others) note(`less specific: ${other.name}, which routes to ${destinationOf(other)}`);
}

/** Returns the running gateways, or none if the store does not list them. A file is explained without a long wait for it. */
async function gatewaysOf(
  { client, call }: CliContext,
  file: string | undefined,
): Promise<readonly ServiceInstance[]> {
  const options = {
    ...call,
    passingOnly: true,
    ...(file !== undefined && { timeoutMs: GATEWAYS_TIMEOUT_MS }),
  };
  return client.registry.lookup(GATEWAY_NAME, options).catch((error: unknown) => {
    if (error instanceof StoreError) return [];
    throw error;
  });
}

/** Returns the addresses of a route's services: the static URLs in the configuration, or else the registered instances. */
async function instancesOf(
  { client, call }: CliContext,
  { targets }: GatewayRoute,
  table: RouteTable,
): Promise<readonly string[]> {
  const { addressOf } = await import('../service/address.ts');
  const found = await Promise.all(
    targets.map(async ({ service }) => {
      const { urls } = table.serviceOf(service);
      if (urls.length > 0) return urls;
      const instances = await client.registry.lookup(service, { ...call, passingOnly: true });
      return instances.map((instance) => addressOf(instance));
    }),
  );
  return found.flat();
}

function refused(reason: string, advice: string): CommandFailure {
  return new CommandFailure(
    'REQUEST_REFUSED',
    EXIT.badUsage,
    `the gateway responds with 400: ${reason}`,
    advice,
  );
}

function parseHeader(text: string): readonly [string, string] {
  const [, name, value] = /^([^:\s]+): ?(.*)$/.exec(text) ?? [];
  if (name === undefined || value === undefined)
    throw badUsage(`--header ${text} must have a name and a value, such as "x-beta: yes"`);
  return [name, value];
}
