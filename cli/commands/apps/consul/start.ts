import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { Client } from '../../../../src/client/client.ts';
import { DEFAULT_DIRECTORY } from '../../../../src/client/default-endpoints.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import { readRelease } from '../../../../src/lib/process/release.ts';
import { formatHostPort } from '../../../../src/lib/text/format-host-port.ts';
import { readHostPort } from '../../../../src/lib/text/read-host-port.ts';
import type { HostPort } from '../../../../src/service/registry/reachable-address.ts';
import { abortWhenReplaced } from '../../../connection/abort-on-stop.ts';
import { callerAccess } from '../../../connection/connect-callers.ts';
import {
  dataCommand,
  type DataFlags,
  queueTimeoutOption,
  withClient,
} from '../../../connection/data-command.ts';
import {
  type TrustedNetworkFlags,
  trustedNetworkOption,
} from '../../../connection/trusted-network-option.ts';
import { bindEnvironmentVariables } from '../../../input/bind-environment-variables.ts';
import { collect, parsePause, timeOption } from '../../../input/parsers.ts';
import { note, print, printJson } from '../../../output/output.ts';

interface StartFlags extends DataFlags, TrustedNetworkFlags {
  readonly http: HostPort;
  readonly dns?: HostPort;
  readonly dnsDomain: string;
  readonly dnsTtl?: ReadonlyMap<string, number>;
  readonly dnsNegativeTtl: number;
  readonly recursor?: readonly HostPort[];
  readonly dir: string;
  readonly node: string;
  readonly address?: string;
  readonly enableScriptChecks?: boolean;
  readonly allowCheck?: readonly string[];
  readonly allowNamespace?: readonly string[];
  readonly allowPartition?: readonly string[];
  readonly allowHost?: readonly string[];
}

/** Adds `kvorum consul start`, which also runs as `kvorum consul`. It serves until it receives a stop signal. */
export function addConsulStartCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'start',
    "Serve Consul's HTTP API, and run this host's health checks",
    ['npx kvorum consul', 'npx kvorum consul --http 0.0.0.0:8500 --allow-host consul.internal'],
    { isDefault: true },
  )
    .addOption(
      new Option('--http <host:port>', "address on which to serve Consul's HTTP API")
        .argParser(parseHostPortFlag)
        .default(parseHostPortFlag('127.0.0.1:8500'), '127.0.0.1:8500'),
    )
    .option('--dns <host:port>', 'address on which to serve DNS, such as 127.0.0.1:8600', parseHostPortFlag)
    .option('--dns-domain <name>', 'DNS domain of the services', 'consul')
    .option(
      '--dns-ttl <service=time>',
      "TTL of a service's DNS records; * matches all other services",
      collectTtl,
    )
    .addOption(
      timeOption('--dns-negative-ttl <time>', 'TTL of negative DNS responses', {
        parse: parsePause,
        usual: '0s',
      }),
    )
    .option('--recursor <host:port>', 'upstream DNS server for all other names', collectRecursor)
    .option(
      '--dir <path>',
      'directory that stores the services of this host',
      join(DEFAULT_DIRECTORY, 'consul'),
    )
    .option('--node <name>', 'name of this host', hostname())
    .option('--address <host>', 'address of this host, for services without one (default: auto-detected)')
    .option(
      '--enable-script-checks',
      'allow script checks: any client that registers a service can run commands',
    )
    .option('--allow-check <address>', 'link-local address that checks may reach', collect)
    .option('--allow-host <name>', 'host name at which clients reach this agent, besides localhost', collect)
    .option('--allow-namespace <name>', 'further namespace, which shares all data with the others', collect)
    .option(
      '--allow-partition <name>',
      'further admin partition, which shares all data with the others',
      collect,
    )
    .addOption(trustedNetworkOption())
    .addOption(queueTimeoutOption())
    .action(start);
  bindEnvironmentVariables(command, 'KVORUM_CONSUL_');
}

async function start(flags: StartFlags): Promise<void> {
  const { acquireDirectoryLock } = await import('../../../../src/node/storage/directory-lock.ts');
  // Resolve the path now, because the agent's working directory may be replaced later.
  const directory = resolve(flags.dir);
  await withClient({ ...flags, server: { name: 'kvorum-consul' } }, async ({ client }) => {
    // Two agents that share a directory would take over each other's services.
    const lock = await acquireDirectoryLock(directory);
    try {
      await serve(client, directory, flags);
    } finally {
      await lock.release();
    }
  });
}

async function serve(client: Client, directory: string, flags: StartFlags): Promise<void> {
  const {
    http,
    dns,
    dnsDomain,
    dnsTtl,
    dnsNegativeTtl,
    recursor,
    node,
    address,
    enableScriptChecks,
    allowCheck,
    allowHost,
    json = false,
  } = flags;
  const { serveConsul } = await import('../../../../src/apps/consul/serve-consul.ts');
  const { connect } = await import('../../../../src/client/client.ts');
  const agent = await serveConsul({
    client,
    connect: (token) =>
      connect(flags.endpoints, {
        name: 'kvorum-consul',
        timeoutMs: flags.timeout,
        queueTimeoutMs: flags.queueTimeout,
        target: flags.target,
        ...callerAccess(flags, token === undefined ? { anonymous: true } : { token }),
      }),
    http,
    trustedNetwork: flags.trustedNetwork,
    dns: dns && {
      hostPort: dns,
      domain: dnsDomain,
      negativeTtl: dnsNegativeTtl / 1_000,
      ...withoutUndefined({ ttls: dnsTtl, recursors: recursor }),
    },
    node,
    address,
    directory,
    runsScripts: enableScriptChecks === true,
    ...withoutUndefined({ checkable: allowCheck, names: allowHost }),
    sharedScopes: { namespace: flags.allowNamespace, partition: flags.allowPartition },
    version: readRelease(),
    onNote: note,
    onBug: (error) => note(`a request failed: ${error instanceof Error ? error.stack : String(error)}`),
  });
  const { url, dns: named, closed } = agent;
  abortWhenReplaced(client).signal.addEventListener('abort', () => void agent.close());
  const names = named && formatHostPort(named.address, named.port);
  if (json) printJson({ url, ...(names !== undefined && { dns: names }), node });
  else print(`consul: ${node} answers on ${url}${names === undefined ? '' : `, and DNS on ${names}`}`);
  await closed;
}

function collectTtl(
  text: string,
  before: ReadonlyMap<string, number> | undefined,
): ReadonlyMap<string, number> {
  const [, service = '', time = ''] = /^([^=]+)=(.+)$/.exec(text) ?? [];
  if (service === '') throw new InvalidArgumentError('It must be service=time, such as web=10s.');
  return new Map([...(before ?? []), [service, Math.round(parsePause(time) / 1_000)]]);
}

function collectRecursor(text: string, before: readonly HostPort[] | undefined): readonly HostPort[] {
  return [...(before ?? []), parseHostPortFlag(/:\d+$/.test(text) ? text : `${text}:53`)];
}

/** Parses `host:port`, or a bare port, which means that port on 127.0.0.1. */
export function parseHostPortFlag(text: string): HostPort {
  const { host = '', port = Infinity } = readHostPort(/^\d+$/.test(text) ? `127.0.0.1:${text}` : text) ?? {};
  if (port > 65_535) throw new InvalidArgumentError('It must be host:port, such as 127.0.0.1:8500.');
  return { address: host, port };
}
