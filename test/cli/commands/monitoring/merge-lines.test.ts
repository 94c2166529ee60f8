import { expect, test } from 'vitest';
import { mergeLines } from '../../../../cli/commands/security/audit/read-audit-entries.ts';

const line = (text: string, index: number): string => `{"text":"${text}","index":${index}}`;

async function* streamOf(lines: readonly string[]): AsyncGenerator<string> {
  yield* lines;
}

test('lines from several nodes are merged in the order of the log, without duplicates', async () => {
  const [a, b, c, d, e] = [line('a', 1), line('b', 2), line('c', 2), line('d', 5), line('e', 7)];
  const merged: string[] = [];
  for await (const each of mergeLines([
    streamOf([a, b, c, e]),
    streamOf([]),
    streamOf([b, d]),
    streamOf([a, b, d, e]),
  ]))
    merged.push(each);
  expect(merged).toEqual([a, b, c, d, e]);
});
