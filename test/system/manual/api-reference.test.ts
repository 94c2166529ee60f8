import { expect, test } from 'vitest';
import { API_TOPICS, apiReference, INTERNAL_TYPES } from './api-reference.ts';
import { readPage } from './pages.ts';

const INDEX = readPage('src/index.ts');
const SECTION = /^### (\w+)\n\n([^]*?)\n(?=\n#|$(?!\n))/gm;

/** The text under each heading of the reference, by the name of its export. */
const SECTIONS: ReadonlyMap<string, string> = new Map(
  Array.from(
    Object.keys(API_TOPICS).map(apiReference).join('\n').matchAll(SECTION),
    ([, name = '', text = '']) => [name, text],
  ),
);

test('the reference omits internal types, which the package still exports', () => {
  expect(INTERNAL_TYPES.filter((name) => !new RegExp(String.raw`\b${name}\b`).test(INDEX))).toEqual([]);
  expect(INTERNAL_TYPES.filter((name) => SECTIONS.has(name))).toEqual([]);
  expect(SECTIONS.get('Watch')).not.toMatch(/Subscriber|WatchTarget/);
});

test('the reference omits the constructors that need an internal type', () => {
  expect(SECTIONS.get('KvClient')).toContain('class KvClient');
  expect(SECTIONS.get('KvClient')).not.toContain('constructor');
  expect(SECTIONS.get('Client')).toContain('constructor');
  expect(SECTIONS.get('RetryAfter')).toContain('constructor');
});

test('the reference omits internal members, and keeps those beside them', () => {
  expect(SECTIONS.get('Watch')).not.toMatch(/unlisten|isSated|misses/);
  expect(SECTIONS.get('Watch')).toMatch(/nextRevision[^]*take\(\)/);
  expect(SECTIONS.get('RemoteService')).toMatch(/name: string;\n {2}\/\*\* Describes/);
});

test('every type is complete, also a union whose members have comments', () => {
  expect(SECTIONS.get('LiveChange')).toMatch(/'enter' \| 'change'[^]*'leave'[^]*'ready'/);
  const types = [...SECTIONS].filter(([, text]) => /^type /m.test(text));
  expect(types.filter(([, text]) => !text.endsWith(';\n```')).map(([name]) => name)).toEqual([]);
});
