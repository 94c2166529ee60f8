import { bytesOf } from '../lib/base/bytes-of.ts';
import { isObject, isPlain } from '../lib/base/is-object.ts';
import { hasDisplayJson } from '../lib/codec/display-json.ts';

/** Deeper than any request that a node accepts, and far from overflowing the stack. */
const DEPTH_MAX = 200;

/**
 * Returns a deep copy of a caller's command, query or key. It is read later, and again for each retry, while the caller may
 * already reuse its objects and buffers. Parts that are not plain, circular or too deep stay as they are, for the encoder
 * or the node to reject.
 */
export function copyRequest<Request>(request: Request): Request {
  return isObject(request) ? (copyPart(request, 0, new Map()) as Request) : request;
}

function copyPart(part: unknown, depth: number, copies: Map<object, unknown>): unknown {
  if (!isObject(part) || depth > DEPTH_MAX) return part;
  if (!copies.has(part)) {
    // A circular reference finds this placeholder, which ends the recursion.
    copies.set(part, part);
    copies.set(
      part,
      copyObject(part, (inner) => copyPart(inner, depth + 1, copies)),
    );
  }
  return copies.get(part);
}

function copyObject(part: object, copy: (inner: unknown) => unknown): unknown {
  if (Array.isArray(part)) return part.map(copy);
  const bytes = bytesOf(part);
  if (bytes !== undefined) return Buffer.from(bytes);
  if (!isPlain(part) && !hasDisplayJson(part)) return part;
  return Object.fromEntries(Object.entries(part).map(([name, inner]) => [name, copy(inner)]));
}
