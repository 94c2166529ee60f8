import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** Ports that refuse connections. */
export interface RefusingPorts {
  readonly ports: readonly number[];
  /** Releases the ports for other processes. */
  readonly release: () => void;
}

/**
 * Reserves ports that refuse connections until they are released. Each is the local port of a connection from this
 * process, so no other process can listen on it meanwhile.
 */
export async function refusingPorts(count: number): Promise<RefusingPorts> {
  const server = createServer((socket) => socket.on('error', () => undefined).resume());
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const sockets: Socket[] = [];
  while (sockets.length < count) {
    const socket = connect(port, '127.0.0.1');
    // Closing the server before it accepts would reset the connection, which frees the port.
    await Promise.all([once(socket, 'connect'), once(server, 'connection')]);
    sockets.push(socket);
  }
  server.close();
  const release = (): void => {
    for (const socket of sockets) socket.destroy();
  };
  return { ports: sockets.map(({ localPort = 0 }) => localPort), release };
}
