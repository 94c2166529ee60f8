import type { IncomingMessage } from 'node:http';
import { errorMessage } from '../../lib/base/errors.ts';
import { isObject } from '../../lib/base/is-object.ts';
import { readBounded } from '../../lib/process/read-bounded.ts';
import { readBuffered } from '../../lib/process/read-buffered.ts';
import { Problem } from './problem.ts';

/** Content types that are parsed as JSON. The form encoding is included because `curl -d` sends it by default. */
const JSON_TYPES = /^(?:application\/(?:[\w.+-]+\+)?json|application\/x-www-form-urlencoded)\s*(?:;|$)/i;
/** An oversized body is drained up to this multiple of the limit, so that the client can read the error response. */
const DRAIN_FACTOR = 64;
const UTF_8 = new TextDecoder('utf-8', { fatal: true });

/**
 * Reads a request body as JSON. An empty body counts as an empty object.
 *
 * @throws Problem `wrong-content-type`, `body-too-large` or `malformed-json`
 */
export async function readBody(request: IncomingMessage, bytesMax: number): Promise<unknown> {
  const value = parseBody(request, await readBytes(request, bytesMax));
  if (hasLoneSurrogate(value))
    throw new Problem('malformed-json', 'a string in the body contains an unpaired surrogate');
  return value;
}

/**
 * Parses the bytes of a request's body. An empty body counts as an empty object.
 *
 * @throws Problem `wrong-content-type` or `malformed-json`
 */
export function parseBody(request: IncomingMessage, bytes: Uint8Array): unknown {
  if (bytes.length === 0) return {};
  const { 'content-type': type = 'application/json', 'content-encoding': encoding = 'identity' } =
    request.headers;
  if (!JSON_TYPES.test(type)) throw new Problem('wrong-content-type', `the body is ${type}, not JSON`);
  if (encoding !== 'identity')
    throw new Problem('wrong-content-type', `the body is compressed with ${encoding}: send it uncompressed`);
  try {
    return JSON.parse(UTF_8.decode(bytes));
  } catch (error) {
    throw new Problem('malformed-json', `the body is not valid JSON: ${errorMessage(error)}`, {
      cause: error,
    });
  }
}

/** Returns whether any string in a value contains a lone surrogate, which JSON can escape but UTF-8 cannot encode. */
function hasLoneSurrogate(value: unknown): boolean {
  // Uses a work list instead of recursion, since a body can be nested more deeply than the call stack allows.
  const pending = [value];
  for (const item of pending) {
    if (typeof item === 'string' && !item.isWellFormed()) return true;
    if (isObject(item)) for (const [name, field] of Object.entries(item)) pending.push(name, field);
  }
  return false;
}

/**
 * Reads a request body as raw bytes.
 *
 * @throws Problem `body-too-large`
 */
export async function readBytes(request: IncomingMessage, bytesMax: number): Promise<Buffer> {
  // Read a small, complete body directly, because an async iterator costs more than the rest of such a request.
  if (request.complete && request.readableLength <= bytesMax) return readBuffered(request);
  const body = request.iterator({ destroyOnReturn: false });
  const { chunks, isTooLong } = await readBounded<Uint8Array>(body, bytesMax, DRAIN_FACTOR * bytesMax);
  if (isTooLong) {
    const headers = { connection: 'close' };
    throw new Problem('body-too-large', `the body must not exceed ${bytesMax} bytes`, { headers });
  }
  return Buffer.concat(chunks);
}
