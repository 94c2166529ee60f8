/** What a node that other hosts can reach needs in order to start. */

import type { AuthMode } from '../core/machine/store/auth/auth-types.ts';
import { StoreError } from '../lib/base/errors.ts';
import { formatHostPort } from '../lib/text/format-host-port.ts';
import { isLoopback } from '../lib/text/is-loopback.ts';
import type { Address } from './address.ts';
import type { TlsSettings } from './tls/tls-settings.ts';

/** The part of a node's configuration that decides who can connect. */
export interface Exposure {
  readonly listen: Address;
  /** Undefined if all connections are plaintext. */
  readonly tls?: Pick<TlsSettings, 'mode'> | undefined;
  readonly trustedNetwork?: boolean | undefined;
}

/**
 * Checks that other hosts cannot join as a node without a certificate, unless the network is trusted. A node has every
 * permission, so this holds with authentication too.
 *
 * @throws StoreError CONFIG_INVALID
 */
export function checkPeerAccess({ listen, tls, trustedNetwork }: Exposure): void {
  if (isLocalOnly(listen) || tls?.mode === 'require' || trustedNetwork === true) return;
  const missing = tls === undefined ? 'without TLS' : 'with `--tls accept`';
  const message = `${describe(listen)}, and ${missing}, each of them could join as a node, with every permission`;
  throw new StoreError('CONFIG_INVALID', message, {
    advice:
      'Require TLS (`npx kvorum cert --help`), or listen only on 127.0.0.1. ' +
      'If you trust every host that reaches this port, add --trusted-network, or set KVORUM_TRUSTED_NETWORK=true.',
  });
}

/**
 * For data from a release that served every host: checks that the operator has chosen whether those hosts keep their
 * access. Otherwise the upgrade would succeed on each node, and then lock out all clients without a certificate.
 *
 * @throws StoreError CONFIG_INVALID
 */
export function checkNetworkChoice({ listen, trustedNetwork }: Exposure, authMode: AuthMode): void {
  if (isLocalOnly(listen) || authMode === 'on' || trustedNetwork !== undefined) return;
  const message = `${describe(listen)}, and while authentication is off, this release refuses their clients unless they have a certificate`;
  throw new StoreError('CONFIG_INVALID', message, {
    advice:
      'To keep serving them, add --trusted-network. If all have a certificate, add --trusted-network=false. ' +
      'KVORUM_TRUSTED_NETWORK sets the same.',
  });
}

/** Whether other hosts can eavesdrop on this node, or use it without credentials. */
export function isUnprotected({ listen, tls, trustedNetwork }: Exposure, authMode: AuthMode): boolean {
  return trustedNetwork === true && !isLocalOnly(listen) && (tls?.mode !== 'require' || authMode !== 'on');
}

function isLocalOnly({ host }: Address): boolean {
  return host === 'localhost' || isLoopback(host);
}

function describe({ host, port }: Address): string {
  return `other hosts can reach this node at ${formatHostPort(host, port)}`;
}
