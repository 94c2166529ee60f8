import { type ErrorCode, StoreError } from '../../lib/base/errors.ts';
import { parseSigningRequest } from '../../lib/tls/signing-request.ts';
import { type NodeHttpResponse, type HttpRoute, refusal } from '../http/http.ts';
import { readBody } from '../http/read-body.ts';
import type { CertificateHandler } from './certificate-handler.ts';
import { CERTIFICATE_PATH, FROM_NODE } from './request-from-signers.ts';

const STATUS_OF: Partial<Readonly<Record<ErrorCode, number>>> = {
  CERTIFICATE_REFUSED: 403,
  DENIED: 403,
  MEMBER_UNKNOWN: 403,
  CONFIG_INVALID: 503,
  NO_LEADER: 503,
  TOO_BUSY: 503,
  UNREACHABLE: 503,
};

const NO_TLS = 'this node has no TLS, so new nodes join without a token and a certificate';

/**
 * Creates the route `/certificate`. `GET` returns the CA's certificate. `POST` issues a certificate for a node's public
 * key; the request body contains the node's credentials.
 *
 * @param handler - undefined on a node without TLS
 */
export function certificateRoute(handler: CertificateHandler | undefined): HttpRoute {
  return {
    path: CERTIFICATE_PATH,
    methods: ['GET', 'POST'],
    access: { kind: 'public', reason: 'a signing request has its own proof, and the CA is no secret' },
    handle: async (request): Promise<NodeHttpResponse> => {
      if (handler === undefined) return refusal(503, 'CONFIG_INVALID', NO_TLS);
      const sender = { isNode: request.url?.endsWith(`?${FROM_NODE}`) === true };
      try {
        const body =
          request.method === 'GET'
            ? await handler.authority(sender)
            : await handler.sign(parseSigningRequest(await readBody(request)), sender);
        return { status: 200, body };
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        return refusal(STATUS_OF[error.code] ?? 400, error.code, error.message);
      }
    },
  };
}
