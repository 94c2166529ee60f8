import { once } from 'node:events';
import { createServer, type RequestListener, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import {
  type handleBidiStreamingCall,
  type handleUnaryCall,
  Server,
  ServerCredentials,
  status,
} from '@grpc/grpc-js';
import { WebSocketServer } from 'ws';

/** A running instance of a service. */
export interface Instance {
  readonly url: string;
  /** Stops the instance, and resolves when it has stopped. */
  end(): Promise<void>;
}

/** Starts an instance that calls `onResponse` for each response. */
export type StartInstance = (onResponse: () => void) => Promise<Instance>;

const PICTURE = Buffer.from('R0lGODlhAQABAIAAAAAAAP///yH5BAEAAAAALAAAAAABAAEAAAIBRAA7', 'base64');
/** Browsers open at most six connections in HTTP/1.1, and each of these streams would take one. */
const EVENT_STREAMS = 8;
const PICTURES = 200;
const PAGE = `<!doctype html><link rel="icon" href="data:,"><script>
  const heard = Array.from({ length: ${EVENT_STREAMS} }, () => new Set());
  for (const names of heard) new EventSource('events').onmessage = ({ data }) => names.add(data);
</script>${Array.from({ length: PICTURES }, (_, at) => `<img src="picture?${at}">`).join('')}`;

/** More connections than the gateway opens at the same time. */
const CONNECTIONS_MAX = 500;

/**
 * Starts an instance that serves a page. It stops with a graceful shutdown, as in a deployment, after responding to all
 * requests.
 */
export const startWeb: StartInstance = async (onResponse) => {
  const streams = new Set<ServerResponse>();
  const { url, server } = await listen((request, response) => {
    onResponse();
    const path = request.url?.split('?')[0];
    response.setHeader('cache-control', 'no-store');
    if (path === '/web/page') response.setHeader('content-type', 'text/html').end(PAGE);
    else if (path === '/web/picture') response.setHeader('content-type', 'image/gif').end(PICTURE);
    else if (path === '/web/refusal') response.writeHead(403).end('no');
    else if (path === '/web/events') {
      streams.add(response);
      response.setHeader('content-type', 'text/event-stream').write(`retry: 1\ndata: ${url}\n\n`);
    } else request.pipe(response);
  });
  new WebSocketServer({ server }).on('connection', (socket) => {
    socket.send('hello');
    socket.close();
  });
  const end = async (): Promise<void> => {
    // The gateway may have sent requests before it learned of the shutdown. Node accepts one connection per event-loop turn.
    for (let turn = 0; turn < CONNECTIONS_MAX; turn++)
      await new Promise((resolve) => void setImmediate(resolve));
    for (const stream of streams) stream.end();
    await new Promise((resolve) => server.close(resolve));
  };
  return { url, end };
};

/** Starts an instance that stops as if it were killed, with requests in flight. */
export const startCrashing: StartInstance = async (onResponse) => {
  const { url, server } = await listen((_, response) => {
    onResponse();
    response.end('ok');
  });
  const end = async (): Promise<void> => {
    server.close();
    server.closeAllConnections();
  };
  return { url, end };
};

/** Protobuf definition of the service of `startEcho`, for clients that need one. */
export const ECHO_DEFINITION = `syntax = "proto3";
package echo;
message Word { string text = 1; }
service Echo {
  rpc Say(Word) returns (Word);
  rpc Talk(stream Word) returns (stream Word);
}
`;

const same = (bytes: Buffer): Buffer => bytes;
const bytes = {
  requestSerialize: same,
  requestDeserialize: same,
  responseSerialize: same,
  responseDeserialize: same,
};

const refuse: handleBidiStreamingCall<Buffer, Buffer> = (call) =>
  void call.emit('error', { code: status.PERMISSION_DENIED, details: 'not you' });

/** Starts a gRPC instance that echoes all messages. */
export const startEcho: StartInstance = async (onResponse) => {
  const server = new Server();
  const say: handleUnaryCall<Buffer, Buffer> = ({ request }, done) => {
    onResponse();
    done(null, request);
  };
  const talk: handleBidiStreamingCall<Buffer, Buffer> = (call) => {
    onResponse();
    call.on('data', (word: Buffer) => call.write(word)).on('end', () => call.end());
  };
  server.addService(
    {
      say: { path: '/echo.Echo/Say', requestStream: false, responseStream: false, ...bytes },
      talk: { path: '/echo.Echo/Talk', requestStream: true, responseStream: true, ...bytes },
      refuse: { path: '/echo.Echo/Refuse', requestStream: true, responseStream: true, ...bytes },
    },
    { say, talk, refuse },
  );
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    ),
  );
  const end = (): Promise<void> => new Promise((resolve) => server.tryShutdown(() => resolve()));
  return { url: `http://127.0.0.1:${port}`, end };
};

async function listen(
  handler: RequestListener,
): Promise<{ readonly url: string; readonly server: ReturnType<typeof createServer> }> {
  const server = createServer(handler).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, server };
}
