/** Reads the header of a file in the binary age format (https://age-encryption.org/v1), which needs no key. */

import { binaryText } from './binary-string.ts';

/** Type of the header's stanza that holds a stamp. Readers of the age format authenticate it, and otherwise ignore it. */
export const STAMP_STANZA = 'kvorum-stamp';

const MAGIC = 'age-encryption.org/';
const LINE_FEED = 10;
/** An empty plaintext leaves only the payload's nonce and one authentication tag. */
const EMPTY_PAYLOAD_BYTES = 32;
/** Matches the first line of a stanza for a public key. Some programs add further stanzas that are for no one. */
const RECIPIENT_STANZA = /^-> (?:X25519|mlkem768x25519|(?:mlkem768)?p256tag\w*) /;

export interface AgeHeader {
  readonly stamp: string | undefined;
  /** Number of public keys to which the file is encrypted. */
  readonly recipients: number;
  /** Whether the plaintext has no bytes. */
  readonly isEmpty: boolean;
}

/** Whether a file that starts with these bytes is in the binary age format. */
export function isEncrypted(start: Uint8Array): boolean {
  return start[3] === MAGIC.charCodeAt(3) && binaryText(start, 0, MAGIC.length) === MAGIC;
}

/** Returns undefined for anything but an age file with a whole header. */
export function readAgeHeader(file: Uint8Array): AgeHeader | undefined {
  if (!isEncrypted(file)) return undefined;
  let stamp: string | undefined;
  let recipients = 0;
  for (let from = 0, to = file.indexOf(LINE_FEED); to !== -1; to = file.indexOf(LINE_FEED, from)) {
    const line = binaryText(file, from, to);
    if (/^--- [\w+/]{43}$/.test(line))
      return { stamp, recipients, isEmpty: file.length === to + 1 + EMPTY_PAYLOAD_BYTES };
    if (line.startsWith(`-> ${STAMP_STANZA} `)) stamp ??= line.split(' ')[2];
    if (RECIPIENT_STANZA.test(line)) recipients++;
    from = to + 1;
  }
  return undefined;
}
