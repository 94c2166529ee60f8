/** Runs the guide's Keyv store with Keyv 6, in a project that has installed the package. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startNode } from '../../cli/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { codeBlocks } from '../manual/pages.ts';
import { createInstalledProject } from '../package/installed.ts';

const PROGRAM = `
import { Keyv } from 'keyv';
import { memoryStore } from 'kvorum/testing';

const client = memoryStore();
const all = ['prices', 'prices2'].map((namespace) => new Keyv({ store: keyvStore(client), namespace }));
for (const each of all) await each.set('mug', { cents: 12 }, 600_000);
await all[0].clear();
console.log(JSON.stringify(await Promise.all(all.map((each) => each.get('mug')))));
await client.close();`;

test("with the guide's store, Keyv 6 clears one namespace", async () => {
  const project = join(temporaryDirectory(), 'app');
  await createInstalledProject(project, ['keyv@6']);
  const recipe = codeBlocks('src/docs/guides/integrations.md').find(({ file }) => file === 'keyv-store.js');
  writeFileSync(join(project, 'main.mjs'), recipe!.text + PROGRAM);
  expect(await startNode(['main.mjs'], { cwd: project }).ended).toMatchObject({
    status: 0,
    stdout: '[null,{"cents":12}]\n',
  });
});
