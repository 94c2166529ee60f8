import { unlessCode } from '../lib/base/unless-code.ts';

/**
 * Awaits a valid request of a kind that is new in this release. Returns undefined if the cluster is still being upgraded:
 * an upgraded node then responds with VERSION_UNSUPPORTED, and a node of the previous release with BAD_REQUEST.
 */
export function unlessUnsupported<T>(call: Promise<T>): Promise<T | undefined> {
  return unlessCode(call, 'VERSION_UNSUPPORTED', 'BAD_REQUEST');
}
