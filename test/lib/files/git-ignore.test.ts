import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { makeDataDirectory, makeDataDirectoryFor } from '../../../src/lib/files/git-ignore.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

test("a directory that may be a user's project is never hidden from git", () => {
  const project = temporaryDirectory();
  makeDataDirectoryFor(join(project, 'cache.json'));
  writeFileSync(join(project, 'server.js'), '');
  makeDataDirectory(project);
  makeDataDirectory(join(project, 'var/data'));
  expect(readdirSync(project, { recursive: true, encoding: 'utf8' }).toSorted()).toEqual(
    ['server.js', 'var', 'var/data', 'var/data/.gitignore'].map((path) => join(path)),
  );
});
