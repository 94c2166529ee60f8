import type { X509Certificate } from 'node:crypto';
import { text } from 'node:stream/consumers';
import { createSecureContext } from 'node:tls';
import { StoreError } from '../../lib/base/errors.ts';
import { sendRequest } from '../../lib/process/send-request.ts';
import { certificateProblem } from '../../lib/tls/certificate-problem.ts';
import type { MemberAddress } from '../../wire/client-frames.ts';
import { dialSecurely } from '../tls/secure-dialer.ts';

export interface MemberRequest {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly body: string;
  readonly clusterId: string;
  readonly authorities: readonly X509Certificate[];
}

export interface MemberResponse {
  readonly status: number;
  readonly text: string;
}

const RESPONSE_TIMEOUT_MS = 5_000;

/**
 * Sends an HTTP request to another node. This node presents no certificate, since its own may have expired.
 *
 * @throws Error if the other node is unreachable, or fails to authenticate
 */
export async function requestMember(
  { id, address }: MemberAddress,
  { method, path, body, clusterId, authorities }: MemberRequest,
): Promise<MemberResponse> {
  const socket = await dialSecurely(address, {
    tls: { context: createSecureContext({ ca: authorities.map(String), allowPartialTrustChain: true }) },
    allowsPlain: false,
    timeoutMs: RESPONSE_TIMEOUT_MS,
    check: (opened) => {
      const certificate = opened.getPeerX509Certificate();
      const identity = { kind: 'member', clusterId, nodeId: id } as const;
      const problem =
        certificate === undefined
          ? 'is missing'
          : certificateProblem(certificate, { authorities, purpose: 'server', identity });
      return problem === undefined
        ? undefined
        : new StoreError('CERTIFICATE_REFUSED', `the certificate of node ${id} ${problem}`);
    },
  });
  try {
    const response = await sendRequest({
      method,
      path,
      headers: { host: address, 'content-length': Buffer.byteLength(body) },
      createConnection: () => socket,
      signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS),
      body,
    });
    return { status: response.statusCode ?? 0, text: await text(response) };
  } finally {
    socket.destroy();
  }
}
