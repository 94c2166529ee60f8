import type { Client } from '../../src/client/client.ts';
import type { ClientOptions } from '../../src/client/options.ts';
import type { Target } from '../../src/client/target/resolve-target.ts';
import { withCommandEnvironment } from '../context.ts';

/** Connects to a command's target. If its endpoints are invalid, the error starts with their source. */
export async function connectTo(target: Target, options: Omit<ClientOptions, 'endpoints'>): Promise<Client> {
  const { connect } = await import('../../src/client/client.ts');
  const { checkEndpoints } = await import('../../src/client/options.ts');
  checkEndpoints(target.reason, target.endpoints);
  return withCommandEnvironment(() => connect(target.endpoints, { ...options, target }));
}
