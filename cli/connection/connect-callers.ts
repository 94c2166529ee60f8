import type { AccessOptions } from '../../src/client/access/access-options.ts';
import { type Client, connect } from '../../src/client/client.ts';
import type { ClientOptions } from '../../src/client/options.ts';
import { accessOf } from './access-flags.ts';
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
): Promise<(access: AccessOptions) => Client> {
  const { tls } = accessOf(flags);
  const options = {
    ...identity,
    timeoutMs: flags.timeout,
    queueTimeoutMs: flags.queueTimeout,
    ...(typeof tls === 'object' && { tls: { ca: tls.ca } }),
    // Print no connection warnings: each caller learns of unavailable nodes from its own responses.
    onConnection: () => undefined,
  };
  const trial = await connectTo(flags.target, { ...options, anonymous: true });
  await trial.close();
  return (access) => connect(flags.target.endpoints, { ...options, ...access, target: flags.target });
}
