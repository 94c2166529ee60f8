import { X509Certificate } from 'node:crypto';
import { connect, isIP, type Socket, type TcpNetConnectOpts } from 'node:net';
import { connect as connectTls, type PeerCertificate, type TLSSocket } from 'node:tls';
import { StoreError } from '../../lib/base/errors.ts';
import { certificateProblem, problemOfDates } from '../../lib/tls/certificate-problem.ts';
import { type Identity, identityOf } from '../../lib/tls/identity.ts';
import type { ReloadingTls } from '../../lib/tls/reloading-tls.ts';

/** A node's certificate, and the identity in it. */
interface NodeCertificate {
  readonly certificate: X509Certificate;
  readonly identity: Identity | undefined;
}

/** Maximum number of parsed certificates that a process keeps. Parsing one takes a sixth of a handshake's time. */
const PARSED_CERTIFICATES_MAX = 32;
/** By their SHA-256 fingerprints. Each handshake still verifies its certificate. */
const PARSED = new Map<string, NodeCertificate>();
const IDENTITIES = new WeakMap<Socket, Identity | undefined>();

/** Opens a socket to a node, over TLS if `tls` is given. Nothing may be sent until `onceChecked` calls back. */
export function connectNode(tls: ReloadingTls | undefined, options: TcpNetConnectOpts): Socket {
  if (tls === undefined) return connect(options);
  const { host = 'localhost' } = options;
  const socket: TLSSocket = connectTls({
    ...options,
    secureContext: tls.context,
    servername: isIP(host) === 0 ? host : '',
    checkServerIdentity: (_, presented) => {
      const node = parsed(presented);
      IDENTITIES.set(socket, node.identity);
      return refusalOf(node, host, tls);
    },
    // Disabled only to get a clearer error: the `secureConnect` handler below closes an unauthorized socket itself.
    rejectUnauthorized: false,
  });
  socket.once('secureConnect', () => {
    if (!socket.authorized) socket.destroy(explain(socket, host, tls));
  });
  return socket;
}

/** Calls `callback` once the node's certificate has been verified, or immediately without TLS. */
export function onceChecked(socket: Socket, callback: () => void): void {
  if (!isSecure(socket) || socket.authorized) callback();
  else socket.once('secureConnect', () => socket.authorized && callback());
}

/** Returns the member identity in a verified certificate; undefined if the certificate names a host, or without TLS. */
export function memberAt(socket: Socket): Extract<Identity, { readonly kind: 'member' }> | undefined {
  const identity = IDENTITIES.get(socket);
  return identity?.kind === 'member' ? identity : undefined;
}

function parsed({ raw, fingerprint256 }: PeerCertificate): NodeCertificate {
  const known = PARSED.get(fingerprint256);
  if (known !== undefined) return known;
  if (PARSED.size >= PARSED_CERTIFICATES_MAX) PARSED.clear();
  const certificate = new X509Certificate(raw);
  const node = { certificate, identity: identityOf(certificate) };
  PARSED.set(fingerprint256, node);
  return node;
}

/**
 * Returns whether a socket uses TLS. Avoids `instanceof TLSSocket`, so that commands without TLS need not load `node:tls`.
 */
function isSecure(socket: Socket): socket is TLSSocket {
  return 'encrypted' in socket;
}

/**
 * Hostname verification, run after TLS has verified the certificate's signature. A member certificate is exempt, since
 * a node may move to another host. The exemption applies only if the user configured the CAs, since any other CA
 * could sign a certificate with a member's name.
 */
function refusalOf(
  { certificate, identity }: NodeCertificate,
  host: string,
  tls: ReloadingTls,
): Error | undefined {
  if (tls.authorities.length > 0 && identity?.kind === 'member') return undefined;
  const problem = certificateProblem(certificate, { authorities: [certificate], host });
  return problem === undefined ? undefined : refused(problem);
}

function explain(socket: TLSSocket, host: string, { authorities }: ReloadingTls): Error {
  // Node's types declare an Error here, but the value is an error code or the error from `refusalOf`.
  const reason: unknown = socket.authorizationError;
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return refused(`is missing (${String(reason)})`);
  const isMember = identityOf(certificate)?.kind === 'member';
  const expectation = { authorities, purpose: 'server', ...(!isMember && { host }) } as const;
  const dates = problemOfDates(certificate);
  if (dates !== undefined) return refused(dates, DATES_ADVICE);
  return refused(certificateProblem(certificate, expectation) ?? `is refused (${String(reason)})`);
}

function refused(problem: string, advice: string = ADVICE): StoreError {
  return new StoreError('CERTIFICATE_REFUSED', `the certificate of this node ${problem}`, {
    advice,
    reason: 'untrusted-node',
  });
}

const DATES_ADVICE =
  'Compare the clocks of this host and the node. A node renews its certificate automatically if it can reach a node with the CA key (`--ca-key`).';

const ADVICE =
  "Specify the cluster's CA: as `tls.ca`, in KVORUM_CA, or with --ca. `npx kvorum cert show` explains a certificate.";
