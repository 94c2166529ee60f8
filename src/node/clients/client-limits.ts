const KIB = 1024;
const MIB = 1024 * KIB;

/** Limits on the resources that clients may use on a node. */
export interface ClientLimits {
  /** Maximum client connections, including those in their handshake. */
  readonly connectionsMax: number;
  /** Extra connections beyond `connectionsMax` that are accepted from operators, such as `npx kvorum` commands. */
  readonly operatorConnectionsMax: number;
  /**
   * Maximum open sockets on the node's port, for clients, peers and HTTP together. Default: `connectionsMax` +
   * `SOCKETS_BESIDES_CLIENTS`. If `socketsMax` is set, `connectionsMax` is lowered as needed to leave sockets for
   * non-clients.
   */
  readonly socketsMax: number;
  /** Maximum concurrent backups of the node. Each uses memory for the records that change while it runs. */
  readonly backupsMax: number;
  /** Rate limit for each backup, in bytes per second. */
  readonly backupBytesPerSecond: number;
  /**
   * File descriptors reserved for the disk, which clients cannot use. If the system's open-file limit is low, the
   * socket and connection limits are lowered, and at most 40 % of the descriptors are reserved.
   */
  readonly openFilesReserved: number;
  /** Largest message that a client may send. The node does not even read a message of more than twice this size. */
  readonly clientFrameBytesMax: number;
  /** Timeout from accepting a socket to the end of its HTTP headers. A TLS handshake may take six times as long. */
  readonly headersMs: number;
  /** Timeout from the WebSocket upgrade to the hello frame. */
  readonly helloMs: number;
  /**
   * Heartbeat interval: the node sends every client a heartbeat this often. Must be well below the clients' `silenceMaxMs`.
   */
  readonly receiptMs: number;
  /** A client that has been silent for this long is sent a ping, to which it must respond with a pong. */
  readonly clientPingMs: number;
  /** Idle timeout: a client's connection is closed after this time without any activity. */
  readonly idleMs: number;
  /** A request that takes this long from its arrival to its response is logged as `slow request`, at a bounded rate. */
  readonly slowRequestMs: number;
  /** Maximum in-flight requests per connection. */
  readonly requestsInFlightMax: number;
  /**
   * Base of the target for in-flight requests from all clients: target = this + requests completed in 10 ms. Distance adds
   * the requests completed in two round trips to a majority, and at least this value per 10 ms of round trip. Above the
   * target, the node asks its clients to keep fewer requests in flight. 32 batched puts without options count as one request.
   */
  readonly requestsAtOnce: number;
  /** Target for the approximate total size of in-flight requests, in bytes. */
  readonly requestBytesAtOnce: number;
  /** Maximum approximate size of all clients' in-flight requests, in bytes. */
  readonly requestBytesInFlightMax: number;
  /** Maximum watches per connection. One connection may carry the watches of many applications, such as all etcd clients. */
  readonly watchesPerConnectionMax: number;
  /**
   * Backpressure threshold: while more than this many bytes are buffered for a connection, the node stops reading from
   * the connection and pauses its watches. Both resume when the buffer is down to half of the threshold.
   */
  readonly bufferedBytesLow: number;
  /**
   * Send budget in bytes, shared equally by slow connections: the more of them there are, the earlier each is paused.
   * While the budget is exceeded, a connection without activity for `stallMs` is closed.
   */
  readonly bufferedBytesTotalLow: number;
  /** Stall timeout: while `bufferedBytesTotalLow` is exceeded, a connection without activity for this long is closed. */
  readonly stallMs: number;
  /** A connection is closed when more than this many bytes are buffered for it. */
  readonly bufferedBytesMax: number;
  /**
   * Maximum bytes buffered for all connections together; above it, the slowest is closed. Capped at a quarter of the memory.
   */
  readonly bufferedBytesTotalMax: number;
  /** Approximate maximum size of the frames in one WebSocket message, in bytes. */
  readonly batchBytesMax: number;
  /** Maximum frames in one WebSocket message. The client reads the first message while the node encodes the next. */
  readonly batchFramesMax: number;
}

/** Number of sockets reserved for peers, operators, HTTP, and clients that are still being accepted or refused. */
export const SOCKETS_BESIDES_CLIENTS = 1_024;

const CONNECTIONS_MAX = 12_288;

export const CLIENT_LIMITS: ClientLimits = {
  backupsMax: 2,
  backupBytesPerSecond: 24 * MIB,
  connectionsMax: CONNECTIONS_MAX,
  operatorConnectionsMax: 32,
  socketsMax: CONNECTIONS_MAX + SOCKETS_BESIDES_CLIENTS,
  openFilesReserved: 128,
  clientFrameBytesMax: 8 * MIB,
  headersMs: 5_000,
  helloMs: 5_000,
  receiptMs: 1_500,
  clientPingMs: 20_000,
  idleMs: 60_000,
  slowRequestMs: 250,
  requestsInFlightMax: 4_096,
  requestsAtOnce: 192,
  requestBytesAtOnce: 8 * MIB,
  requestBytesInFlightMax: 256 * MIB,
  watchesPerConnectionMax: 65_536,
  bufferedBytesLow: 256 * KIB,
  bufferedBytesTotalLow: 64 * MIB,
  stallMs: 10_000,
  bufferedBytesMax: 64 * MIB,
  bufferedBytesTotalMax: 1_024 * MIB,
  batchBytesMax: MIB,
  batchFramesMax: 64,
};
