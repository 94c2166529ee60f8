/** Errors when no cluster responds. Each explains how to start one. */

import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { localAdvice, localNodeAdvice } from '../../../cli/connection/local-advice.ts';
import { ClusterDirectory } from '../../../cluster/cluster-file.ts';
import { writeJson } from '../../../cluster/json-file.ts';
import { LocalShop } from '../../../cluster/local-shop.ts';
import { DEFAULT_ENDPOINTS } from '../../../src/client/default-endpoints.ts';
import { present } from '../../../src/lib/base/assert.ts';
import { identify } from '../../../src/lib/platform/process-identity.ts';
import { setUp } from '../../client/fixture.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { run } from '../run-cli.ts';

const NOWHERE = '127.0.0.1:1';

let cwd = '';

beforeEach(() => {
  cwd = temporaryDirectory();
});

function localCluster(address: string): ClusterDirectory {
  const directory = new ClusterDirectory(join(cwd, '.kvorum'));
  directory.write({ clusterId: 'c', nodes: [{ id: 1, address }], nodeFlags: [] });
  return directory;
}

test.each([
  ['get', 'a'],
  ['put', 'a', '1'],
  ['status'],
  ['stages'],
  ['top'],
  ['member', 'list'],
  ['service', 'list'],
])('%s %s says how to start a cluster', async (...args) => {
  const words = args.filter((word) => word !== undefined);
  const { status, stderr } = await run([...words, '--timeout', '200ms'], { cwd, endpoints: [NOWHERE] });
  expect(stderr).toMatch(
    /\(UNREACHABLE\)\nCheck the endpoints.* `npx kvorum cluster start` starts a cluster/,
  );
  expect(status).toBe(3);
});

test('the advice mentions the local cluster if it is stopped', async () => {
  localCluster(NOWHERE);
  const { stderr } = await run(['get', 'a', '--timeout', '200ms'], { cwd, endpoints: [NOWHERE] });
  expect(stderr).toContain('The cluster in .kvorum is not running; `npx kvorum cluster start` starts it.\n');
});

test('the advice contains the ports of the local cluster if they are not the default ones', () => {
  const directory = localCluster('127.0.0.1:7501');
  writeJson(directory.processPath(1), present(identify(process.pid), 'this process runs'));
  expect(localAdvice(directory.path, DEFAULT_ENDPOINTS)).toContain('export KVORUM_ENDPOINTS=127.0.0.1:7501');
  // A user who names other nodes does not mean the local cluster.
  expect(localAdvice(directory.path, '10.0.0.1:7401')).toBeUndefined();
  expect(localAdvice(directory.path, '127.0.0.1:7501')).toBeUndefined();
});

test('the advice for an exited node of the local cluster gives the restart command', () => {
  const { path } = localCluster('127.0.0.1:7501');
  expect(localNodeAdvice(path, '127.0.0.1:7501')).toContain('`npx kvorum cluster restart 1 --dir');
  expect(localNodeAdvice(path, '10.0.0.1:7501')).toBeUndefined();
  expect(localNodeAdvice(cwd, '127.0.0.1:7501')).toBeUndefined();
});

test('the advice mentions the gateway of the local cluster', async () => {
  const shop = new LocalShop(localCluster('127.0.0.1:7501').path);
  shop.processEntries = [{ name: 'gateway-1', port: 7506 }];
  const top = ['gateway', 'top', '--url', 'http://127.0.0.1:1'];
  expect((await run(top, { cwd })).stderr).toContain('Start one with `npx kvorum gateway`');
  shop.sidecars.processFor('gateway-1').record(present(identify(process.pid), 'this process runs'));
  expect((await run(top, { cwd })).stderr).toContain(
    'The cluster in .kvorum has one: add `--url http://127.0.0.1:7506`.\n',
  );
});

test('status exits with 3 without a leader, and suggests recover only if the quorum is lost', async () => {
  const { cluster } = await setUp(3);
  cluster.leader = undefined;
  const { endpoints } = cluster;
  const all = await run(['status'], { endpoints });
  expect(all).toMatchObject({ status: 3, stdout: expect.stringContaining('follower') });
  expect(all.stderr).toContain('the cluster has no leader (NO_LEADER)\nWait for an election');
  await Promise.all([cluster.node(2).stop(), cluster.node(3).stop()]);
  const one = await run(['status', '--json'], { endpoints });
  expect(one.status).toBe(3);
  expect(JSON.parse(one.stdout)).toMatchObject({ leader: null, nodes: [{ reachable: true }, {}, {}] });
  expect(JSON.parse(one.stderr)).toMatchObject({
    error: { code: 'NO_LEADER', advice: expect.stringContaining(`n2 at ${endpoints[1]}, n3 at`) },
  });
  expect(one.stderr).toContain('kvorum recover --help');
});

test('commands reject endpoints of two clusters that were restored from one backup', async () => {
  const [one, two] = [await setUp(1), await setUp(1)];
  one.cluster.clusterId = 'restored-1';
  two.cluster.clusterId = 'restored-2';
  const endpoints = [...one.cluster.endpoints, ...two.cluster.endpoints];
  const { status, stdout, stderr } = await run(['status'], { endpoints });
  expect(status).toBe(3);
  expect(stdout).toMatch(/CLUSTER\nn1 .* restored-1\nn1 .* restored-2\n/);
  expect(stderr).toContain(`${endpoints[0]} to restored-1; ${endpoints[1]} to restored-2 (CLUSTER_MISMATCH)`);
  const put = await run(['put', 'a', '1'], { endpoints });
  expect(put).toMatchObject({ status: 3, stderr: expect.stringContaining('(CLUSTER_MISMATCH)') });
  expect([one, two].map(({ cluster }) => cluster.version('a'))).toEqual([0, 0]);
});
