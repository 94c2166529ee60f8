import type { Client } from '../../src/client/client.ts';
import type { ClientOptions } from '../../src/client/options.ts';
import { StoreError } from '../../src/lib/base/errors.ts';
import { withCommandEnvironment } from '../context.ts';
import { type AccessFlags, accessOf } from './access-flags.ts';

/** The flags that select a cluster. */
export interface EndpointFlags extends AccessFlags {
  readonly endpoints: string;
  /** Name of the flag or environment variable that supplied the endpoints. */
  readonly endpointsName: string;
}

/** Timeout in ms of the check whose cluster responds at a project's endpoints. They are on this host. */
const PROJECT_CHECK_TIMEOUT_MS = 1_000;

/** Connects to the endpoints. If they are invalid, the error is prefixed with the flag or variable that set them. */
export async function connectNamed(
  { endpoints, endpointsName, isInProject }: EndpointFlags,
  options: Omit<ClientOptions, 'endpoints'>,
): Promise<Client> {
  const { connect } = await import('../../src/client/client.ts');
  const { checkEndpoints } = await import('../../src/client/options.ts');
  checkEndpoints(endpointsName, endpoints);
  // Only a client that finds the endpoints itself checks the project's cluster ID.
  return withCommandEnvironment(() => connect(isInProject === true ? undefined : endpoints, options));
}

/**
 * Call it before passing the endpoints on to other clients or processes, which cannot check them.
 *
 * @throws StoreError CONFIG_INVALID; CLUSTER_MISMATCH if only another cluster responds at the endpoints of the project's `dev`
 */
export async function refuseOtherProject(flags: EndpointFlags): Promise<void> {
  if (flags.isInProject !== true) return;
  await using client = await connectNamed(flags, { ...accessOf(flags), onConnection: () => undefined });
  const reports = await client.statusAll({ timeoutMs: PROJECT_CHECK_TIMEOUT_MS });
  if (reports.some((report) => 'status' in report)) return;
  for (const report of reports)
    if ('error' in report && report.error instanceof StoreError && report.error.code === 'CLUSTER_MISMATCH')
      throw report.error;
}
