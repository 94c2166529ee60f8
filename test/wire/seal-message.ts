import { crc32 } from '../../src/lib/codec/crc32.ts';
import { MESSAGE_FORMAT } from '../../src/wire/message-bytes.ts';

const HEADER_BYTES = 5;

/** Prepends a valid header to any body: the version byte and the body's checksum. */
export function sealMessage(body: Uint8Array): Uint8Array {
  const message = new Uint8Array(HEADER_BYTES + body.length);
  message[0] = MESSAGE_FORMAT;
  new DataView(message.buffer).setUint32(1, crc32(body));
  message.set(body, HEADER_BYTES);
  return message;
}
