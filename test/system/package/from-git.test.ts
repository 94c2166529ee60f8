import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../manual/pages.ts';
import { putGetAndWatch, readWithDependencies, runIn } from './installed.ts';

test('installed from a git URL, the package reports its version and commit, and runs a cluster and its servers', async () => {
  const project = temporaryDirectory();
  writeFileSync(join(project, 'package.json'), '{ "private": true, "type": "module" }');
  await runIn(project, 'npm', ['install', '--silent', '--no-audit', '--no-fund', `git+file://${ROOT}`]);
  expect(await runIn(project, 'npx', ['kvorum', '--version'])).toMatch(/^\d+\.\d+\.\d+\+[0-9a-f]{9}$/);
  expect(await putGetAndWatch(project, 'hi', readWithDependencies)).toEqual(Array(5).fill('hi'));
});
