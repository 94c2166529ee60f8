import type { Client } from '../../src/client/client.ts';
import type { ClientOptions } from '../../src/client/options.ts';
import { withCommandEnvironment } from '../context.ts';

/** Connects to the endpoints. If they are invalid, the error is prefixed with `name`, the flag or variable that set them. */
export async function connectNamed(
  name: string,
  endpoints: string,
  options: Omit<ClientOptions, 'endpoints'>,
): Promise<Client> {
  const { connect } = await import('../../src/client/client.ts');
  const { checkEndpoints } = await import('../../src/client/options.ts');
  checkEndpoints(name, endpoints);
  return withCommandEnvironment(() => connect(endpoints, options));
}
