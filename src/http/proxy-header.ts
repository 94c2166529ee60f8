/** The header of the PROXY protocol, versions 1 and 2 (HAProxy's proxy-protocol.txt), which names a connection's client. */

export type ProxyHeader =
  | { readonly kind: 'incomplete' }
  | { readonly kind: 'invalid'; readonly detail: string }
  | {
      readonly kind: 'complete';
      /** Size of the header. The client's own bytes follow it. */
      readonly bytes: number;
      /** The client's IP address, not yet validated or normalized. Undefined if the header names none. */
      readonly address: string | undefined;
      /** Whether the connection is the sender's own, such as a health check. Only version 2 can say so. */
      readonly isLocal: boolean;
    };

/** Maximum size of a version 2 header, including its extensions, which are skipped. */
export const PROXY_HEADER_BYTES_MAX = 16_384;

const TEXT_START = 'PROXY ';
const TEXT_BYTES_MAX = 107;
const TEXT =
  /^PROXY (?:UNKNOWN(?: .*)?|TCP4 ([\d.]+) [\d.]+ \d{1,5} \d{1,5}|TCP6 ([\dA-Fa-f:.]+) [\dA-Fa-f:.]+ \d{1,5} \d{1,5})$/;
const BINARY_START = '\r\n\r\n\0\r\nQUIT\n';
const BINARY_FIXED_BYTES = 16;
/** Version and command bytes. */
const LOCAL = 0x20;
const PROXY = 0x21;
/** Address family and transport bytes. */
const TCP4 = 0x11;
const TCP6 = 0x21;
const INCOMPLETE: ProxyHeader = { kind: 'incomplete' };

/** Parses the first bytes of a connection. */
export function readProxyHeader(bytes: Buffer): ProxyHeader {
  const start = bytes.toString('latin1', 0, TEXT_BYTES_MAX);
  if (start.startsWith(TEXT_START)) return readText(start);
  if (start.startsWith(BINARY_START)) return readBinary(bytes);
  if (TEXT_START.startsWith(start) || BINARY_START.startsWith(start)) return INCOMPLETE;
  return invalid('is missing');
}

function readText(start: string): ProxyHeader {
  const end = start.indexOf('\r\n');
  if (end < 0) return start.length < TEXT_BYTES_MAX ? INCOMPLETE : invalid('is too long');
  const match = TEXT.exec(start.slice(0, end));
  if (match === null) return invalid('is malformed');
  return { kind: 'complete', bytes: end + 2, address: match[1] ?? match[2], isLocal: false };
}

function readBinary(bytes: Buffer): ProxyHeader {
  if (bytes.length < BINARY_FIXED_BYTES) return INCOMPLETE;
  const command = bytes.readUInt8(12);
  const family = bytes.readUInt8(13);
  const size = BINARY_FIXED_BYTES + bytes.readUInt16BE(14);
  if (command !== LOCAL && command !== PROXY) return invalid('has an unknown version or command');
  if (size > PROXY_HEADER_BYTES_MAX) return invalid('is too long');
  if (bytes.length < size) return INCOMPLETE;
  if (command === PROXY && (family >> 4 > 3 || (family & 15) > 2))
    return invalid('has an unknown address family');
  if (command === LOCAL || (family !== TCP4 && family !== TCP6))
    return { kind: 'complete', bytes: size, address: undefined, isLocal: command === LOCAL };
  const addresses = bytes.subarray(BINARY_FIXED_BYTES, size);
  // The block contains two addresses and two ports: 12 bytes for IPv4, and 36 for IPv6.
  if (addresses.length < (family === TCP4 ? 12 : 36)) return invalid('is truncated');
  const address =
    family === TCP4
      ? addresses.subarray(0, 4).join('.')
      : addresses.toString('hex', 0, 16).replaceAll(/.{4}(?!$)/g, '$&:');
  return { kind: 'complete', bytes: size, address, isLocal: false };
}

function invalid(problem: string): ProxyHeader {
  return { kind: 'invalid', detail: `the PROXY protocol header ${problem}` };
}
