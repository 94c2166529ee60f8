import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { decodeStream, decodeText, type Decoding } from '../../../src/lib/files/decode-text.ts';

const TEXT = 'Grüße \ufffd 😀\r\nzwei\rdrei\n';
const marked = (encoding: BufferEncoding, text = TEXT): Buffer => Buffer.from(`\ufeff${text}`, encoding);

/** Decodes the bytes as a file, and as streams in chunks of several sizes. Returns the distinct texts and errors. */
async function outcomesOf(bytes: Uint8Array, decoding?: Decoding): Promise<readonly string[]> {
  const streamed = [1, 2, 5, 1_000].map(async (size) => {
    const chunks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) =>
      bytes.subarray(at * size, (at + 1) * size),
    );
    let text = '';
    for await (const part of decodeStream(Readable.from(chunks), decoding)) text += part;
    return text;
  });
  const whole = Promise.resolve().then(() => decodeText(bytes, decoding));
  return [...new Set(await Promise.all([whole, ...streamed].map((each) => each.catch(String))))];
}

test.each([
  ['UTF-8', Buffer.from(TEXT), undefined],
  ['UTF-8 with a mark', marked('utf8'), undefined],
  ['UTF-16LE with a mark', marked('utf16le'), undefined],
  ['UTF-16BE with a mark', marked('utf16le').swap16(), undefined],
  ['UTF-16LE that is declared', Buffer.from(TEXT, 'utf16le'), 'utf-16le'],
  ['UTF-16LE with a mark that contradicts the declaration', marked('utf16le'), 'windows-1252'],
])('text in %s is decoded, and may contain U+FFFD', async (_, bytes, encoding) => {
  expect(await outcomesOf(bytes, { encoding })).toEqual([TEXT]);
});

test.each(['', 'a'])('the text %j, which is shorter than a mark, is decoded', async (text) => {
  expect(await outcomesOf(Buffer.from(text))).toEqual([text]);
});

test.each([
  ['Latin-1', Buffer.concat([Buffer.from(TEXT), Buffer.from('Zoë\nb', 'latin1')]), 'line 4 is not UTF-8'],
  ['a truncated character', Buffer.from('a\nü').subarray(0, -1), 'line 2 is not UTF-8'],
  ['a lone surrogate', marked('utf16le', `${TEXT}\udc00\n`), 'line 4 is not UTF-16LE'],
  ['UTF-16 without a mark', Buffer.from('a\nb', 'utf16le'), 'line 1 is not UTF-8'],
])('%s is refused with its line', async (_, bytes, message) => {
  expect(await outcomesOf(bytes)).toEqual([`Error: ${message}`]);
});

test('lines are counted across the chunks of a large file', () => {
  const bytes = Buffer.concat([Buffer.from('ü\r\n.'.repeat(100_000)), Buffer.of(0xff)]);
  expect(() => decodeText(bytes)).toThrow('line 100001 is not UTF-8');
});
