import { type ResponseItem, type DnsResponse, type DnsRecord, TYPE_NUMBERS } from './records.ts';

export const MESSAGE_BYTES_MAX = 65_535;
const HEADER_BYTES = 12;
/** Size of the type, class, TTL and length fields that precede each record's data. */
const RECORD_HEAD_BYTES = 10;
const POINTER_BYTES = 2;
const OPT_BYTES = 11;
/** Highest offset that a 14-bit compression pointer can address. */
const POINTER_MAX = 0x3fff;
const LABEL_BYTES_MAX = 63;

const FLAGS = {
  response: 0x8000,
  authoritative: 0x0400,
  truncated: 0x0200,
  recursion: 0x0100,
  recursive: 0x0080,
};

/** The parts of a DNS query that the response echoes. */
export interface DnsQuery {
  readonly id: number;
  /** Question section of the query, byte for byte as it was sent. */
  readonly question: Uint8Array;
  /** Name in the question. */
  readonly name: string;
  readonly wantsRecursion: boolean;
  /** Largest response that the client accepts; undefined if it does not use EDNS. */
  readonly payloadBytes: number | undefined;
}

/** Encodes DNS messages into one reused buffer. Name compression lets the addresses of many instances fit in one packet. */
export class MessageWriter {
  readonly #bytes = Buffer.allocUnsafe(MESSAGE_BYTES_MAX);
  readonly #names = new Map<string, number>();
  #at = 0;

  /**
   * Encodes a response. If it does not fit, it is truncated: records are dropped together with their additional
   * records, and the client may retry over TCP.
   *
   * @param bytesMax - maximum size of the message
   * @param isRecursive - whether the agent forwards queries for names outside its domain
   */
  write(request: DnsQuery, response: DnsResponse, bytesMax: number, isRecursive: boolean): Buffer {
    const { items, authority, rcode } = response;
    const endMax =
      Math.min(bytesMax, MESSAGE_BYTES_MAX) - (request.payloadBytes === undefined ? 0 : OPT_BYTES);
    this.#names.clear();
    this.#at = HEADER_BYTES;
    if (request.question.length > 0) {
      this.#recordNameOffsets(request.name, HEADER_BYTES);
      this.#bytes.set(request.question, this.#at);
      this.#at += request.question.length;
    }
    const additionals: DnsRecord[] = [];
    const written = this.#writeItems(items, endMax, additionals);
    const isTruncated = written < items.length;
    if (authority !== undefined) this.#record(authority);
    for (const additional of additionals) this.#record(additional);
    if (request.payloadBytes !== undefined) this.#opt();
    const flags =
      FLAGS.response |
      FLAGS.authoritative |
      (isTruncated ? FLAGS.truncated : 0) |
      (request.wantsRecursion ? FLAGS.recursion : 0) |
      (isRecursive ? FLAGS.recursive : 0) |
      rcode;
    const counts = [
      request.question.length > 0 ? 1 : 0,
      written,
      authority === undefined ? 0 : 1,
      additionals.length + (request.payloadBytes === undefined ? 0 : 1),
    ];
    for (const [at, value] of [request.id, flags, ...counts].entries())
      this.#bytes.writeUInt16BE(value, at * 2);
    return Buffer.from(this.#bytes.subarray(0, this.#at));
  }

  /**
   * Writes as many answer records as fit together with their additional records, and at least one. Returns their number.
   *
   * @param additionals - receives one additional record per answer, even if several answers share an address, because
   *   HAProxy would otherwise use only the first of those answers
   */
  #writeItems(items: readonly ResponseItem[], endMax: number, additionals: DnsRecord[]): number {
    let reserved = 0;
    for (const [count, { record, additional }] of items.entries()) {
      const before = this.#at;
      // Stop unless the buffer has space for the largest record that the agent writes (1,024 bytes).
      if (before + reserved + 1_024 > MESSAGE_BYTES_MAX) return count;
      this.#record(record);
      if (additional !== undefined) reserved += this.#sizeOf(additional);
      if (this.#at + reserved > endMax && count > 0) {
        this.#at = before;
        return count;
      }
      if (additional !== undefined) additionals.push(additional);
    }
    return items.length;
  }

  #sizeOf(record: DnsRecord): number {
    const isKnown = this.#names.has(record.owner);
    const data = 'address' in record ? record.address.length : 0;
    return (isKnown ? POINTER_BYTES : record.owner.length + 2) + RECORD_HEAD_BYTES + data;
  }

  #record(record: DnsRecord): void {
    this.#name(record.owner);
    this.#number(TYPE_NUMBERS[record.type]);
    this.#number(1);
    this.#bytes.writeUInt32BE(record.ttl, this.#at);
    const begin = this.#at + 6;
    this.#at = begin;
    this.#data(record);
    this.#bytes.writeUInt16BE(this.#at - begin, begin - 2);
  }

  #data(record: DnsRecord): void {
    switch (record.type) {
      case 'A':
      case 'AAAA':
        this.#bytes.set(record.address, this.#at);
        this.#at += record.address.length;
        return;
      case 'SRV':
        for (const value of [1, record.weight, record.port]) this.#number(value);
        // Write the SRV target uncompressed, because old clients cannot read a compression pointer there.
        this.#name(record.target, false);
        return;
      case 'TXT': {
        const length = this.#bytes.write(record.text.slice(0, 250), this.#at + 1, 'latin1');
        this.#bytes[this.#at] = length;
        this.#at += 1 + length;
        return;
      }
      case 'SOA':
        this.#name(record.host);
        this.#name(`hostmaster.${record.owner}`);
        // Serial, refresh, retry and expiry are fixed, because the zone has no secondary servers.
        for (const value of [1, 3_600, 600, 86_400, record.negativeTtl]) {
          this.#bytes.writeUInt32BE(value, this.#at);
          this.#at += 4;
        }
        return;
      default:
        this.#name(record.target);
    }
  }

  /** Writes the EDNS OPT record, which advertises the largest request that the agent accepts. */
  #opt(): void {
    this.#bytes.fill(0, this.#at, this.#at + OPT_BYTES);
    this.#bytes.writeUInt16BE(TYPE_NUMBERS.OPT, this.#at + 1);
    this.#bytes.writeUInt16BE(4_096, this.#at + 3);
    this.#at += OPT_BYTES;
  }

  #number(value: number): void {
    this.#at = this.#bytes.writeUInt16BE(value, this.#at);
  }

  #name(name: string, mayPoint = true): void {
    let rest = name;
    while (rest !== '') {
      const known = this.#names.get(rest);
      if (known !== undefined && mayPoint) return this.#number(0xc000 | known);
      if (known === undefined && this.#at <= POINTER_MAX) this.#names.set(rest, this.#at);
      const dot = rest.indexOf('.');
      const label = (dot === -1 ? rest : rest.slice(0, dot)).slice(0, LABEL_BYTES_MAX);
      this.#bytes[this.#at] = label.length;
      this.#bytes.write(label, this.#at + 1, 'latin1');
      this.#at += 1 + label.length;
      rest = dot === -1 ? '' : rest.slice(dot + 1);
    }
    this.#bytes[this.#at++] = 0;
  }

  /** Records the buffer offset of each suffix of a written name, so that later names can point to it (name compression). */
  #recordNameOffsets(name: string, from: number): void {
    for (let rest = name, at = from; rest !== '';) {
      this.#names.set(rest, at);
      const dot = rest.indexOf('.');
      if (dot === -1) return;
      at += dot + 1;
      rest = rest.slice(dot + 1);
    }
  }
}
