import type { IncomingMessage } from 'node:http';
import { WebSocket } from 'ws';
import { StoreError } from '../../lib/base/errors.ts';
import { PROTOCOL_VERSION } from '../../lib/base/version.ts';
import { CLUSTER_NUMBER_HEADER, IDENTIFY_HEADER, PROTOCOL_HEADER } from '../../wire/wire-limits.ts';
import { connectFailure } from '../access/connect-failure.ts';
import type { OpenSocket } from '../access/request-node.ts';

/**
 * Asks the node at an endpoint for its cluster's number, without credentials. The request has the form of a
 * handshake, which is where a node looks for `IDENTIFY_HEADER`.
 *
 * @throws StoreError UNREACHABLE if no node responds, or a TLS error
 */
export function fetchClusterNumber(endpoint: string, open: OpenSocket): Promise<number> {
  return new Promise((resolve, reject) => {
    const socket = new WebSocket(`ws://${endpoint}/client`, {
      perMessageDeflate: false,
      followRedirects: false,
      headers: {
        [PROTOCOL_HEADER]: String(PROTOCOL_VERSION),
        [IDENTIFY_HEADER]: 'true',
        ...(open.host !== undefined && { host: open.host }),
      },
      createConnection: (request: unknown) => open(request),
    });
    const onResponse = ({ headers, statusCode }: IncomingMessage): void => {
      const clusterNumber = Number(headers[CLUSTER_NUMBER_HEADER]);
      if (Number.isSafeInteger(clusterNumber)) resolve(clusterNumber);
      else reject(new StoreError('UNREACHABLE', `Unexpected server response: ${statusCode}`));
      socket.terminate();
    };
    socket.on('upgrade', onResponse);
    socket.on('unexpected-response', (_, response) => onResponse(response));
    socket.on('error', (error) => reject(connectFailure(error)));
  });
}
