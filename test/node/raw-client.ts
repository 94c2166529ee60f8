import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { SecureContextOptions } from 'node:tls';
import { WebSocket } from 'ws';
import { encodeClientFrames } from '../../src/wire/client-codec.ts';
import type { ClientFrame, ServerFrame } from '../../src/wire/frames.ts';
import { decodeServerFrames } from '../../src/wire/server-codec.ts';
import { until } from '../support/until.ts';

/**
 * Opens a WebSocket, over TLS if certificates are given. Skips host verification, since the node certificates name no hosts.
 */
export function webSocketTo(
  address: string,
  path: string,
  headers: Readonly<Record<string, string>>,
  tls?: SecureContextOptions,
): WebSocket {
  const scheme = tls === undefined ? 'ws' : 'wss';
  const options = { perMessageDeflate: false, headers, ...tls, checkServerIdentity: () => undefined };
  return new WebSocket(`${scheme}://${address}${path}`, options);
}

/** A client that sends exactly the frames that a test gives it, over a real socket. */
export class RawClient {
  readonly frames: ServerFrame[] = [];
  readonly socket: WebSocket;
  closed: { readonly code: number } | undefined;
  #request = 0;

  constructor(
    address: string,
    path = '/client',
    headers: Readonly<Record<string, string>> = {},
    tls?: SecureContextOptions,
  ) {
    this.socket = webSocketTo(address, path, headers, tls);
    this.socket.on('message', (data: Buffer) => this.frames.push(...decodeServerFrames(data)));
    this.socket.on('close', (code) => (this.closed = { code }));
    this.socket.on('error', () => undefined);
  }

  static async open(
    address: string,
    headers: Readonly<Record<string, string>> = {},
    tls?: SecureContextOptions,
  ): Promise<RawClient> {
    const client = new RawClient(address, '/client', headers, tls);
    await client.opened();
    client.send({ kind: 'hello', clusterId: undefined, client: 'raw' });
    await client.next('welcome');
    return client;
  }

  async opened(): Promise<void> {
    await until('the socket is open', () => this.socket.readyState !== WebSocket.CONNECTING || undefined);
  }

  send(...frames: readonly ClientFrame[]): void {
    this.socket.send(encodeClientFrames(frames));
  }

  sendBytes(bytes: Uint8Array): void {
    this.socket.send(bytes);
  }

  /** Waits for the next frame of this kind, and removes it from `frames`. */
  next<K extends ServerFrame['kind']>(kind: K): Promise<Extract<ServerFrame, { kind: K }>> {
    return until(`a ${kind} frame, after ${JSON.stringify(this.frames).slice(0, 500)}`, () => {
      const at = this.frames.findIndex((frame) => frame.kind === kind);
      return at < 0 ? undefined : (this.frames.splice(at, 1)[0] as Extract<ServerFrame, { kind: K }>);
    });
  }

  /** Sends a command or query, and returns its response. Rejects if the connection closes first. */
  async ask(
    frame:
      | Omit<Extract<ClientFrame, { kind: 'command' }>, 'request'>
      | Omit<Extract<ClientFrame, { kind: 'query' }>, 'request'>,
  ): Promise<Extract<ServerFrame, { kind: 'result' | 'error' }>> {
    const request = ++this.#request;
    this.send({ ...frame, request });
    return until(`an answer to ${frame.kind} ${request}`, () => {
      const at = this.frames.findIndex(
        (reply) => (reply.kind === 'result' || reply.kind === 'error') && reply.request === request,
      );
      if (at >= 0) return this.frames.splice(at, 1)[0] as Extract<ServerFrame, { kind: 'result' | 'error' }>;
      if (this.closed !== undefined) throw new Error(`the connection closed before response ${request}`);
      return undefined;
    });
  }

  async end(): Promise<{ readonly code: number }> {
    return until('the connection is closed', () => this.closed);
  }

  close(): void {
    this.socket.terminate();
  }
}

/** Returns the status and reason with which a node rejects a WebSocket upgrade. */
export async function refusalOf(
  address: string,
  headers: Readonly<Record<string, string>>,
): Promise<readonly [number, string]> {
  const { socket } = new RawClient(address, '/client', headers);
  const [, response] = (await once(socket, 'unexpected-response')) as [unknown, IncomingMessage];
  let text = '';
  for await (const chunk of response) text += String(chunk);
  const { error } = JSON.parse(text) as { readonly error: { readonly message: string } };
  return [response.statusCode ?? 0, error.message];
}
