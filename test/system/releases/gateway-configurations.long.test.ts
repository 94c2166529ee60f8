/** The gateway configurations of every release from 0.12.0 on, in this release. */

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { loadSite } from '../../../cli/commands/clusters/up/load-site.ts';
import { describeRoute } from '../../../src/apps/gateway/plan/describe-route.ts';
import { explainAddress } from '../../../src/apps/gateway/plan/explain-address.ts';
import { loadFile } from '../../../src/apps/gateway/settings/reading/load-file.ts';
import { createSettingsFixture } from '../../cli/commands/apps/gateway/settings-fixture.ts';
import { startNode } from '../../cli/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

/** Each release, with the pathspec of the gateway's pages in its manual, and the timeout flags of the site that it generates. */
const RELEASED = [
  { commit: '3517d66e', pages: 'src/apps/gateway/*README.md', timeoutFlags: [] },
  { commit: '159d9b45', pages: 'src/docs/gateway/*.md', timeoutFlags: ['--response-timeout=60s'] },
  { commit: '96b59f8d', pages: 'src/docs/gateway/*.md', timeoutFlags: ['--response-timeout=60s'] },
  { commit: '2b928a96', pages: 'src/docs/gateway/*.md', timeoutFlags: ['--response-timeout=60s'] },
  { commit: '62c0d778', pages: 'src/docs/gateway/*.md', timeoutFlags: ['--response-timeout=60s'] },
  { commit: '1ff93cfb', pages: 'src/docs/gateway/*.md', timeoutFlags: ['--response-timeout=60s'] },
  { commit: '8a3197f6', pages: 'src/docs/gateway/*.md', timeoutFlags: ['--response-timeout=60s'] },
  { commit: '7c8b181f', pages: 'src/docs/gateway/*.md', timeoutFlags: ['--response-timeout=60s'] },
  { commit: '07bda401', pages: 'src/docs/gateway/*.md', timeoutFlags: ['--response-timeout=60s'] },
  { commit: '02b9d67a', pages: 'src/docs/gateway/*.md', timeoutFlags: ['--response-timeout=60s'] },
  { commit: '5a7382eb5', pages: 'src/docs/gateway/*.md', timeoutFlags: ['--response-timeout=60s'] },
  { commit: '5b8bd1399', pages: 'src/docs/gateway/*.md', timeoutFlags: ['--response-timeout=60s'] },
  { commit: '65163e20e', pages: 'src/docs/gateway/*.md', timeoutFlags: ['--response-timeout=60s'] },
];

function examplesIn(commit: string, pages: string): readonly string[] {
  // The empty pattern matches every line.
  const text = execFileSync(
    'git',
    ['grep', '-h', '--no-color', '--no-line-number', '-e', '', commit, '--', pages],
    { encoding: 'utf8' },
  );
  return Array.from(text.matchAll(/^ *```yaml\n([\s\S]*?)^ *```$/gm), ([, code = '']) => code);
}

test.each(RELEASED)(
  'every example in the manual of $commit is valid, and its routes have the same rules as then',
  async ({ commit, pages }) => {
    const released = (await builtCommit(commit)).program;
    const { client, write } = await createSettingsFixture();
    const examples = examplesIn(commit, pages);
    expect(examples.length).toBeGreaterThan(10);
    for (const text of examples) {
      const file = await write(text);
      for (const page of text.match(/\w+\.html/g) ?? [])
        writeFileSync(join(file, '..', page), '<p>{{status}}');
      const settings = await loadFile(file);
      for (const { host, path = '/' } of settings.routes ?? []) {
        const address = `http://${String(host ?? 'any.example')}${path.replace('*', 'a')}`;
        const words = [released, 'gateway', 'explain', address, '--file', file, '--json'];
        const { stdout } = await startNode(words, { endpoints: client.endpoints }).ended;
        const found = explainAddress(settings, { method: 'GET', address });
        const now = found.kind === 'route' && {
          route: found.route.name,
          rules: { ...describeRoute(found.route), rewritten: found.rewritten },
        };
        const { route, rules } = JSON.parse(stdout) as Record<string, unknown>;
        expect(now).toEqual({ route, rules });
      }
    }
  },
);

test.each(RELEASED)(
  'the files that $commit has generated start the gateway with the same flags',
  async ({ commit, timeoutFlags }) => {
    const released = (await builtCommit(commit)).program;
    const cwd = temporaryDirectory();
    const words = [released, 'init', '--hosts', '10.0.0.1', '--names', 'shop.example.org', '--backups', ''];
    expect(await startNode(words, { cwd }).ended).toMatchObject({ status: 0 });
    const { programs } = await loadSite(join(cwd, 'kvorum-site/kvorum.yaml'), { host: '10.0.0.1' });
    const flags = programs.find(({ name }) => name === 'gateway')?.words ?? [];
    expect(flags).toEqual(
      expect.arrayContaining(['--host=0.0.0.0', '--port=443', '--http-port=80', '--log=errors']),
    );
    expect(flags.filter((flag) => flag.includes('--response-timeout'))).toEqual(timeoutFlags);
  },
);
