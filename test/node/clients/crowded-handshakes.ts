import { connect, type ConnectionOptions } from 'node:tls';

export const UPGRADE: readonly string[] = [
  'connection: upgrade',
  'upgrade: websocket',
  'sec-websocket-version: 13',
  'sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==',
];

export const CLAIMS: readonly string[] = [
  'kvorum-caller-address: ::1',
  'kvorum-caller-identity: kvorum:///user/root',
];

export function requestText(path: string, headers: readonly string[]): string {
  return [`GET ${path} HTTP/1.1`, 'host: node', ...headers, '', ''].join('\r\n');
}

/** Writes each text after the previous one's response. Returns the statuses until the connection is upgraded or closed. */
export async function statusesOf(
  address: string,
  tls: ConnectionOptions,
  ...texts: string[]
): Promise<number[]> {
  const [host, port] = address.split(':');
  const socket = connect({ host, port: Number(port), checkServerIdentity: () => undefined, ...tls });
  socket.write(texts.shift()!);
  let received = '';
  for await (const bytes of socket) {
    received += bytes;
    if (received.includes('HTTP/1.1 101') || /connection: close/i.test(received)) break;
    if (texts.length > 0) socket.write(texts.shift()!);
  }
  return Array.from(received.matchAll(/HTTP\/1\.1 (\d+)/g), ([, status]) => Number(status));
}

/**
 * Asks a node to relay anonymous handshakes with about as many headers as Node.js keeps. Returns those that got access.
 * A late `content-length` may reach only the member, which then takes the handshake for a plain request.
 */
export async function admittedHandshakes(address: string, member: number, ca: string): Promise<string[]> {
  const admitted: string[] = [];
  const second = requestText('/status', [...CLAIMS, 'connection: close']);
  for (const count of [0, 992, 993, 994, 995, 996, 1000, 1030])
    for (const last of [[], ['content-length: 1']]) {
      const headers = [...UPGRADE, `kvorum-member: ${member}`, ...Array(count).fill('x: 1'), ...last];
      const statuses = await statusesOf(address, { ca }, `${requestText('/client', headers)}.`, second);
      if (statuses.length === 0 || statuses.some((status) => status < 400 || status >= 500))
        admitted.push(`${count} headers and [${last.join()}]: ${statuses.join()}`);
    }
  return admitted;
}
