import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { delayConnection } from '../../bench/network/delay-connection.ts';
import { DelayingProxy } from '../../bench/network/delaying-proxy.ts';
import { freePorts } from '../support/free-ports.ts';
import { refusingPorts } from '../support/refusing-ports.ts';
import { StoppedClock } from '../support/stopped-clock.ts';
import { until } from '../support/until.ts';

const RTT_MS = 4;
const HOUR_MS = 3_600_000;

const echo = (socket: Socket): void => void socket.pipe(socket);

async function listen(onConnection: (socket: Socket) => void): Promise<number> {
  const server = createServer({ allowHalfOpen: true }, (socket) =>
    onConnection(socket.on('error', () => undefined)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

function dial(port: number): Socket {
  const socket = connect(port, '127.0.0.1');
  onTestFinished(() => void socket.destroy());
  return socket;
}

async function dialDistant(serverPort: number): Promise<Socket> {
  return dial(await listen((caller) => delayConnection(caller, serverPort, RTT_MS)));
}

/** Advances the clock until the socket emits the event. Returns the round trips that passed; a slow host only adds some. */
async function roundTripsUntil(socket: Socket, event: string, clock: StoppedClock): Promise<number> {
  const startMs = clock.nowMs;
  let roundTrips: number | undefined;
  socket.once(event, () => (roundTrips = (clock.nowMs - startMs) / RTT_MS));
  return until(`the event ${event}`, () => {
    clock.advance(1);
    return roundTrips;
  });
}

async function proxyToEcho(rttMs: number): Promise<number> {
  const proxy = new DelayingProxy(rttMs);
  onTestFinished(() => proxy.close());
  const [port = 0] = await freePorts(1);
  await proxy.add({ port, serverPort: await listen(echo), peerPrefix: 'peer' });
  return port;
}

test('a response and a close take a round trip each, and a new connection one more', async () => {
  using clock = StoppedClock.ofServers();
  const socket = await dialDistant(await listen(echo));
  socket.write('first');
  expect(await roundTripsUntil(socket, 'data', clock)).toBeGreaterThanOrEqual(2);
  socket.write('second');
  expect(await roundTripsUntil(socket, 'data', clock)).toBeGreaterThanOrEqual(1);
  expect(await roundTripsUntil(socket.end(), 'close', clock)).toBeGreaterThanOrEqual(1);
});

test('a refusal arrives after a round trip', async () => {
  const { ports, release } = await refusingPorts(1);
  onTestFinished(release);
  using clock = StoppedClock.ofServers();
  const socket = await dialDistant(ports[0] ?? 0);
  expect(await roundTripsUntil(socket, 'error', clock)).toBeGreaterThanOrEqual(1);
});

test('a reset arrives as a reset, after half a round trip', async () => {
  let accepted: Socket | undefined;
  const socket = await dialDistant(await listen((each) => (accepted = each).write('hello')));
  await once(socket, 'data');
  using clock = StoppedClock.ofServers();
  accepted?.resetAndDestroy();
  expect(await roundTripsUntil(socket, 'error', clock)).toBeGreaterThanOrEqual(0.5);
  expect(socket.errored).toMatchObject({ code: 'ECONNRESET' });
});

test('more than a window of data arrives in order, before the close', async () => {
  const sent = Buffer.concat([Buffer.from('peer'), randomBytes(20 * 1024 * 1024)]);
  const received = await buffer(dial(await proxyToEcho(100)).end(sent));
  expect(received.equals(sent)).toBe(true);
});

test('on a shared port, a client overtakes a peer', async () => {
  const port = await proxyToEcho(HOUR_MS);
  const peer = dial(port).end('peer');
  expect(await text(dial(port).end('client'))).toBe('client');
  expect(peer.bytesRead).toBe(0);
});
