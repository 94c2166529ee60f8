import { systemCode } from './disk-error.ts';

/**
 * Returns whether the outcome of `fstat` shows that an open file was deleted. FUSE and network file systems no longer find
 * a file that another host has deleted. Any other error proves nothing.
 */
export function isUnlinked(outcome: { readonly nlink: number } | { readonly error: unknown }): boolean {
  return 'nlink' in outcome
    ? outcome.nlink === 0
    : ['ENOENT', 'ESTALE'].includes(systemCode(outcome.error) ?? '');
}
