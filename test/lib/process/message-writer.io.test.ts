import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { allocateBuffer } from '../../../src/lib/base/buffer-pool.ts';
import { MessageWriter, withScratch } from '../../../src/lib/process/message-writer.ts';
import { until } from '../../support/until.ts';

const SIDES = ['client', 'server'] as const;
/** Lengths around each change of the frame header. */
const LENGTHS = [0, 1, 125, 126, 127, 5_000, 65_534, 65_535, 65_536, 200_000];

interface Link {
  readonly socket: WebSocket;
  readonly tcpSocket: Socket;
  readonly writer: MessageWriter;
  /** The messages that `ws` has received at the other end. */
  readonly received: readonly Buffer[];
}

async function connect(side: (typeof SIDES)[number]): Promise<Link> {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  await once(server, 'listening');
  const client = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const [[accepted, request], [response]] = await Promise.all([
    once(server, 'connection') as Promise<[WebSocket, IncomingMessage]>,
    once(client, 'upgrade') as Promise<[IncomingMessage]>,
    once(client, 'open'),
  ]);
  onTestFinished(() => {
    for (const each of [client, accepted]) each.terminate();
    server.close();
  });
  const [socket, tcpSocket, other] =
    side === 'client' ? [client, response.socket, accepted] : [accepted, request.socket, client];
  const received: Buffer[] = [];
  other.on('message', (data: Buffer) => received.push(data));
  return { socket, tcpSocket, writer: new MessageWriter(socket, tcpSocket, side), received };
}

test.each(SIDES)(
  'queued messages of a %s arrive intact and in order, though their memory is reused',
  async (side) => {
    const { socket, tcpSocket, writer, received } = await connect(side);
    const allocate = withScratch(allocateBuffer);
    const expected = LENGTHS.flatMap((length, at) => [Buffer.alloc(length, at + 1), Buffer.of(at)]);
    let pending = 0;
    tcpSocket.cork();
    for (const [at, length] of LENGTHS.entries()) {
      if (writer.write(new Uint8Array(allocate(length), 0, length).fill(at + 1), () => pending--)) pending++;
      socket.send(Buffer.of(at));
    }
    // Only the first message has nothing queued before it.
    expect(pending).toBe(LENGTHS.length - 1);
    tcpSocket.uncork();
    await until('all messages have arrived', () => received.length === expected.length && pending === 0);
    expect(received.map((data, at) => expected[at]?.equals(data))).toStrictEqual(expected.map(() => true));
  },
);

test('nothing is written after the close frame', async () => {
  const { socket, tcpSocket, writer } = await connect('server');
  socket.close();
  const { bytesWritten } = tcpSocket;
  await new Promise<void>((resolve) => expect(writer.write(Uint8Array.of(1), resolve)).toBe(true));
  expect(tcpSocket.bytesWritten).toBe(bytesWritten);
});
