/** Failure detection on a client's connection. */

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { connect } from '../../../src/client/client.ts';
import { Link } from '../../../src/client/connections/link.ts';
import { clientSettings } from '../../../src/client/options.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { decodeClientFrames } from '../../../src/wire/client-codec.ts';
import { encodeServerFrames } from '../../../src/wire/server-codec.ts';
import { HEARTBEAT_HEADER, PROTOCOL_HEADER } from '../../../src/wire/wire-limits.ts';
import { until } from '../../support/until.ts';

interface Silent {
  readonly endpoint: string;
  /** Number of pings that the node received and left unanswered. */
  pings: number;
}

/** Starts a node that welcomes clients and then stays silent. It may advertise a heartbeat interval. */
async function silentNode(heartbeatMs?: number): Promise<Silent> {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0, path: '/client' });
  onTestFinished(() => server.close());
  await once(server, 'listening');
  const node: Silent = { endpoint: `127.0.0.1:${(server.address() as AddressInfo).port}`, pings: 0 };
  server.on('headers', (headers) => {
    headers.push(`${PROTOCOL_HEADER}: ${PROTOCOL_VERSION}`);
    if (heartbeatMs !== undefined) headers.push(`${HEARTBEAT_HEADER}: ${heartbeatMs}`);
  });
  server.on('connection', (socket) =>
    socket.on('message', (data: Buffer) => {
      for (const { kind } of decodeClientFrames(data)) {
        if (kind === 'ping') node.pings++;
        else socket.send(encodeServerFrames([WELCOME]));
      }
    }),
  );
  return node;
}

const WELCOME = { kind: 'welcome', clusterId: 'c', nodeId: 1, members: [], leader: undefined } as const;

/** Connects to a node. Resolves to the reason once the client drops the connection. */
function lost({ endpoint }: Silent, silenceMaxMs: number): Promise<StoreError> {
  const settings = clientSettings({ endpoints: endpoint, pingIntervalMs: 20, silenceMaxMs });
  return new Promise((resolve) => {
    const link = new Link(endpoint, settings, {
      onWelcome: () => undefined,
      onFrames: () => undefined,
      onDrain: () => undefined,
      onRefused: () => undefined,
      onDown: (_link, error) => resolve(error),
    });
    onTestFinished(() => link.close());
  });
}

test('a client gives up on a port that accepts connections but sends nothing', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const endpoint = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const reasons: string[] = [];
  const client = connect(endpoint, {
    handshakeTimeoutMs: 50,
    onConnection: (event) => 'reason' in event && reasons.push(event.reason),
  });
  onTestFinished(() => client.close());
  client.kv.get('a').catch(() => undefined);
  await until('the end of two attempts', () => reasons.length > 1 || undefined);
  expect(reasons[0]).toBe('no response in 50 ms');
});

test('a client pings only nodes that do not advertise heartbeats', async () => {
  const [promising, other] = [await silentNode(60_000), await silentNode()];
  void lost(promising, 600_000);
  void lost(other, 600_000);
  await until('many pings to the other node', () => other.pings > 20 || undefined);
  expect(promising.pings).toBe(0);
});

test('a client pings a node whose heartbeats are late, and then disconnects', async () => {
  const node = await silentNode(50);
  expect(await lost(node, 400)).toMatchObject({ code: 'UNREACHABLE', message: 'no heartbeat for 400 ms' });
  expect(node.pings).toBeGreaterThan(0);
});
