import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { flowPage } from '../../../cli/output/help-page.ts';
import { createProgram } from '../../../cli/program.ts';
import { allOptions } from '../all-options.ts';

/** Terminal width for which the pages are written. */
const COLUMNS = 80;

/** Returns each command's full name together with its help page. */
function pagesOf(command: Command, words: string): readonly (readonly [words: string, page: string])[] {
  let page = '';
  command.configureOutput({ writeOut: (text) => (page += flowPage(text)) });
  command.outputHelp();
  return [[words, page], ...command.commands.flatMap((each) => pagesOf(each, `${words} ${each.name()}`))];
}

/** These commands do not appear in the command list. */
const HIDDEN = ['kvorum', 'kvorum version', 'kvorum complete'];
const pages = pagesOf(await createProgram(''), 'kvorum').filter(([words]) => !HIDDEN.includes(words));

test('the main help page begins with the core', async () => {
  const page = (await createProgram('')).helpInformation();
  const groups = page.split('\n').filter((line) => /^\S.*:$/.test(line) && line !== 'Options:');
  expect(groups.slice(0, 3)).toEqual(['Keys:', 'Service registry and shop:', 'Clusters:']);
});

test('every help page has an example', () => {
  const without = pages.filter(([, page]) => !/^Examples:\n {2}\$ /m.test(page)).map(([words]) => words);
  expect(without).toEqual([]);
});

test('every help page fits into a terminal of 80 columns', () => {
  const wide = pages.flatMap(([words, page]) =>
    page
      .split('\n')
      .filter((line) => line.length > COLUMNS && !line.startsWith('  $ '))
      .map((line) => `${words}: ${line}`),
  );
  expect(wide).toEqual([]);
});

test.each([
  ['--limit', /^(?:print|show|list) at most this many/],
  ['--since', /from (?:then|this time) on/],
  ['--until', /up to (?:then|this time)/],
  ['--if-rev', /last changed at this revision/],
  ['--yes', /^do not ask/],
  ['--dry-run', /^only show what would/],
  ['--force', /^replace (?:the|any) file/],
])('every command with such a flag names it %s', async (name, meaning) => {
  const flags = (await allOptions()).filter(
    ({ option }) => !option.hidden && meaning.test(option.description),
  );
  expect(flags.length).toBeGreaterThan(1);
  expect(flags.filter(({ option }) => option.long !== name).map(({ flag }) => flag)).toEqual([]);
});

test('every destructive command supports --yes and --dry-run', async () => {
  const verbs =
    /(?:delete|revoke|break|cancel|replace|compact|disable|rollback|restore|import|recover|unplan|erase)$/;
  const destroying = pages.map(([words]) => words).filter((words) => verbs.test(words));
  expect(destroying.length).toBeGreaterThan(20);
  const flags = new Set((await allOptions()).map(({ flag }) => flag));
  const missing = destroying.filter(
    (words) => !flags.has(`${words} --yes`) || !flags.has(`${words} --dry-run`),
  );
  expect(missing).toEqual([]);
});
