/** How an instance confirms to its callers, without the registry, that it is the registered one and ready. */

import { hash } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import type { Instance } from '../../http/balancing/instance.ts';
import { RunningTimer } from '../../http/sockets/running-timer.ts';
import { sendRequest } from '../../lib/process/send-request.ts';
import { formatHostPort } from '../../lib/text/format-host-port.ts';

/** Path at which an instance lists the confirmation of each service for which it is ready. Also a valid gRPC method. */
export const CONFIRMATION_PATH = '/_kvorum/confirmation';

/** Metadata field with another port, at which `kvorum run` confirms for its program over plain HTTP. */
export const CONFIRMATION_PORT_FIELD = 'confirmationPort';

const TIMEOUT_MS = 1_000;
const RESPONSE_BYTES_MAX = 65_536;
const GRPC_HEADERS = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' };
const EMPTY_GRPC_MESSAGE = new Uint8Array(5);

/** Returns a digest, which reveals no names to external callers. */
export function confirmationOf(service: string, id: string): string {
  return hash('sha256', `${service}/${id}`);
}

/**
 * Resolves to whether the process at an instance's address confirms; to undefined if it does not respond.
 *
 * @param tls - undefined for an instance without TLS
 */
export async function requestConfirmation(
  service: string,
  instance: Instance,
  tls: ConnectionOptions | undefined,
): Promise<boolean | undefined> {
  const { id, address, port } = instance;
  const { protocol, [CONFIRMATION_PORT_FIELD]: otherPort } = instance.meta;
  if (otherPort !== undefined)
    return requestConfirmation(service, { ...instance, port: Number(otherPort), meta: {} }, undefined);
  const over = new AbortController();
  const { signal } = over;
  using _timer = new RunningTimer(TIMEOUT_MS, () => over.abort());
  try {
    const url = new URL(
      CONFIRMATION_PATH,
      `${tls === undefined ? 'http' : 'https'}://${formatHostPort(address, port)}`,
    );
    const response =
      protocol === 'h2' || protocol === 'grpc'
        ? sendHttp2(url, protocol, openSocket({ host: address, port }, tls), signal)
        : await sendRequest({ url, ...tls, agent: false, signal });
    let text = '';
    for await (const part of response) {
      text += String(part);
      if (text.length > RESPONSE_BYTES_MAX) break;
    }
    return text.includes(confirmationOf(service, id));
  } catch {
    return undefined;
  } finally {
    over.abort();
  }
}

function openSocket(
  target: { readonly host: string; readonly port: number },
  tls: ConnectionOptions | undefined,
): Socket {
  return tls === undefined ? connect(target) : connectTls({ ...target, ...tls, ALPNProtocols: ['h2'] });
}

function sendHttp2(url: URL, protocol: 'h2' | 'grpc', socket: Socket, signal: AbortSignal): Readable {
  // Destroy the socket directly: the HTTP/2 session would close it gracefully, and so wait for a frozen instance.
  signal.addEventListener('abort', () => socket.destroy());
  const session = process.getBuiltinModule('node:http2').connect(url, { createConnection: () => socket });
  const stream = session.request(
    { ':path': url.pathname, ...(protocol === 'grpc' && GRPC_HEADERS) },
    { signal },
  );
  // Errors up to the end of the response reach the code that reads the stream. Ignore later ones, which would otherwise
  // crash the process.
  for (const emitter of [session, stream]) emitter.on('error', () => undefined);
  return protocol === 'grpc' ? stream.end(EMPTY_GRPC_MESSAGE) : stream;
}
