/** The DNS records that the agent writes. Names have no trailing dot. */
export type DnsRecord = { readonly owner: string; readonly ttl: number } & (
  | { readonly type: 'A' | 'AAAA'; readonly address: Uint8Array }
  | { readonly type: 'CNAME' | 'NS' | 'PTR'; readonly target: string }
  | { readonly type: 'SRV'; readonly weight: number; readonly port: number; readonly target: string }
  | { readonly type: 'SOA'; readonly host: string; readonly negativeTtl: number }
  | { readonly type: 'TXT'; readonly text: string }
);

export const TYPE_NUMBERS = {
  A: 1,
  NS: 2,
  CNAME: 5,
  SOA: 6,
  PTR: 12,
  TXT: 16,
  AAAA: 28,
  SRV: 33,
  OPT: 41,
} as const;

/** An answer record, and the additional record with its target's address. A response contains both or neither. */
export interface ResponseItem {
  readonly record: DnsRecord;
  readonly additional?: DnsRecord | undefined;
}

export const RCODES = { ok: 0, malformed: 1, failed: 2, noName: 3, unknownRequest: 4, refused: 5 } as const;

/** Response to a DNS query. */
export interface DnsResponse {
  readonly rcode: number;
  readonly items: readonly ResponseItem[];
  /** SOA record, which names the zone's server and the TTL for negative caching. */
  readonly authority?: DnsRecord | undefined;
}
