import { text } from 'node:stream/consumers';
import { type Command, Option } from 'commander';
import type { CallerCredentials } from '../../../../src/apps/etcd/calls/etcd-call.ts';
import { CALLER_CLIENT, SERVER_CLIENT } from '../../../../src/apps/etcd/client-names.ts';
import type { AccessOptions } from '../../../../src/client/access/access-options.ts';
import type { NodeHttp } from '../../../../src/client/access/node-http.ts';
import type { Client } from '../../../../src/client/client.ts';
import type { HostPort } from '../../../../src/service/registry/reachable-address.ts';
import { accessOf } from '../../../connection/access-flags.ts';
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
import { badUsage } from '../../../output/failure.ts';
import { note, print, printJson } from '../../../output/output.ts';
import { parseHostPortFlag } from '../consul/start.ts';

interface StartFlags extends DataFlags, TrustedNetworkFlags {
  readonly listen: HostPort;
  readonly advertise?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsClientCa?: string;
  readonly clientCertAuth?: boolean;
}

const HELP = `
The server reports the first node of --endpoints as its etcd member, so run it next to that node.`;

/** Adds `kvorum etcd start`, which also runs as `kvorum etcd`. It serves until it receives a stop signal. */
export function addEtcdStartCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'start',
    'Serve the etcd API, for etcdctl, Kubernetes and others',
    ['npx kvorum etcd', 'npx kvorum etcd --listen 0.0.0.0:2379 --advertise kv1.internal:2379'],
    { isDefault: true },
  )
    .addOption(
      new Option('--listen <host:port>', 'address to listen on, for gRPC and JSON')
        .argParser(parseHostPortFlag)
        .default(parseHostPortFlag('127.0.0.1:2379'), '127.0.0.1:2379'),
    )
    .option(
      '--advertise <host:port>',
      'address advertised to clients in the member list (default: auto-detected)',
    )
    .option(
      '--tls-cert <file>',
      'certificate for TLS, reloaded when it changes; plaintext clients are then rejected',
    )
    .option('--tls-key <file>', 'its private key')
    .option(
      '--tls-client-ca <file>',
      'client CAs for mTLS: clients then need a certificate, and act as its user',
    )
    // This is etcd's own flag. It asks for what `--tls-client-ca` always does.
    .addOption(new Option('--client-cert-auth').hideHelp())
    .addOption(trustedNetworkOption())
    .addHelpText('after', HELP)
    .addOption(queueTimeoutOption())
    .action(start);
  bindEnvironmentVariables(command, 'KVORUM_ETCD_');
}

async function start(flags: StartFlags): Promise<void> {
  if (flags.clientCertAuth === true && flags.tlsClientCa === undefined)
    throw badUsage('--client-cert-auth needs --tls-client-ca');
  await withClient({ ...flags, server: { name: SERVER_CLIENT } }, ({ client }) => serve(client, flags));
}

async function serve(client: Client, flags: StartFlags): Promise<void> {
  const { endpoints, listen, advertise, timeout: timeoutMs, json = false } = flags;
  const { tlsCert: cert, tlsKey: key, tlsClientCa: clientCa } = flags;
  const { serveEtcd } = await import('../../../../src/apps/etcd/serve-etcd.ts');
  const { connect } = await import('../../../../src/client/client.ts');
  const { expectOk } = await import('../../../../src/client/access/request-node.ts');
  const { url, closed } = await serveEtcd({
    client,
    connect: (credentials, currentToken) =>
      connect(endpoints, {
        name: CALLER_CLIENT,
        timeoutMs,
        queueTimeoutMs: flags.queueTimeout,
        ...accessFor(credentials, flags),
        currentToken,
        target: flags.target,
      }),
    logIn: (request) => withNodeHttp(endpoints, ownAccess(flags), (http) => http.logIn(request)),
    renewLogin: (renew) => withNodeHttp(endpoints, ownAccess(flags), (http) => http.logIn({ renew })),
    readPage: (endpoint, path, { timeoutMs: waitMs, as }) =>
      withNodeHttp(endpoints, as === undefined ? ownAccess(flags) : accessFor(as, flags), async (http) => {
        const signal = AbortSignal.timeout(Math.ceil(waitMs));
        return text(await expectOk(await http.request(endpoint, { method: 'GET', path, signal })));
      }),
    host: listen.address,
    port: listen.port,
    advertise,
    trustedNetwork: flags.trustedNetwork,
    ...((cert ?? key) !== undefined && { certificate: { cert, key } }),
    clientCa,
    onWait: note,
    onNote: note,
    onBug: (error) => note(`a call failed: ${error instanceof Error ? error.stack : String(error)}`),
  });
  if (json) printJson({ url });
  else print(`etcd: clients reach the cluster at ${url}; try \`etcdctl --endpoints=${url} put hello world\``);
  await closed;
}

async function withNodeHttp<Result>(
  endpoints: string,
  access: AccessOptions,
  action: (http: NodeHttp) => Promise<Result>,
): Promise<Result> {
  const { NodeHttp } = await import('../../../../src/client/access/node-http.ts');
  using http = new NodeHttp({ endpoints, ...access });
  return await action(http);
}

/** Returns the server's own credentials. A saved login is not among them, because it would expire. */
function ownAccess(flags: StartFlags): AccessOptions {
  const { token: _, ...own } = accessOf(flags);
  return own;
}

/** Returns the credentials with which the server connects to the nodes for a caller. */
function accessFor({ token, user, isVouchedFor }: CallerCredentials, flags: StartFlags): AccessOptions {
  const own = ownAccess(flags);
  if (user !== undefined) return { ...own, onBehalfOf: user };
  return callerAccess(flags, token === '' ? { anonymous: true } : { token }, { isVouchedFor });
}
