import { unlessCode } from '../lib/base/unless-code.ts';

/** Awaits a request of a kind that is new in this release. Returns undefined if the cluster is still being upgraded. */
export function unlessUnsupported<T>(call: Promise<T>): Promise<T | undefined> {
  return unlessCode(call, 'VERSION_UNSUPPORTED');
}
