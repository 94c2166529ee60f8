/**
 * `npm run stress -- streams [--streams N]`: holds idle gRPC subscriptions, and then NDJSON streams in HTTP/2 and
 * in HTTP/1.1, through a real gateway. HTTP/1.1 holds fewer if the open-file limit is too low.
 * Exits with 1 if one is refused, or if another request to the same service fails meanwhile.
 */

import { once } from 'node:events';
import { createServer as createHttp1Server, get } from 'node:http';
import { type ClientHttp2Session, connect, createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { systemLimits } from '../../../src/lib/process/system-limits.ts';
import { GatewayDeployment } from '../../system/processes/gateway/gateway-deployment.ts';
import { formatResourceUsage } from '../aborted/find-leaks.ts';

const STREAMS_PER_SESSION = 500;
/** Number of HTTP/1.1 connections that are opened at once. It fits into the servers' accept backlogs. */
const CONNECTIONS_AT_ONCE = 200;
const flags = scriptFlags('stress -- streams', { streams: { type: 'string', default: '20000' } });
const count = Number(flags.streams);

// Exiting also stops the nodes and the gateway.
process.once('SIGINT', () => process.exit(130));

let arrived = 0;
const service = createServer().on('stream', (stream: ServerHttp2Stream, { ':path': path }) => {
  stream.on('error', () => undefined);
  if (path === '/other') return stream.respond({ ':status': 200 }, { endStream: true });
  arrived++;
  if (path === '/ndjson') stream.respond({ ':status': 200, 'content-type': 'application/x-ndjson' });
});
await once(service.listen(0, '127.0.0.1').unref(), 'listening');
const plain = createHttp1Server({ requestTimeout: 0 }, ({ url }, response) => {
  if (url === '/plain/other') response.end();
  else response.writeHead(200, { 'content-type': 'application/x-ndjson' }).write('{}\n');
});
await once(plain.listen(0, '127.0.0.1').unref(), 'listening');

await using deployment = await GatewayDeployment.start();
const urls = [`http://127.0.0.1:${(service.address() as AddressInfo).port}`];
await deployment.apply({
  routes: [
    { path: '/*', to: 'a' },
    { path: '/plain/*', to: 'plain' },
  ],
  services: {
    a: { urls, protocol: 'grpc' },
    plain: { urls: [`http://127.0.0.1:${(plain.address() as AddressInfo).port}`] },
  },
});

async function report(kind: string, closed: number, path: string, total = count): Promise<void> {
  const { status } = await fetch(`${deployment.url}${path}`);
  console.info(`${kind}: ${total - closed} of ${total} streams are open, and another request got ${status}`);
  console.info(formatResourceUsage(await deployment.first.holdings()));
  if (closed > 0 || status !== 200) process.exitCode = 1;
}

for (const kind of ['grpc', 'ndjson']) {
  const sessions: ClientHttp2Session[] = [];
  let closed = 0;
  arrived = 0;
  for (let sent = 0; sent < count;) {
    const session = connect(deployment.url);
    sessions.push(session);
    const headers = { ':method': 'POST', ':path': `/${kind}`, 'content-type': `application/${kind}` };
    for (const end = Math.min(count, sent + STREAMS_PER_SESSION); sent < end; sent++)
      session
        .request(headers)
        .on('error', () => undefined)
        .on('close', () => closed++)
        .resume()
        .end();
    const hasArrived = (): boolean => arrived + closed >= sent;
    while (!hasArrived()) await new Promise((resolve) => setTimeout(resolve, 10));
  }
  await report(kind, closed, '/other');
  for (const session of sessions) session.destroy();
}

// In HTTP/1.1, a stream takes two sockets, in the gateway and in this process.
const plainCount = Math.min(count, Math.floor(systemLimits().openFiles / 2) - 500);
if (plainCount < count) console.info(`the open-file limit allows only ${plainCount} HTTP/1.1 streams`);
let ended = 0;
const openPlain = (): Promise<unknown> =>
  new Promise((resolve) => {
    get(`${deployment.url}/plain/ndjson`, { agent: false }, (response) => resolve(response.resume()))
      .on('error', resolve)
      .on('close', () => ended++);
  });
for (let sent = 0; sent < plainCount; sent += CONNECTIONS_AT_ONCE)
  await Promise.all(Array.from({ length: Math.min(CONNECTIONS_AT_ONCE, plainCount - sent) }, openPlain));
await report('ndjson in HTTP/1.1', ended, '/plain/other', plainCount);
plain.closeAllConnections();
