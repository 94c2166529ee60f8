import type { IncomingMessage } from 'node:http';
import { StoreError } from '../../lib/base/errors.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import { isObject } from '../../lib/base/is-object.ts';
import { parseJsonOr } from '../../lib/base/parse-json.ts';
import { isLoopback } from '../../lib/text/is-loopback.ts';
import { MEMBERS_MAX } from '../../wire/wire-limits.ts';
import type { Cut } from '../transport/peer-links.ts';
import { type NodeHttpResponse, type HttpRoute, refusal } from './http.ts';
import { readBody } from './read-body.ts';

/**
 * Creates the fault-injection route `POST /faults`, which cuts the traffic between this node and other nodes, to test
 * network partitions.
 *
 * @param setCut - undefined unless fault injection is allowed
 */
export function faultsRoute(setCut: ((cut: Cut) => void) | undefined): HttpRoute {
  return {
    path: '/faults',
    methods: ['POST'],
    access: { kind: 'permission', may: 'write', part: 'faults' },
    handle: (request) => injectFaults(request, setCut),
  };
}

async function injectFaults(
  request: IncomingMessage,
  setCut: ((cut: Cut) => void) | undefined,
): Promise<NodeHttpResponse> {
  if (setCut === undefined) return refusal(403, 'DENIED', 'this node was started without --allow-faults');
  if (!isLoopback(request.socket.remoteAddress ?? '')) {
    return refusal(403, 'DENIED', 'faults can only be injected from this host');
  }
  if (request.headers.origin !== undefined)
    return refusal(403, 'DENIED', 'faults cannot be injected from web pages');
  const cut = parseCut(await readBody(request));
  setCut(cut);
  return { status: 200, body: { cutTo: cut.to, cutFrom: cut.from } };
}

/** @throws StoreError BAD_REQUEST */
function parseCut(text: string): Cut {
  const body = parseJsonOr<unknown>(text, undefined);
  if (body === undefined) throw new StoreError('BAD_REQUEST', 'the body is not JSON');
  if (!isObject(body)) throw new StoreError('BAD_REQUEST', 'the body is not an object');
  const { cutTo = [], cutFrom = [], ...rest } = body as Record<string, unknown>;
  if (Object.keys(rest).length > 0)
    throw new StoreError('BAD_REQUEST', 'the body may only have cutTo and cutFrom');
  return { to: nodeIds('cutTo', cutTo), from: nodeIds('cutFrom', cutFrom) };
}

/**
 * Validates a list of node ids. Unknown ids are accepted: a node may be cut off before this node learns of it.
 *
 * @throws StoreError BAD_REQUEST
 */
function nodeIds(name: string, value: unknown): readonly NodeId[] {
  if (Array.isArray(value) && value.length <= MEMBERS_MAX && value.every(isNodeId)) return value;
  throw new StoreError('BAD_REQUEST', `${name} must be a list of at most ${MEMBERS_MAX} node ids`);
}

function isNodeId(id: unknown): id is NodeId {
  return Number.isSafeInteger(id) && Number(id) >= 1;
}
