import { rmSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { isDefaultCluster } from '../../../cli/commands/clusters/cluster/what-to-try.ts';
import { commandTarget } from '../../../cli/connection/access-flags.ts';
import { deleteLogin, saveLogin, loginsFile } from '../../../cli/connection/saved-logins.ts';
import { captureStderr } from '../../support/capture-output.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

/** Gives the test its own directory for logins. */
function useTemporaryDirectory(): void {
  const directory = temporaryDirectory();
  vi.stubEnv('XDG_CONFIG_HOME', directory);
  // The clone may have a cluster of its own.
  const clone = process.cwd();
  process.chdir(directory);
  onTestFinished(() => {
    process.chdir(clone);
    vi.unstubAllEnvs();
  });
}

const findLogin = (endpoints?: string) => commandTarget({ endpoints }).login;

const loginAt = (...endpoints: readonly string[]) =>
  ({ endpoints, user: 'ann', token: `kvl_${endpoints.join()}`, endsAt: '2030-01-01T00:00:00.000Z' }) as const;

test('the newest login is used, and each cluster has only one saved login', async () => {
  useTemporaryDirectory();
  expect(findLogin()).toBeUndefined();
  const [first, second, third] = [loginAt('a:1', 'b:1'), loginAt('c:1'), loginAt('b:1', 'd:1')];
  for (const login of [first, second, third]) await saveLogin(login);
  expect([findLogin(), findLogin('c:1'), findLogin('a:1')]).toEqual([third, second, undefined]);
  expect(findLogin('x:1, https://d:1/')).toEqual(third);
  await deleteLogin(third);
  expect(findLogin()).toEqual(second);
  writeFileSync(loginsFile(), '{"logins": [');
  const stderr = captureStderr();
  expect(findLogin()).toBeUndefined();
  expect(stderr).toEqual([`${loginsFile()} is corrupt, so its logins are ignored: log in again\n`]);
});

test('a new local cluster prints its endpoints if a saved login would send commands elsewhere', async () => {
  useTemporaryDirectory();
  const cluster = { endpoints: ['127.0.0.1:7401'] };
  expect(isDefaultCluster(cluster)).toBe(true);
  await saveLogin(loginAt('10.0.0.1:7401'));
  expect(isDefaultCluster(cluster)).toBe(false);
  await saveLogin(loginAt('127.0.0.1:7401'));
  expect(isDefaultCluster(cluster)).toBe(true);
});

test('concurrent logins are all saved, and one without a lock too', async () => {
  useTemporaryDirectory();
  await Promise.all(['a:1', 'b:1'].map((each) => saveLogin(loginAt(each))));
  rmSync(`${loginsFile()}.lock`, { recursive: true });
  writeFileSync(`${loginsFile()}.lock`, '');
  await saveLogin(loginAt('c:1'));
  for (const each of ['a:1', 'b:1', 'c:1']) expect(findLogin(each)).toEqual(loginAt(each));
});
