import type { Vouching } from '../../src/apps/shared/caller-pool.ts';
import type { AccessOptions } from '../../src/client/access/access-options.ts';
import { type Client, connect } from '../../src/client/client.ts';
import type { ClientOptions } from '../../src/client/options.ts';
import { ANONYMOUS } from '../../src/core/machine/store/auth/auth-requests.ts';
import { type AccessFlags, accessOf } from './access-flags.ts';
import { connectTo } from './connect-to.ts';
import type { DataFlags } from './data-command.ts';

/**
 * Returns a function that connects a server's caller with the caller's own credentials. Callers must not inherit the
 * permissions of this process's token or certificate.
 *
 * @throws StoreError CONFIG_INVALID if the flags are invalid, immediately rather than when the first caller connects
 */
export async function connectCallers(
  flags: DataFlags,
  identity: Pick<ClientOptions, 'name' | 'operator'>,
): Promise<(access: AccessOptions, vouching?: Vouching) => Client> {
  const options = {
    ...identity,
    timeoutMs: flags.timeout,
    queueTimeoutMs: flags.queueTimeout,
    // Print no connection warnings: each caller learns of unavailable nodes from its own responses.
    onConnection: () => undefined,
  };
  const trial = await connectTo(flags.target, { ...options, ...callerAccess(flags, { anonymous: true }) });
  await trial.close();
  return (access, vouching) =>
    connect(flags.target.endpoints, {
      ...options,
      ...callerAccess(flags, access, vouching),
      target: flags.target,
    });
}

/**
 * Returns the options with which a server connects for a caller. Its own certificate is among them only if it vouches
 * for the caller, and then always beside credentials that take precedence over that certificate.
 */
export function callerAccess(
  flags: AccessFlags,
  access: AccessOptions,
  { isVouchedFor }: Vouching = {},
): AccessOptions {
  const { tls } = accessOf(flags);
  if (typeof tls !== 'object') return access;
  // A caller's delegated token could act through the certificate, so only API tokens and logins qualify.
  const isOwnToken = access.token === undefined || /^kv[tl]_/.test(access.token);
  if (isVouchedFor !== true || tls.cert === undefined || !isOwnToken)
    return { ...access, tls: { ca: tls.ca } };
  return { ...access, tls, ...(access.anonymous === true && { onBehalfOf: ANONYMOUS }) };
}
