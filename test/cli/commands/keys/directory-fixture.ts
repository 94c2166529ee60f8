import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Client } from '../../../../src/client/client.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { run } from '../../run-cli.ts';
import { setUpNode } from '../../set-up-node.ts';

export type Files = Readonly<Record<string, string | Uint8Array>>;

export function directoryOf(files: Files): string {
  const directory = temporaryDirectory();
  for (const [path, contents] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), contents);
  }
  return directory;
}

/** Runs git without the host's configuration. */
export function git(cwd: string, ...args: readonly string[]): string {
  const identity = ['-c', 'user.name=Ann Li', '-c', 'user.email=ann@example.org'];
  const env = { PATH: process.env['PATH'], GIT_CONFIG_NOSYSTEM: '1' };
  return execFileSync('git', [...identity, ...args], { cwd, env, encoding: 'utf8', stdio: 'pipe' });
}

/** Creates a checkout with one commit, which has all files that git does not ignore. */
export function checkoutOf(files: Files, subject = 'Add the files'): string {
  const directory = directoryOf(files);
  git(directory, 'init');
  git(directory, 'add', '.');
  git(directory, 'commit', '--allow-empty', '--message', subject);
  return directory;
}

interface Fixture {
  readonly client: Client;
  readonly endpoints: readonly string[];
  readonly kvorum: (line: string, ...more: string[]) => ReturnType<typeof run>;
  /** Imports files to `config/`, and prunes it. */
  readonly publish: (files: Files, ...more: string[]) => ReturnType<typeof run>;
  readonly revision: () => Promise<number>;
  /** Returns the values under `config/`, by their paths. */
  readonly stored: (options?: object) => Promise<Record<string, string>>;
}

export async function setUp(): Promise<Fixture> {
  const { cluster, client } = await setUpNode();
  const { endpoints } = cluster;
  const kvorum = (line: string, ...more: string[]): ReturnType<typeof run> =>
    run([...line.split(' '), ...more], { endpoints });
  return {
    client,
    endpoints,
    kvorum,
    publish: (files: Files, ...more: string[]) =>
      kvorum('import --prefix config/ --prune', directoryOf(files), ...more),
    revision: async () => (await client.kv.read('none')).revision,
    stored: async (options = {}) => {
      const { entries } = await client.kv.range({ prefix: 'config/' }, options);
      return Object.fromEntries(entries.map((entry) => [entry.key.slice('config/'.length), entry.text()]));
    },
  };
}
