import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseChunk, readJsonChunks } from '../../../cli/shared/transfer/json-chunks.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const TOKENS = /"(?:[^"\\]|\\.)*"|[{}[\],:]|[^"{}[\],:]+/g;
const text = fc.string({
  unit: fc.constantFrom('a', '{', '}', '[', ']', ',', ':', '"', '\\', ' '),
  maxLength: 4,
});
const item = fc.record({ id: fc.nat(9), sku: text });
const records = fc
  .array(fc.record({ name: text, lines: fc.array(item, { maxLength: 3 }), last: item }), {
    minLength: 1,
    maxLength: 4,
  })
  .map((list) => list.map((each, id) => ({ id, ...each })));

async function read(file: string, content: string): Promise<{ found: unknown[]; invalidLines: number[] }> {
  writeFileSync(file, content);
  const found: unknown[] = [];
  const invalidLines: number[] = [];
  for await (const { line, text: chunk } of readJsonChunks(file, undefined))
    try {
      found.push(...parseChunk(chunk, 'JSON'));
    } catch {
      invalidLines.push(line);
    }
  return { found, invalidLines };
}

test('valid JSON gives its records, wherever its lines break', async () => {
  const file = join(temporaryDirectory(), 'records.json');
  const gaps = fc.array(fc.constantFrom('', '', '', '\n', '\r\n', ' \n ', '\n\n'), {
    minLength: 1,
    maxLength: 23,
  });
  await fc.assert(
    fc.asyncProperty(records, gaps, fc.boolean(), async (all, between, isArray) => {
      const spread = (value: unknown): string =>
        JSON.stringify(value)
          .match(TOKENS)!
          .map((token, at) => token + between[at % between.length]!)
          .join('');
      const content = isArray ? spread(all) : all.map(spread).join('\n');
      expect(await read(file, content)).toEqual({ found: all, invalidLines: [] });
    }),
  );
});

const LAYOUTS = {
  'JSON Lines': (record: unknown) => JSON.stringify(record),
  json_agg: (record: unknown) => JSON.stringify(record).replaceAll('},{"id"', '}, \n {"id"'),
  'a line for each item': (record: unknown) =>
    JSON.stringify(record).replaceAll(/(?<=[,[:])\{"id"/g, '\n{"id"'),
  indented: (record: unknown) => JSON.stringify(record, undefined, 2),
};

test.each(Object.entries(LAYOUTS))(
  'no part of a truncated record passes for a record: %s',
  async (_, print) => {
    const file = join(temporaryDirectory(), 'records.json');
    await fc.assert(
      fc.asyncProperty(records, fc.nat(), fc.nat(), async (all, which, length) => {
        const texts = all.map(print);
        const at = which % all.length;
        texts[at] = texts[at]!.slice(0, 1 + (length % (texts[at]!.length - 1)));
        const { found, invalidLines } = await read(file, texts.join('\n'));
        expect(invalidLines).not.toEqual([]);
        expect(all).toEqual(expect.arrayContaining(found));
        expect(found.slice(0, at)).toEqual(all.slice(0, at));
      }),
    );
  },
);

test('a stray quote or brace costs only its own record', async () => {
  const file = join(temporaryDirectory(), 'records.json');
  for (const damaged of [
    '{"id":2,"a":"5" pipe"}',
    '{"id":2,"a":"5" pipe","lines":[{"id":70}, \n {"id":71}], "more":[{"id":72}, \n {"id":73}, \n {"id":74}]}',
    '{\n"id":2,\n"a":{"b":1}},\n"lines":[\n{"id":70},\n{"id":71}\n]\n}',
  ])
    expect(await read(file, `[{"id":1},\n${damaged},\n\n{"id":3},\n{"id":4}]`)).toEqual({
      found: [{ id: 1 }, { id: 3 }, { id: 4 }],
      invalidLines: [2],
    });
  expect(() => parseChunk('{"id":2,"a":\n{"id":3}', 'JSON')).toThrow('the 2 lines from there');
});

test('JSON Lines continue after a truncated line, and a damaged text hides its nested objects', async () => {
  const file = join(temporaryDirectory(), 'records.json');
  expect(
    await read(file, '{"id":1}\n{"id":2,"name":"Zo\n\n{"id":3}\n{"id":4,"a":{"b":1}\n{"id":5}\n'),
  ).toEqual({
    found: [{ id: 1 }, { id: 3 }, { id: 5 }],
    invalidLines: [2, 5],
  });
  expect(await read(file, '{\n"name":"Zo,\n"lines":[\n{"id":2},\n{"id":3}\n]\n}\n{"id":4}')).toEqual({
    found: [{ id: 4 }],
    invalidLines: [1],
  });
});
