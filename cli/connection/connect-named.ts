import type { Client } from '../../src/client/client.ts';
import type { ClientOptions } from '../../src/client/options.ts';
import { StoreError } from '../../src/lib/base/errors.ts';
import { withCommandEnvironment } from '../context.ts';

/** Connects to the endpoints. If they are invalid, the error is prefixed with `name`, the flag or variable that set them. */
export async function connectNamed(
  name: string,
  endpoints: string,
  options: Omit<ClientOptions, 'endpoints'>,
): Promise<Client> {
  const { connect } = await import('../../src/client/client.ts');
  const { parseEndpoints } = await import('../../src/client/options.ts');
  try {
    parseEndpoints(endpoints);
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    throw new StoreError(error.code, `${name}: ${error.message}`, { cause: error });
  }
  return withCommandEnvironment(() => connect(endpoints, options));
}
