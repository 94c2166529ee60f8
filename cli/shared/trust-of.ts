import type { SecureContext } from 'node:tls';
import { closeAccess, openAccess } from '../../src/client/access/node-access.ts';
import { type AccessFlags, accessOf } from '../connection/access-flags.ts';
import { withCommandEnvironment } from '../context.ts';

/**
 * Returns the TLS context for connections from a command to service instances. It has the same certificates as the
 * command's connections to the nodes. Undefined if the command does not use TLS.
 */
export function trustOf(flags: AccessFlags): SecureContext | undefined {
  const { tls } = accessOf(flags);
  const access = withCommandEnvironment(() =>
    openAccess({ anonymous: true, ...(tls !== undefined && { tls }) }, false),
  );
  closeAccess(access);
  return access.tls?.context;
}
