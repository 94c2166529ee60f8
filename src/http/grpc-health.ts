/** Path of the standard gRPC health check (`grpc.health.v1`). */
export const HEALTH_PATH = '/grpc.health.v1.Health/Check';
/** Health status of a service that accepts calls. */
export const SERVING = 1;

/**
 * Encodes a health check request: the compression flag, the message length, and the service name as field 1.
 *
 * @param service - empty for all services of the server
 */
export function encodeHealthRequest(service: string): Buffer {
  const name = Buffer.from(service);
  const length = name.length < 128 ? [name.length] : [(name.length & 127) | 128, name.length >> 7];
  const message = name.length === 0 ? name : Buffer.concat([Buffer.from([0x0a, ...length]), name]);
  const start = Buffer.alloc(5);
  start.writeUInt32BE(message.length, 1);
  return Buffer.concat([start, message]);
}

/** Decodes the serving status from a health check response: protobuf field 1, or 0 if that field is omitted. */
export function decodeHealthStatus(response: Uint8Array): number {
  return response[5] === 0x08 ? (response[6] ?? 0) : 0;
}

/** The problem that an HTTP/2 health check reports if the server does not respond. */
export const NO_RESPONSE = 'no response';
