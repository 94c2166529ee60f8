import { isIP, type Socket } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import type { NodeId } from '../../lib/base/flavor.ts';
import type { LoadedTls } from '../../lib/tls/load-tls.ts';
import { parseAddress } from '../address.ts';
import { dialPlainly, opened } from '../dial.ts';

/**
 * Prefix of the protocol name that a node offers in TLS handshakes (ALPN, RFC 7301); the node id follows. The name
 * identifies the sender to the other node's listener and to intermediaries such as a fault-injection proxy. No server
 * ever selects this protocol. A connection that offers it never has the permissions of its node's certificate.
 */
export const NODE_PROTOCOL = 'kvorum-node-';

export interface SecureDialerOptions {
  readonly tls: Pick<LoadedTls, 'context'>;
  /** Id of this node, if it may be disclosed in the handshake. */
  readonly self?: NodeId;
  /** Whether to fall back to plaintext for nodes without TLS. */
  readonly allowsPlain: boolean;
  readonly timeoutMs: number;
  /** Returns the error with which to close the connection, or undefined if the certificate belongs to the expected node. */
  readonly check: (socket: TLSSocket) => Error | undefined;
}

/**
 * Opens a TLS connection to another node. Falls back to plaintext only if that node has no certificate yet and
 * `allowsPlain` is set. No data is sent before the certificate has been verified.
 */
export async function dialSecurely(address: string, options: SecureDialerOptions): Promise<Socket> {
  const { tls, self, allowsPlain, timeoutMs, check } = options;
  const { host, port } = parseAddress('address', address);
  const secured = connect({
    host,
    port,
    secureContext: tls.context,
    // SNI: a server may select its certificate by this name (RFC 6066, section 3).
    ...(isIP(host) === 0 ? { servername: host } : {}),
    ALPNProtocols: ['http/1.1', ...(self === undefined ? [] : [`${NODE_PROTOCOL}${self}`])],
    // Node's verification is off because `check` replaces it. `check` has clearer errors, and verifies the identity
    // rather than the host name, so that nodes can move.
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
  });
  try {
    await opened(secured, 'secureConnect', timeoutMs);
  } catch (error) {
    if (!allowsPlain || !isFromPlainPort(error)) throw error;
    return dialPlainly(address, timeoutMs);
  }
  const refusal = check(secured);
  if (refusal === undefined) return secured;
  secured.destroy();
  throw refusal;
}

/** Whether a handshake failed because the server responded with plaintext HTTP. */
function isFromPlainPort(error: unknown): boolean {
  return error instanceof Error && /wrong version number|packet length too long/i.test(error.message);
}
