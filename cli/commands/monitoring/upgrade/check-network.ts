/** Finds the callers on other hosts that nodes and servers of this release refuse while authentication is off. */

import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import { EDGE_SERVICE } from '../../../../src/core/machine/features/registry/registry-requests.ts';
import { ANONYMOUS } from '../../../../src/core/machine/store/auth/auth-requests.ts';
import { formatHostPort } from '../../../../src/lib/text/format-host-port.ts';
import { isLoopback } from '../../../../src/lib/text/is-loopback.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import type { TrustedNetworkFlags } from '../../../connection/trusted-network-option.ts';
import { API_SERVICE } from '../../apps/api.ts';
import { describeClients, listClients, type StatusReport } from './check-clients.ts';
import { deniedCheck, type UpgradeCheck } from './upgrade-checks.ts';

type Cli = Pick<CliContext, 'client' | 'call'>;

const SET_VARIABLE = 'set KVORUM_TRUSTED_NETWORK';

/**
 * Checks that each node will start, and keep its clients. Only nodes of the previous release report that other hosts
 * can reach them, by `openPorts` and the alarm `unprotected`.
 */
export async function checkNetwork(
  cli: Cli,
  nodes: readonly StatusReport[],
  { trustedNetwork }: TrustedNetworkFlags,
): Promise<UpgradeCheck> {
  const check = 'network';
  const plain = nodes.filter(({ status }) => (status.counts['openPorts'] ?? 0) > 0);
  const reachable = nodes.filter(({ status }) => status.alarms.some(({ kind }) => kind === 'unprotected'));
  if (plain.length + reachable.length === 0) return { check, state: 'ready', detail: 'no node needs a flag' };
  if (trustedNetwork === true)
    return {
      check,
      state: 'note',
      detail: `${SET_VARIABLE}=true on ${namesOf([...plain, ...reachable])} before the restart`,
    };
  const trust = `If you trust the network, ${SET_VARIABLE}=true there, and run this check with --trusted-network`;
  if (plain.length > 0)
    return {
      check,
      state: 'wait',
      detail: `other hosts reach ${namesOf(plain)} without TLS: require TLS. ${trust}`,
    };
  const clients = await ifAllowed(listClients(cli, reachable));
  if (clients === undefined) return deniedCheck(check);
  // A node does not report who has a certificate, but a caller without a user has none that names one.
  const refused = clients.filter(({ user, address }) => user === ANONYMOUS && !isLoopback(address));
  const certify = `Otherwise give each client a certificate, ${SET_VARIABLE}=false, and run this check with --trusted-network=false`;
  const named = refused.length === 0 ? '' : `, such as ${describeClients(refused)}`;
  if (trustedNetwork === false && refused.length === 0)
    return {
      check,
      state: 'note',
      detail: `${SET_VARIABLE}=false on ${namesOf(reachable)}. A token does not replace a certificate`,
    };
  const detail = `authentication is off, so ${namesOf(reachable)} will refuse clients on other hosts without a certificate${named}: enable it. ${trust}. ${certify}`;
  return { check, state: 'wait', detail };
}

/** Checks the servers that other hosts can reach. The dashboard has always refused them, and agents do not register. */
export async function checkServers(
  { client, call }: Cli,
  { trustedNetwork }: TrustedNetworkFlags,
): Promise<UpgradeCheck> {
  const check = 'servers';
  if ((await client.auth.mode(call)) === 'on')
    return { check, state: 'ready', detail: 'authentication is on' };
  const lists = await Promise.all(
    [API_SERVICE, EDGE_SERVICE].map((name) => client.registry.lookup(name, call)),
  );
  const reachable = lists.flat().filter(({ address }) => !isLoopback(address));
  const rule = `the HTTP API, the etcd API and Consul agents will serve other hosts, also through a proxy, only with a client certificate or --trusted-network`;
  if (reachable.length === 0 || trustedNetwork !== undefined) return { check, state: 'note', detail: rule };
  const names = reachable.map(
    ({ service, address, port }) => `${service} at ${formatHostPort(address, port)}`,
  );
  const step = 'Enable authentication, or run this check with --trusted-network or --trusted-network=false';
  return { check, state: 'wait', detail: `${rule}. That concerns ${names.join(', ')}. ${step}` };
}

function namesOf(nodes: readonly StatusReport[]): string {
  return [...new Set(nodes.map(({ status }) => `n${status.nodeId}`))].join(', ');
}
