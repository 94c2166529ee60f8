import { json } from 'node:stream/consumers';
import { errorMessage, StoreError } from '../../lib/base/errors.ts';
import type { CostQuery, NodeCosts } from '../../lib/metrics/node-costs.ts';
import { expectOk } from '../access/request-node.ts';
import type { Client, NodeReport } from '../client.ts';
import { isRefusal } from '../connections/refused-client.ts';
import { distinctNodes } from '../fetch-all-statuses.ts';

/** What one node has responded, or why it has not. */
export type NodeResponse<Body> = { readonly endpoint: string } & (
  | { readonly nodeId: number; readonly role: string; readonly body: Body }
  | { readonly problem: string }
);

export interface NodeReadOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Reads a JSON page of each node that has reported its status, all at once.
 *
 * @throws StoreError if a node rejects the caller
 */
export function readFromNodes<Body>(
  client: Client,
  reports: readonly NodeReport[],
  path: string,
  { timeoutMs, signal: aborted }: NodeReadOptions,
): Promise<readonly NodeResponse<Body>[]> {
  const signal = AbortSignal.any([
    AbortSignal.timeout(timeoutMs),
    ...(aborted === undefined ? [] : [aborted]),
  ]);
  const read = async (report: NodeReport): Promise<NodeResponse<Body>> => {
    const { endpoint } = report;
    if (!('status' in report)) return { endpoint, problem: 'does not respond' };
    const { nodeId, role, version } = report.status;
    try {
      const response = await client.requestNode(endpoint, { method: 'GET', path, signal, member: nodeId });
      if (response.statusCode !== 404)
        return { endpoint, nodeId, role, body: (await json(await expectOk(response))) as Body };
      response.resume();
      return { endpoint, problem: `runs ${version}, which does not report this` };
    } catch (error) {
      if (aborted?.aborted === true || (error instanceof StoreError && isRefusal(error))) throw error;
      return {
        endpoint,
        problem: signal.aborted ? `did not respond within ${timeoutMs} ms` : errorMessage(error),
      };
    }
  };
  return Promise.all(distinctNodes(reports).map(read));
}

/** Reads who has taken each node's time recently. See `readFromNodes`. */
export function readCosts(
  client: Client,
  reports: readonly NodeReport[],
  { by, windowMs, depth }: CostQuery,
  options: NodeReadOptions,
): Promise<readonly NodeResponse<NodeCosts>[]> {
  return readFromNodes(client, reports, `/costs?by=${by}&windowMs=${windowMs}&depth=${depth}`, options);
}
