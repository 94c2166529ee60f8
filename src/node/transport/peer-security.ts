import type { Socket } from 'node:net';
import type { ClientOptions } from 'ws';
import type { NodeId } from '../../lib/base/flavor.ts';

/** TLS for the connections between nodes. */
export interface PeerSecurity {
  /**
   * Connects to a node and verifies its certificate.
   *
   * @param address - `host:port`
   * @param peer - the expected node; undefined for any node of the cluster
   * @throws StoreError CERTIFICATE_REFUSED, or a socket error
   */
  connect(address: string, peer: NodeId | undefined): Promise<Socket>;
  /** Returns why a connection's certificate is no longer valid for this peer, or undefined if it is valid. */
  problemWith(tcpSocket: Socket, peer: NodeId): string | undefined;
}

/** Returns the options for a WebSocket to another node. They are empty if all connections are plaintext. */
export function peerSocketOptions(
  security: PeerSecurity | undefined,
  address: string,
  peer: NodeId | undefined,
): ClientOptions {
  if (security === undefined) return {};
  // The types of `ws` omit that `node:http` also accepts the socket asynchronously, through a callback.
  const createConnection = (
    _: object,
    onConnected: (error: Error | null, socket?: Socket) => void,
  ): undefined =>
    void security.connect(address, peer).then(
      (socket) => onConnected(null, socket),
      (error: Error) => onConnected(error),
    );
  return { createConnection: createConnection as unknown as NonNullable<ClientOptions['createConnection']> };
}
