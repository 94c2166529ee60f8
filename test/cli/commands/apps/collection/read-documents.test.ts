import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  type DocumentBatch,
  readDocuments,
} from '../../../../../cli/commands/apps/collection/read-documents.ts';
import { ANY } from '../../../../../src/client/collection/shape/shape-variants.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';

async function batchesOf(content: string | Uint8Array): Promise<readonly DocumentBatch[]> {
  const file = join(temporaryDirectory(), 'documents.jsonl');
  writeFileSync(file, content);
  const conversion = {
    names: new Map(),
    types: new Map(),
    defined: undefined,
    shape: ANY,
    warn: expect.unreachable,
    refuse: expect.unreachable,
    unseen: new Set<string>(),
  };
  const batches: DocumentBatch[] = [];
  for await (const batch of readDocuments(file, { name: 'c', key: 'id', format: undefined, conversion }))
    batches.push(batch);
  return batches;
}

const DOCUMENTS = [{ id: 1, name: 'Zoë' }, { id: '1' }];
const LINES = DOCUMENTS.map((each) => JSON.stringify(each));

test.each([
  ['JSON Lines', LINES.join('\n')],
  ['a byte-order mark, CRLF and empty lines', `\ufeff${LINES.join('\r\n\r\n')}\r\n`],
  ['UTF-16', Buffer.from(`\ufeff${LINES.join('\n')}`, 'utf16le')],
  ['an array', JSON.stringify(DOCUMENTS)],
  ['an indented array', JSON.stringify(DOCUMENTS, undefined, 2)],
])('documents are read from a file with %s', async (_, content) => {
  expect(await batchesOf(content)).toMatchObject([
    { documents: DOCUMENTS.map((document) => ({ document })), errors: [] },
  ]);
});

test('a date without a zone is in UTC, and may be before 1970', async () => {
  const [batch] = await batchesOf('{"id":1,"at":[{"$date":"1960-05-01 10:00"},{"$date":"2026-01-31"}]}');
  expect(batch?.documents[0]?.document['at']).toEqual(
    ['1960-05-01T10:00Z', '2026-01-31T00:00Z'].map((text) => new Date(text)),
  );
});

test.each([
  ['{"id":2', 'incomplete JSON'],
  ["{'id':2}", 'it is not a JSON object'],
  ['id\tname', 'for CSV, add --format csv'],
  ['{"id":2,"a":NaN}', '"a":NaN'],
  ['"text"', 'must be an object'],
  ['{"ID":2}', 'lacks the key field id (its fields: ID)'],
  ['{"id":null}', 'its key id must be a number, or text of 1 to 1024 bytes, not null'],
  ['{"id":1}', 'its key 1 is also on line 1'],
  ['{"id":9007199254740993}', 'the number 9007199254740993 would be rounded'],
  ['{"id":2,"a":1e999}', 'a is too large a number'],
  ['{"id":2,"a":{"b":{"$date":"01/02/2026"}}}', 'a.b has the $date "01/02/2026"'],
  ['{"id":2,"a":{"$date":"2026-02-30T00:00:00.000Z"}}', 'a has the $date'],
  ['{"id":2,"a":{"$date":{"$numberLong":"1"}}}', 'a has the $date'],
  ['{"id":2,"a":{"$bytes":"no base64!"}}', 'a has the $bytes'],
  ['{"id":2,"a":{"$number":"many"}}', 'a has the $number'],
  [`{"id":2,"a":${'['.repeat(1_000)}${']'.repeat(1_000)}}`, 'nested too deeply'],
  [`{"id":2,"a":"${'x'.repeat(1_100_000)}"}`, 'its largest field is a'],
  [
    Buffer.from('{"id":"Zoë"}\n', 'latin1'),
    'the file is not UTF-8; save it as UTF-8, or name its encoding, as in --encoding',
  ],
])('an invalid document is reported with its line (%#)', async (line, problem) => {
  const [batch] = await batchesOf(Buffer.concat([Buffer.from('{"id":1}\n\n'), Buffer.from(line)]));
  expect(batch?.errors).toEqual([expect.stringMatching(/^line 3: /)]);
  expect(batch?.errors[0]).toContain(problem);
});

test.each([
  [1_100, 0, [500, 500, 100]],
  [4, 800_000, [3, 1]],
])('%i documents with %i characters are read in batches of %j', async (length, characters, sizes) => {
  const text = 'x'.repeat(characters);
  const batches = await batchesOf(JSON.stringify(Array.from({ length }, (_, id) => ({ id, text }))));
  expect(batches.map(({ documents }) => documents.length)).toEqual(sizes);
});
