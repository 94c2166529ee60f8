import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { NO_STAGES } from '../../../src/lib/metrics/stages.ts';
import {
  ClientConnection,
  type ClientConnectionHandler,
} from '../../../src/node/clients/client-connection.ts';
import { CLIENT_LIMITS, type ClientLimits } from '../../../src/node/clients/client-limits.ts';
import { MessageMemory } from '../../../src/node/clients/message-memory.ts';
import { type Receiver, SendBudget } from '../../../src/node/clients/send-budget.ts';
import type { ClientTraits } from '../../../src/node/listener.ts';
import { encodeClientFrames } from '../../../src/wire/client-codec.ts';
import type { ServerFrame } from '../../../src/wire/frames.ts';

export const HELLO: Uint8Array = encodeClientFrames([{ kind: 'hello', clusterId: undefined, client: 'a' }]);

const SERVER = new WebSocketServer({ noServer: true, clientTracking: false, perMessageDeflate: false });
const UPGRADE = {
  method: 'GET',
  headers: {
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': `${'A'.repeat(22)}==`,
  },
} as IncomingMessage;
const CLIENT: ClientTraits = {
  isOperator: false,
  isStandby: false,
  protocol: PROTOCOL_VERSION,
  principal: { user: 'a', address: '127.0.0.1', revalidate: () => undefined },
};
const ignore = (): void => undefined;

/** Returns a reply with a value of this many bytes. */
export function resultOf(bytes: number): ServerFrame {
  return {
    kind: 'result',
    request: 1,
    result: new Uint8Array(bytes),
    revision: 1,
    index: 1,
    staleMs: undefined,
  };
}

/** A node's `ClientConnection` on a real WebSocket, without a network. The test decides when the client reads. */
export class MemoryConnection {
  readonly socket: ThrottledSocket = new ThrottledSocket();
  readonly sendBudget: SendBudget;
  readonly connection: ClientConnection;
  /** Resolves when the WebSocket has closed. */
  readonly closed: Promise<unknown>;
  /** The error of each close that the connection has reported. */
  readonly errors: (StoreError | undefined)[] = [];

  /** The handler, whose callbacks a test may replace. */
  readonly handler: ClientConnectionHandler;

  constructor(changes: Partial<ClientLimits>) {
    const limits = { ...CLIENT_LIMITS, ...changes };
    const receivers = new Set<Receiver>();
    this.sendBudget = new SendBudget(receivers, limits);
    this.handler = {
      sendBudget: this.sendBudget,
      messages: new MessageMemory(),
      onHello: () => ({ kind: 'welcome', clusterId: 'c', nodeId: 1, members: [], leader: 1 }),
      onRequest: (connection) => connection.push(resultOf(0)),
      onStandby: ignore,
      onSlow: ignore,
      onUnencodable: () => [],
      onGone: ignore,
      onClose: (connection, error) => {
        receivers.delete(connection);
        this.errors.push(error);
      },
    };
    let webSocket!: WebSocket;
    SERVER.handleUpgrade(UPGRADE, this.socket, Buffer.alloc(0), (upgraded) => (webSocket = upgraded));
    const tcpSocket = this.socket as Duplex as Socket;
    this.connection = new ClientConnection(webSocket, tcpSocket, CLIENT, this.handler, limits, NO_STAGES);
    this.closed = new Promise((resolve) => webSocket.once('close', resolve));
    receivers.add(this.connection);
  }

  /** Delivers a message of the client, as one binary WebSocket frame with the all-zero mask. */
  receive(message: Uint8Array): void {
    const head = Buffer.of(0x82, 0xff, ...new Uint8Array(12));
    head.writeUInt32BE(message.length, 6);
    this.socket.bytesRead += message.length;
    this.socket.push(Buffer.concat([head, message]));
  }
}

/** Like TCP, completes a write at once if it fits the send buffer, and otherwise once the peer has read enough. */
class ThrottledSocket extends Duplex {
  bytesRead = 0;
  /** The first byte of the latest write, which is that of a WebSocket frame unless the write is a payload. */
  lastHeader: number | undefined;
  /** Free bytes of the send buffer; negative while a write is pending. */
  #freeBytes = 1_000;
  #onWritten: (() => void) | undefined;

  /** Lets the peer read this many bytes. */
  drain(bytes: number): void {
    this.#freeBytes += bytes;
    if (this.#freeBytes < 0) return;
    const onWritten = this.#onWritten;
    this.#onWritten = undefined;
    onWritten?.();
  }

  override _read(): void {
    // `MemoryConnection` pushes the input.
  }

  override _write(chunk: Buffer, _: unknown, done: () => void): void {
    this.lastHeader = chunk[0] ?? this.lastHeader;
    this.#onWritten = done;
    this.drain(-chunk.length);
  }
}
