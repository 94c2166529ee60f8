import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { connect, isIPv6 } from 'node:net';
import { type Answer, decode, encode, RECURSION_DESIRED } from 'dns-packet';
import { tryOr } from '../../../lib/base/try-or.ts';
import type { HostPort } from '../../../service/registry/reachable-address.ts';
import { addressBytes } from './address-bytes.ts';
import { type DnsRecord, RCODES } from './records.ts';

/** Maximum number of forwarded queries in flight. Further queries are not forwarded. */
const IN_FLIGHT_MAX = 1_000;
const TIMEOUT_MS = 2_000;
/** Offset and mask of the truncation (TC) bit in a response header. */
const TRUNCATED_FLAG = { at: 2, bit: 0x02 } as const;
/** Offset of the response code in a response header. */
const RCODE_AT = 3;
/** Response codes that say whether a name exists. All others mean refusal or failure. */
const CONCLUSIVE_RCODES: ReadonlySet<number> = new Set([RCODES.ok, RCODES.noName]);

/** Upstream name servers for names outside the agent's domain, in the order in which they are tried. */
export class Recursors {
  readonly #servers: readonly HostPort[];
  #waiting = 0;

  constructor(servers: readonly HostPort[]) {
    this.#servers = servers;
  }

  get exist(): boolean {
    return this.#servers.length > 0;
  }

  /**
   * Forwards a query to each upstream server until one says whether the name exists, and returns that response.
   * Otherwise returns the last response received, or undefined if there was none.
   */
  async forward(query: Buffer, isTcp: boolean): Promise<Buffer | undefined> {
    if (this.#waiting >= IN_FLIGHT_MAX) return undefined;
    this.#waiting++;
    try {
      let last: Buffer | undefined;
      for (const address of this.#servers) {
        const response = await (isTcp ? queryOverTcp(query, address) : queryOverUdp(query, address));
        last = response ?? last;
        if (response !== undefined && CONCLUSIVE_RCODES.has(response.readUInt8(RCODE_AT) & 0x0f))
          return response;
      }
      return last;
    } finally {
      this.#waiting--;
    }
  }

  /** Resolves a host name to its address records, preceded by any CNAME records. The list is empty if there are none. */
  async resolve(name: string, type: 'A' | 'AAAA'): Promise<readonly DnsRecord[]> {
    if (!this.exist) return [];
    const query = encode({
      type: 'query',
      id: randomInt(65_536),
      flags: RECURSION_DESIRED,
      questions: [{ type, name }],
    });
    const first = await this.forward(query, false);
    const isCut = first !== undefined && (first.readUInt8(TRUNCATED_FLAG.at) & TRUNCATED_FLAG.bit) !== 0;
    const response = isCut ? ((await this.forward(query, true)) ?? first) : first;
    // An upstream server may send malformed data.
    return response === undefined ? [] : tryOr(() => (decode(response).answers ?? []).flatMap(recordsOf), []);
  }
}

function recordsOf(record: Answer): readonly DnsRecord[] {
  const { name: owner, type } = record;
  if (type === 'CNAME') return [{ type, owner, ttl: record.ttl ?? 0, target: record.data }];
  const address = type === 'A' || type === 'AAAA' ? addressBytes(record.data) : undefined;
  if ((type !== 'A' && type !== 'AAAA') || address === undefined) return [];
  return [{ type, owner, ttl: record.ttl ?? 0, address }];
}

function queryOverUdp(query: Buffer, { address, port }: HostPort): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    // Each query uses its own source port, so that a spoofed response has to guess it.
    const socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4');
    const end = (response: Buffer | undefined): void => {
      clearTimeout(timer);
      socket.removeAllListeners().on('error', () => undefined);
      socket.close();
      resolve(response);
    };
    const timer = setTimeout(() => end(undefined), TIMEOUT_MS);
    socket.on('error', () => end(undefined));
    socket.on('message', (bytes) => {
      if (bytes.length >= 12 && bytes.readUInt16BE(0) === query.readUInt16BE(0)) end(bytes);
    });
    socket.connect(port, address, () => socket.send(query));
  });
}

function queryOverTcp(query: Buffer, { address, port }: HostPort): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    let received = Buffer.alloc(0);
    const socket = connect({ host: address, port, timeout: TIMEOUT_MS }, () => {
      const length = Buffer.alloc(2);
      length.writeUInt16BE(query.length);
      socket.write(Buffer.concat([length, query]));
    });
    const end = (response: Buffer | undefined): void => {
      socket.destroy();
      resolve(response);
    };
    socket.on('timeout', () => end(undefined));
    socket.on('error', () => end(undefined));
    socket.on('close', () => end(undefined));
    socket.on('data', (bytes: Buffer) => {
      received = Buffer.concat([received, bytes]);
      if (received.length < 2) return;
      const size = 2 + received.readUInt16BE(0);
      if (received.length >= size) end(received.subarray(2, size));
    });
  });
}
