import { WebSocket } from 'ws';
import { StoreError } from '../../lib/base/errors.ts';
import { encodeClientFrames } from '../../wire/client-codec.ts';
import type { WelcomeFrame } from '../../wire/client-frames.ts';
import { decodeServerFrames } from '../../wire/server-codec.ts';
import { OPERATOR_HEADER } from '../../wire/wire-limits.ts';
import { peerSocketOptions, type PeerSecurity } from './peer-security.ts';

interface FetchWelcomeOptions {
  /** TLS for the connections. Undefined if all connections are plaintext. */
  readonly security?: PeerSecurity | undefined;
  /** Value of the `authorization` header. */
  readonly authorization?: string | undefined;
}

const RESPONSE_BYTES_MAX = 64 * 1024;

/**
 * Asks the server at an address for its node id and the member addresses that it knows. Uses the client protocol,
 * which needs no membership. Resolves to undefined if no node responds in time.
 */
export function fetchWelcomeFrame(
  address: string,
  timeoutMs: number,
  { security, authorization }: FetchWelcomeOptions = {},
): Promise<WelcomeFrame | undefined> {
  return new Promise((resolve) => {
    const socket = new WebSocket(`ws://${address}/client`, {
      perMessageDeflate: false,
      maxPayload: RESPONSE_BYTES_MAX,
      followRedirects: false,
      headers: { [OPERATOR_HEADER]: 'true', ...(authorization !== undefined && { authorization }) },
      ...peerSocketOptions(security, address, undefined),
    });
    const timer = setTimeout(() => socket.terminate(), timeoutMs);
    socket.on('open', () =>
      socket.send(encodeClientFrames([{ kind: 'hello', clusterId: undefined, client: 'kvorum node' }])),
    );
    socket.on('message', (data: Buffer) => {
      resolve(welcomeIn(data));
      socket.close();
    });
    socket.on('error', () => undefined);
    socket.on('close', () => {
      clearTimeout(timer);
      resolve(undefined);
    });
  });
}

function welcomeIn(message: Uint8Array): WelcomeFrame | undefined {
  try {
    return decodeServerFrames(message).find((frame) => frame.kind === 'welcome');
  } catch (error) {
    if (error instanceof StoreError) return undefined;
    throw error;
  }
}
