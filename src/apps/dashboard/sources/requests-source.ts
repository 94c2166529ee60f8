import type { Client } from '../../../client/client.ts';
import { GATEWAY_NAME } from '../../../service/gateway-name.ts';
import { findRequest, lastRequests } from '../../../service/requests/find-requests.ts';
import { requestTree } from '../../../service/requests/request-tree.ts';
import { truncateNote } from '../view/truncate-note.ts';
import type { TracedRequest, RequestsData } from './requests-data.ts';
import { polled, type ViewSource } from './view-source.ts';

const POLL_INTERVAL_MS = 2_000;
const REQUESTS_MAX = 1_000;
/** Maximum number of unresponsive gateways that are listed. */
const SILENT_MAX = 5;
const ROWS_MAX = 500;

/** Polls the requests that failed or were slow, and reads the trace of the request in the `id` parameter. */
export const followRequests: ViewSource = (context) => {
  const id = context.query.get('id') ?? '';
  // Reading a trace queries all processes, so it is done only once.
  let followed: TracedRequest | false = false;
  return polled(POLL_INTERVAL_MS, async ({ client, signal }): Promise<RequestsData> => {
    if (id !== '' && followed === false) followed = await readTrace(id, client);
    const { requests, silent } = await lastRequests(client, REQUESTS_MAX);
    const gateways = await client.registry.lookup(GATEWAY_NAME, { signal, consistency: 'stale' });
    return {
      requests,
      hasNoGateway: gateways.length === 0,
      silent: silent
        .slice(0, SILENT_MAX)
        .map(({ instance, reason }) => truncateNote(`${instance}: ${reason}`)),
      followed,
    };
  })(context);
};

async function readTrace(id: string, client: Client): Promise<TracedRequest> {
  const { requests } = await findRequest(client, id);
  return {
    id,
    rows: requestTree(requests).slice(0, ROWS_MAX),
    errors: requests.flatMap(({ service, error }) => (error === undefined ? [] : [`${service}: ${error}`])),
  };
}
