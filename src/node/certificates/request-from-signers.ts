import type { X509Certificate } from 'node:crypto';
import { NO_SIGNER } from '../../lib/base/error-reason.ts';
import { ERROR_FACTS, type ErrorCode, errorMessage, StoreError } from '../../lib/base/errors.ts';
import type { SigningRequest } from '../../lib/tls/signing-request.ts';
import type { MemberAddress } from '../../wire/client-frames.ts';
import { requestMember } from './request-member.ts';

export interface SignersRequest {
  /** Undefined to request only the CA's certificate. */
  readonly request: SigningRequest | undefined;
  readonly nodes: readonly MemberAddress[];
  readonly clusterId: string;
  readonly authorities: readonly X509Certificate[];
}

/** URL path of the route at which nodes sign certificates. */
export const CERTIFICATE_PATH = '/certificate';
/** Query string that marks a request as coming from another node. The receiver does not forward it again. */
export const FROM_NODE = 'from-node';

/** Errors that every node with the CA's key would return, so that trying another node is pointless. */
const FINAL_ERROR_CODES: readonly ErrorCode[] = [
  'BAD_REQUEST',
  'CERTIFICATE_REFUSED',
  'DENIED',
  'MEMBER_UNKNOWN',
];

/**
 * Sends a certificate request to the nodes one by one, and returns the response of the first that has the CA's key.
 *
 * @throws StoreError CONFIG_INVALID if no node has the key, UNREACHABLE if an unresponsive node may have it, or the
 *   error from the node with the key
 */
export async function requestFromSigners(request: SignersRequest): Promise<unknown> {
  const failures: string[] = [];
  for (const node of request.nodes) {
    const result = await ask(node, request);
    if (!(result instanceof StoreError)) return result;
    if (FINAL_ERROR_CODES.includes(result.code)) throw result;
    if (result.reason !== 'no-signer') failures.push(`node ${node.id}: ${result.message}`);
  }
  if (failures.length === 0) throw noSigner();
  throw new StoreError('UNREACHABLE', `no node can sign certificates now; ${failures.join('; ')}`);
}

/** Returns the error for a node that has no CA key. */
export function noSigner(): StoreError {
  return new StoreError('CONFIG_INVALID', NO_SIGNER);
}

async function ask(
  node: MemberAddress,
  { request, clusterId, authorities }: SignersRequest,
): Promise<unknown> {
  try {
    const { status, text } = await requestMember(node, {
      clusterId,
      authorities,
      method: request === undefined ? 'GET' : 'POST',
      body: request === undefined ? '' : JSON.stringify(request),
      path: `${CERTIFICATE_PATH}?${FROM_NODE}`,
    });
    const parsed = JSON.parse(text) as {
      readonly error?: { readonly code: string; readonly message: string };
    };
    if (status === 200) return parsed;
    const { code = '', message = `it responds with status ${status}` } = parsed.error ?? {};
    return new StoreError(Object.hasOwn(ERROR_FACTS, code) ? (code as ErrorCode) : 'UNREACHABLE', message);
  } catch (cause) {
    return new StoreError('UNREACHABLE', errorMessage(cause), { cause });
  }
}
