import { expect, test } from 'vitest';
import { planSettings } from '../../../src/apps/gateway/plan/plan-settings.ts';
import { readSettings } from '../../../src/apps/gateway/settings/reading/read-settings.ts';
import { findSettingsErrors } from '../../../src/routing/checking/check-settings.ts';
import { SETTINGS_SCHEMA } from '../../../src/routing/checking/settings-schema.ts';
import { compileSettings } from '../../../src/routing/routes/compile-settings.ts';
import { codeBlocks, readPage } from '../../system/manual/pages.ts';

const PAGE = 'src/docs/gateway/routing.md';
const GUARDS_PAGE = 'src/docs/gateway/authentication.md';
const FILTERS_PAGE = 'src/docs/gateway/headers-and-compression.md';
const REFERENCE_PAGE = 'src/docs/reference/gateway-configuration.md';

test('the configuration in the manual is valid, and its samples reach the expected services', () => {
  const blocks = codeBlocks(PAGE).filter(({ language }) => language === 'yaml');
  expect(blocks).toHaveLength(2);
  for (const { text } of blocks) {
    const settings = readSettings(text, { file: 'gateway.yaml' });
    expect(planSettings({}, settings, [])).toMatchObject({ shadowed: [], failedSamples: [] });
  }
});

test('the filter examples in the manual are valid configurations', () => {
  const blocks = codeBlocks(FILTERS_PAGE);
  expect(blocks.length).toBeGreaterThan(3);
  for (const { text } of blocks)
    expect(planSettings({}, readSettings(text, { file: 'gateway.yaml' }), []).changes).not.toEqual([]);
});

test('the public routes in the manual are accepted, but not without the guard of the host', () => {
  const { text = '' } = codeBlocks(GUARDS_PAGE).find((block) => block.text.includes('auth: none')) ?? {};
  const { routes = [], ...rest } = readSettings(text, { file: 'gateway.yaml' });
  expect(findSettingsErrors({ ...rest, routes: routes.slice(0, -1) })).toMatchObject([
    { path: ['routes', 3] },
  ]);
});

/** Returns the names of all fields of a JSON schema, top-level and nested. */
function fieldsOf(schema: unknown): readonly string[] {
  if (typeof schema !== 'object' || schema === null) return [];
  const own = 'properties' in schema ? Object.keys(schema.properties as object) : [];
  return [...own, ...Object.values(schema).flatMap(fieldsOf)];
}

test('the manual documents every configuration field', () => {
  const page = readPage(REFERENCE_PAGE);
  expect(fieldsOf(SETTINGS_SCHEMA)).toEqual(
    expect.arrayContaining(['routes', 'from', 'externalAccount', 'reaches']),
  );
  expect(fieldsOf(SETTINGS_SCHEMA).filter((name) => !page.includes(`\`${name}\``))).toEqual([]);
});

test('the sample policies in the manual protect their routes as the page says', () => {
  const [block] = codeBlocks(GUARDS_PAGE);
  const table = compileSettings(readSettings(block?.text ?? '', { file: 'gateway.yaml' }), { revision: 1 });
  expect(table.routes.slice(0, 2).map(({ guards }) => guards)).toEqual([
    {
      auth: ['session'],
      roles: [],
      scopes: [],
      limits: [{ requests: 20, periodMs: 1_000, per: 'user' }],
      origins: ['https://shop.example.com'],
    },
    {
      auth: ['key', 'company'],
      roles: [],
      scopes: ['reports:read'],
      limits: [
        { requests: 5_000, periodMs: 86_400_000, per: 'key' },
        { requests: 300, periodMs: 1_000 },
      ],
      origins: [],
    },
  ]);
  expect([Object.keys(table.issuers ?? {}), Object.keys(table.consumers ?? {})]).toEqual([
    ['company'],
    ['billing'],
  ]);
});
