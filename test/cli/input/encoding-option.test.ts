import { writeFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { encodingOption } from '../../../cli/input/encoding-option.ts';
import { readLines } from '../../../cli/shared/transfer/read-lines.ts';
import { decodeList } from '../../../src/apps/shop/csv/decode-list.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

/** Puts the bytes on line 3 of a file, and returns the decoders of both imports. */
function decodersOf(name: string, hex: string) {
  const encoding = encodingOption().parseArg!(name, '');
  const bytes = Buffer.concat([Buffer.from('a\r\nb\n'), Buffer.from(hex, 'hex')]);
  const file = `${temporaryDirectory()}/a.csv`;
  writeFileSync(file, bytes);
  return [() => text(readLines(file, encoding)), async () => decodeList(bytes, encoding)] as const;
}

test.each([
  ['CP949', 'bee7', '양'],
  ['cp932', '935f', '点'],
  ['cp936', '80fe55', '€㑳'],
  ['big5', 'a4a4', '中'],
  ['windows-949', '8c63', '똠'],
  ['big5', '9def', '嘅'],
  ['shift_jis', '7f', '\u007f'],
  ['windows-1252', '80', '€'],
])('%s decodes %s', async (name, hex, expected) => {
  for (const decode of decodersOf(name, hex)) expect(await decode()).toBe(`a\r\nb\n${expected}`);
});

test('invalid bytes are reported with their line', async () => {
  for (const decode of decodersOf('cp949', 'b0200a'))
    await expect(decode()).rejects.toThrow(/line 3.* not EUC-KR/);
});
