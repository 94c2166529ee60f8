import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DOCS_STYLE } from '../../../src/apps/shared/docs-assets.ts';
import { docsPage } from '../../../src/apps/shared/docs-page.ts';
import { cases } from '../../support/cases.ts';

const MARKUP = '"><img src=x>';

function pageOf(schema: unknown, schemas: object = {}, routes = 1): string {
  const content = { [`${MARKUP}json`]: { schema } };
  const post = {
    summary: MARKUP,
    tags: [MARKUP],
    parameters: ['query', MARKUP].map((location) => ({ name: MARKUP, in: location, schema })),
    responses: { [MARKUP]: { description: MARKUP, content, headers: { [MARKUP]: { schema } } } },
  };
  const paths = Object.fromEntries(Array.from({ length: routes }, (_, at) => [MARKUP + at, { post }]));
  const info = { title: MARKUP, version: MARKUP, description: MARKUP };
  return docsPage(MARKUP, { openapi: '3.1.0', info, paths, components: { schemas } });
}

test("any service's schema is rendered as text", async () => {
  const key = fc.constantFrom(
    MARKUP,
    `$${MARKUP}`,
    ...'properties items anyOf allOf type enum const title description default required $ref'.split(' '),
  );
  const schema = fc.anything({ key, values: [fc.constantFrom(MARKUP, 'string', 1, null)], maxDepth: 4 });
  const property = fc.property(schema, (each) => {
    expect(pageOf({ properties: { [MARKUP]: each } })).not.toContain('<img');
  });
  await fc.assert(property, { numRuns: cases(300) });
});

test('a recursive schema is shown once', () => {
  const node = { $ref: '#/components/schemas/Node' };
  const page = pageOf(node, { Node: { title: 'Node', properties: { children: { items: node } } } });
  expect(page).toContain('<code>children</code><td>array of Node (recursive)');
});

test('references that multiply give a bounded page', () => {
  const schemas = Array.from({ length: 30 }, (_, level) => ({
    properties: Object.fromEntries(
      Array.from('abcde', (name) => [name, { $ref: `#/components/schemas/${level + 1}` }]),
    ),
  }));
  const page = pageOf(schemas[0], Object.fromEntries(schemas.entries()), 50);
  expect([page.includes('Further fields are in openapi.json'), page.length < 10_000_000]).toEqual([
    true,
    true,
  ]);
});

test("the page has the dashboard's colours", () => {
  const css = readFileSync(new URL('../../../src/apps/shared/page/page.css', import.meta.url), 'utf8');
  expect(DOCS_STYLE.match(/--\w+: #\w+/g)).toEqual(css.match(/--\w+: #\w+/g));
});
