import { decode } from 'dns-packet';
import type { DnsQuery } from './message-writer.ts';

const HEADER_BYTES = 12;
const TYPE_AND_CLASS_BYTES = 4;
const LABEL_BYTES_MAX = 63;
const KIND_BITS = 0x7800;
const RESPONSE_BIT = 0x8000;

/** A DNS query, as far as it could be parsed. */
export interface ParsedQuery extends DnsQuery {
  /** Labels of the queried name. They are set even if no host or service can have that name (`kind` is `strange`). */
  readonly labels: readonly string[];
  /** Requested record type, such as `SRV`. */
  readonly type: string;
  /** Kind of the message. `strange` is a query for a name that no host or service can have. */
  readonly kind: 'question' | 'strange' | 'other' | 'malformed';
}

/** Parses a DNS query. Returns undefined if the message must not get a response. */
export function readMessage(bytes: Buffer): ParsedQuery | undefined {
  if (bytes.length < HEADER_BYTES) return undefined;
  const id = bytes.readUInt16BE(0);
  const flags = bytes.readUInt16BE(2);
  // Ignore DNS responses, because replying to them could make two servers loop forever.
  if ((flags & RESPONSE_BIT) !== 0) return undefined;
  const empty = {
    id,
    question: new Uint8Array(),
    name: '',
    labels: [],
    type: '',
    wantsRecursion: false,
    payloadBytes: undefined,
  };
  if ((flags & KIND_BITS) !== 0) return { ...empty, kind: 'other' };
  try {
    const { questions = [], additionals = [], flag_rd: wantsRecursion } = decode(bytes);
    const [question] = questions;
    if (question === undefined || questions.length > 1) return { ...empty, kind: 'malformed' };
    const opt = additionals.find((each) => each.type === 'OPT');
    const { labels, end } = readLabels(bytes);
    const name = question.name === '.' ? '' : question.name;
    const query = {
      id,
      question: bytes.subarray(HEADER_BYTES, end + TYPE_AND_CLASS_BYTES),
      labels,
      type: question.type,
      wantsRecursion,
      payloadBytes: opt?.type === 'OPT' ? opt.udpPayloadSize : undefined,
    };
    const isPlain = labels.join('.') === name && !labels.some((label) => label.includes('.'));
    return isPlain ? { ...query, name, kind: 'question' } : { ...query, name: '', kind: 'strange' };
  } catch {
    return { ...empty, kind: 'malformed' };
  }
}

/** Parses the name in the question. It cannot contain a compression pointer, because no name precedes it. */
function readLabels(bytes: Buffer): { readonly labels: readonly string[]; readonly end: number } {
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (let length = bytes[at] ?? 0; length !== 0; length = bytes[at] ?? 0) {
    if (length > LABEL_BYTES_MAX) throw new RangeError('the name of a question has a pointer');
    labels.push(bytes.toString('latin1', at + 1, at + 1 + length));
    at += 1 + length;
  }
  return { labels, end: at + 1 };
}
