import { StoreError } from '../lib/base/errors.ts';

/** Whether a request was refused because a node or the cluster version is too old for it. */
export function isUnsupported(error: unknown): boolean {
  return error instanceof StoreError && error.code === 'VERSION_UNSUPPORTED';
}
