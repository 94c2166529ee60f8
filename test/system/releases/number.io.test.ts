import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { programPath } from '../../../cluster/spawn-process.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { nodeConfig } from '../../../src/node/config.ts';
import { RELEASES } from './releases.ts';

const ROOT = new URL('../../../', import.meta.url);
const { version } = JSON.parse(readFileSync(new URL('package.json', ROOT), 'utf8')) as {
  readonly version: string;
};

test("the version number is higher than every release's, and the protocol version is the last release's or the next", () => {
  const [major] = version.split('.').map(Number);
  expect(major).toBe(0);
  expect([0, 1]).toContain(PROTOCOL_VERSION - RELEASES.at(-1)!.protocol);
  for (const { number } of RELEASES)
    expect(version.localeCompare(number, 'en', { numeric: true }), `${version} after ${number}`).toBe(1);
});

test('the CLI and the nodes report the release and its commit', () => {
  const named = execFileSync(process.execPath, [programPath(), '--version'], { encoding: 'utf8' }).trim();
  expect(named.replace(/\+[0-9a-f]{9}(-changed)?$/, ' of a commit')).toBe(`${version} of a commit`);
  const members = [{ id: 1, address: '127.0.0.1:1' }];
  expect(nodeConfig({ id: 1, clusterId: 'c', directory: 'd', members }).version).toBe(named);
});

test('the first line of a log names the release, even if the node does not start', () => {
  const members = ['--id', '1', '--cluster-id', 'c', '--members', '1=127.0.0.1:1'];
  const args = [programPath(), 'node', '--log', 'json', '--dir', '/dev/null', ...members];
  const [first = ''] = spawnSync(process.execPath, args, { encoding: 'utf8' }).stderr.split('\n');
  expect(JSON.parse(first)).toMatchObject({ version: expect.stringContaining(`${version}+`) });
});
