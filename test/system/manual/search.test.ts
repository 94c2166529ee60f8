import { expect, test } from 'vitest';
import { prose } from './pages.ts';

/** Terms that readers search for, each with the page that has a section about it. */
const TERMS: Readonly<Record<string, string>> = {
  relations: 'guides/data-modelling.md',
  'full-text search': 'guides/data-modelling.md',
  vitest: 'guides/testing.md',
  'workflow versioning': 'guides/workflows.md',
  serverless: 'guides/connections-and-retries.md',
  'single node': 'operations/production-checklist.md',
  'least privilege': 'operations/security.md',
};

test.each(Object.entries(TERMS))('a search for "%s" finds a heading in %s', (term, page) => {
  expect(prose(`src/docs/${page}`)).toMatch(new RegExp(`^#+ .*${term}`, 'im'));
});
