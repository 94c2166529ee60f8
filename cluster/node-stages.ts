import { text } from 'node:stream/consumers';
import { expectOk } from '../src/client/access/request-node.ts';
import type { Client } from '../src/client/client.ts';
import { isRefusal } from '../src/client/connections/refused-client.ts';
import { StoreError } from '../src/lib/base/errors.ts';
import type { StageReport } from '../src/node/metrics/stage-histograms.ts';

const RESPONSE_TIMEOUT_MS = 1_000;

/**
 * Fetches a node's per-stage latencies of a put; undefined if it does not respond in time.
 *
 * @throws StoreError if the node rejects the caller
 */
export async function fetchStages(
  client: Client,
  endpoint: string,
  member?: number,
): Promise<readonly StageReport[] | undefined> {
  const signal = AbortSignal.timeout(RESPONSE_TIMEOUT_MS);
  try {
    const response = await client.requestNode(endpoint, { method: 'GET', path: '/stages', signal, member });
    return JSON.parse(await text(await expectOk(response))) as readonly StageReport[];
  } catch (error) {
    if (error instanceof StoreError && isRefusal(error)) throw error;
    return undefined; // the node is down
  }
}
