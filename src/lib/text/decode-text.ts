import { StoreError } from '../base/errors.ts';
import { tryOr } from '../base/try-or.ts';

/** Number of bytes sampled to detect UTF-16 without a byte-order mark. */
const SAMPLE_BYTES = 1_000;
const LINE_FEED = 0x0a;
const BYTE_ORDER_MARKS = [
  [0xef, 0xbb, 0xbf],
  [0xff, 0xfe],
  [0xfe, 0xff],
];

/**
 * Decodes a user's text file as UTF-8 or UTF-16, without its byte-order mark. Notepad and PowerShell on Windows may
 * save UTF-16. Returns undefined for any other encoding, since a guess could be wrong.
 */
export function decodeText(bytes: Uint8Array): string | undefined {
  return tryOr(() => new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes), undefined);
}

/**
 * Like `decodeText`, but throws if the text cannot be decoded.
 *
 * @param name - file name or other source of the text, for the message
 * @throws StoreError CONFIG_INVALID naming the first line that is in another encoding
 */
export function textOf(bytes: Uint8Array, name: string): string {
  const text = decodeText(bytes);
  if (text !== undefined) return text;
  const { line } = firstNonUtf8Line(bytes);
  throw new StoreError('CONFIG_INVALID', `line ${line} of ${name} is neither UTF-8 nor UTF-16`, {
    advice: 'Save it as UTF-8.',
  });
}

/** Finds the first line that is not valid UTF-8. Line numbers start at 1. */
export function firstNonUtf8Line(bytes: Uint8Array): { readonly line: number; readonly content: Uint8Array } {
  for (let line = 1, from = 0; ; line += 1) {
    const end = bytes.indexOf(LINE_FEED, from);
    const content = bytes.subarray(from, end === -1 ? bytes.length : end);
    if (end === -1 || !isUtf8(content)) return { line, content };
    from = end + 1;
  }
}

/**
 * Detects a text's encoding from its first bytes. Without a byte-order mark, UTF-16 is recognised by a zero in the
 * first two bytes (YAML 1.2.2, section 5.2), or by the zero byte in each Latin letter.
 */
export function encodingOf(bytes: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  const [first, second] = bytes;
  if ((first === 0xff && second === 0xfe) || second === 0) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || first === 0) return 'utf-16be';
  const sample = bytes.subarray(0, SAMPLE_BYTES);
  const [even = 0, odd = 0] = [0, 1].map(
    (side) => sample.filter((byte, at) => byte === 0 && at % 2 === side).length,
  );
  if (even === 0 && odd > sample.length / 10) return 'utf-16le';
  return odd === 0 && even > sample.length / 10 ? 'utf-16be' : 'utf-8';
}

/** Whether a text declares that it is UTF-8 or UTF-16. */
export function hasByteOrderMark(bytes: Uint8Array): boolean {
  return BYTE_ORDER_MARKS.some((mark) => mark.every((byte, at) => bytes[at] === byte));
}

function isUtf8(bytes: Uint8Array): boolean {
  return tryOr(() => new TextDecoder('utf-8', { fatal: true }).decode(bytes), undefined) !== undefined;
}
