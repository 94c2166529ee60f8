import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, isIPv6, type Server, type Socket as Connection } from 'node:net';
import { networkInterfaces } from 'node:os';
import { StoreError } from '../../../lib/base/errors.ts';
import { ConnectionBoundary } from '../../../lib/process/connection-boundary.ts';
import type { CallerOrigin } from '../../../lib/process/is-trusted-caller.ts';
import type { HostPort } from '../../../service/registry/reachable-address.ts';
import type { CallerGuard } from '../../shared/caller-guard.ts';
import { MESSAGE_BYTES_MAX, MessageWriter } from './message-writer.ts';
import { type ParsedQuery, readMessage } from './read-message.ts';
import { type DnsResponse, RCODES } from './records.ts';
import type { Recursors } from './recursors.ts';
import type { Zone } from './zone.ts';

/** Maximum size of a UDP response for clients that do not advertise one with EDNS. */
const UDP_BYTES_DEFAULT = 512;
const CONNECTIONS_MAX = 1_000;
/** Time in ms after which an idle connection is closed. */
const IDLE_MS = 10_000;
/** Size of the UDP receive buffer, which holds packets that arrive while others are processed. */
const RECEIVE_BUFFER_BYTES = 4 * 1_024 * 1_024;

export interface DnsServer {
  readonly hostPort: HostPort;
  close(): Promise<void>;
}

export interface DnsOptions {
  readonly hostPort: HostPort;
  readonly zone: Zone;
  readonly recursors: Recursors;
  readonly guard: Pick<CallerGuard, 'serves'>;
  readonly onBug: (error: unknown) => void;
}

/**
 * Serves DNS over UDP and TCP on one address.
 *
 * @throws StoreError PORT_IN_USE
 */
export async function serveDns({ hostPort, zone, recursors, guard, onBug }: DnsOptions): Promise<DnsServer> {
  const { tcp, udp, port } = await openPorts(hostPort);
  const boundary = new ConnectionBoundary({ onError: (error) => onBug(error) });
  const writer = new MessageWriter();
  const handleQuery = async (
    bytes: Buffer,
    from: CallerOrigin['socket'],
    isTcp: boolean,
  ): Promise<Buffer | undefined> => {
    const message = readMessage(bytes);
    if (message === undefined) return undefined;
    if (!guard.serves(from))
      return writer.write(message, { rcode: RCODES.refused, items: [] }, UDP_BYTES_DEFAULT, false);
    const isQuestion = message.kind === 'question' || message.kind === 'strange';
    const isForeign = isQuestion && !zone.owns(message.labels.join('.'));
    const response = isForeign
      ? { rcode: RCODES.refused, items: [] }
      : await respondTo(message, zone, boundary);
    // Also forward a reverse lookup without a match, because the agent knows only the cluster's addresses.
    const isUnknown =
      isForeign ||
      (isQuestion && response.rcode !== RCODES.ok && message.labels.at(-1)?.toLowerCase() === 'arpa');
    if (isUnknown && recursors.exist && message.wantsRecursion) {
      const found = await recursors.forward(bytes, isTcp);
      if (found !== undefined) return found;
      return writer.write(message, { rcode: RCODES.failed, items: [] }, UDP_BYTES_DEFAULT, true);
    }
    const bytesMax = isTcp ? MESSAGE_BYTES_MAX : Math.max(UDP_BYTES_DEFAULT, message.payloadBytes ?? 0);
    return writer.write(message, response, bytesMax, recursors.exist);
  };
  const ownAddresses = new Set(
    Object.values(networkInterfaces()).flatMap((each = []) => each.map(({ address }) => address)),
  );
  // A response that cannot be sent is treated like a lost packet.
  udp.on('error', () => undefined);
  udp.on('message', (bytes: Buffer, from: RemoteInfo) => {
    // A datagram does not show to which of the host's addresses it was sent.
    const localAddress = ownAddresses.has(from.address) ? from.address : undefined;
    void handleQuery(bytes, { remoteAddress: from.address, localAddress }, false)
      .then((found) => found !== undefined && udp.send(found, from.port, from.address))
      .catch((error: unknown) => boundary.report(error));
  });
  const connections = new Set<Connection>();
  tcp.on('connection', (connection) => {
    connections.add(connection);
    connection.once('close', () => connections.delete(connection));
    serveConnection(connection, (bytes) => handleQuery(bytes, connection, true), boundary);
  });
  return {
    hostPort: { address: hostPort.address, port },
    close: async () => {
      const closed = [once(udp, 'close'), once(tcp, 'close')];
      udp.close();
      tcp.close();
      for (const connection of connections) connection.destroy();
      await Promise.all(closed);
    },
  };
}

async function respondTo(
  message: ParsedQuery,
  zone: Zone,
  boundary: ConnectionBoundary,
): Promise<DnsResponse> {
  const { kind, name, type } = message;
  if (kind === 'malformed') return { rcode: RCODES.malformed, items: [] };
  if (kind === 'other') return { rcode: RCODES.unknownRequest, items: [] };
  if (kind === 'strange') return { rcode: RCODES.noName, items: [] };
  try {
    return await zone.respond(name, type);
  } catch (error) {
    // A StoreError is not a bug: it occurs when the store is unavailable and permissions cannot be checked.
    if (!(error instanceof StoreError)) boundary.report(error);
    return { rcode: RCODES.failed, items: [] };
  }
}

/** Serves DNS over TCP, where each message has a length prefix. Responses may be sent in any order. */
function serveConnection(
  connection: Connection,
  handleQuery: (bytes: Buffer) => Promise<Buffer | undefined>,
  boundary: ConnectionBoundary,
): void {
  let rest = Buffer.alloc(0);
  connection.setTimeout(IDLE_MS, () => connection.destroy());
  connection.on('error', () => connection.destroy());
  connection.on('data', (bytes: Buffer) => {
    rest = Buffer.concat([rest, bytes]);
    while (rest.length >= 2 && rest.length >= 2 + rest.readUInt16BE(0)) {
      const end = 2 + rest.readUInt16BE(0);
      const message = rest.subarray(2, end);
      rest = rest.subarray(end);
      boundary.run(connection, async () => {
        const response = await handleQuery(message);
        if (response === undefined || !connection.writable) return;
        const length = Buffer.alloc(2);
        length.writeUInt16BE(response.length);
        connection.write(Buffer.concat([length, response]));
        // Disconnect a client that does not read its responses, so that they cannot exhaust memory.
        if (connection.writableLength > MESSAGE_BYTES_MAX * 4) connection.destroy();
      });
    }
  });
}

const BIND_ATTEMPTS_MAX = 20;

/** Binds the same port for UDP and TCP. Port 0 picks one that is free for both. */
async function openPorts({
  address,
  port,
}: HostPort): Promise<{ readonly tcp: Server; readonly udp: Socket; readonly port: number }> {
  for (let attempt = 1; ; attempt++) {
    const udp = createSocket({
      type: isIPv6(address) ? 'udp6' : 'udp4',
      recvBufferSize: RECEIVE_BUFFER_BYTES,
      // Responses go to IP addresses, so no name resolution is needed.
      lookup: (caller, _, done) => done(null, caller, isIPv6(caller) ? 6 : 4),
    });
    const tcp = createServer({ noDelay: true });
    tcp.maxConnections = CONNECTIONS_MAX;
    try {
      const listening = once(udp, 'listening');
      udp.bind(port, address);
      await listening;
      const bound = udp.address().port;
      tcp.listen(bound, address);
      await once(tcp, 'listening');
      return { tcp, udp, port: bound };
    } catch (error) {
      udp.close();
      tcp.close();
      if (port === 0 && attempt < BIND_ATTEMPTS_MAX) continue;
      throw new StoreError('PORT_IN_USE', `cannot serve DNS on ${address}:${port}`, { cause: error });
    }
  }
}
