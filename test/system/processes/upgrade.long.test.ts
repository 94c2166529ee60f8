/** A rolling upgrade from the previous release to this one, while clients write. */

import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { SteadyLoad } from '../../../bench/measure/steady-load.ts';
import { connect } from '../../../src/client/client.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { BurstLoad } from './burst-load.ts';
import { kvorum } from './command.ts';
import { GatewayProcess } from './gateway/gateway-process.ts';
import { ProcessCluster } from './process-cluster.ts';

/** Patches for the build: each file, the pattern to replace, and what the previous release has there. */
const OLDER = [
  ['lib/base/version.js', /PROTOCOL_VERSION = \d+;/, 'PROTOCOL_VERSION = 1;'],
  ['node/built-in-machines.js', /\[\s*createKv[\s\S]*?\]/, '[createKv(limits), auth, registry, shop]'],
] as const;

/**
 * Copies this tree's build and patches it to support only the first protocol version and none of the later state
 * machines. Returns the path of its executable.
 */
function lastRelease(): string {
  const root = fileURLToPath(new URL('../../../', import.meta.url));
  const copy = temporaryDirectory();
  cpSync(join(root, 'package.json'), join(copy, 'package.json'));
  cpSync(join(root, 'dist'), join(copy, 'dist'), { recursive: true });
  symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'));
  for (const [name, now, before] of OLDER) {
    const path = join(copy, 'dist/src', name);
    const text = readFileSync(path, 'utf8');
    const older = text.replace(now, before);
    expect(older).not.toBe(text);
    writeFileSync(path, older);
  }
  return join(copy, 'dist/cli/kvorum.js');
}

interface Seen {
  readonly reachable: boolean;
  readonly protocol: number;
  readonly clusterVersion: number;
}

async function seen(cluster: ProcessCluster): Promise<readonly (readonly [number, number])[]> {
  const { stdout } = await kvorum('status', '--json', '--endpoints', cluster.endpoints.join(','));
  const { nodes } = JSON.parse(stdout) as { readonly nodes: readonly Seen[] };
  return nodes.map(({ protocol, clusterVersion }) => [protocol, clusterVersion]);
}

test('no write fails in a rolling upgrade, and new features wait until it is complete', async () => {
  const older = lastRelease();
  await using cluster = await ProcessCluster.create(3);
  const { local, endpoints } = cluster;
  const at = ['--endpoints', endpoints.join(',')];
  local.program = older;
  await local.start();
  await cluster.leader();
  const load = new SteadyLoad(endpoints, { clients: 4, pauseMs: 2 });
  await using client = connect(endpoints);
  const bursts = new BurstLoad(client);
  await until({ what: 'load', timeoutMs: 90_000 }, () => load.written > 100);
  expect(await seen(cluster)).toEqual([
    [1, 1],
    [1, 1],
    [1, 1],
  ]);

  const settings = join(local.directory.path, 'gateway.yaml');
  writeFileSync(settings, 'routes: [{ path: /search/*, to: search }]');
  const apply = ['gateway', 'apply', settings, ...at];
  local.program = undefined;
  for (const id of local.ids) {
    const refused = await kvorum(...apply);
    expect(refused).toMatchObject({ status: 6 });
    expect(refused.stderr).toContain('VERSION_UNSUPPORTED');
    expect((await kvorum('member', 'promote', '9', ...at)).stderr).toContain('MEMBER_UNKNOWN');
    expect(bursts.batched).toBe(0);
    await local.restart(id);
    const { commitIndex } = await cluster.statusWhere(await cluster.leader(), 'leads', () => true);
    await cluster.statusWhere(id, 'is back', (status) => status.appliedIndex >= commitIndex);
  }
  for (const id of local.ids)
    await cluster.statusWhere(id, 'goes over', ({ clusterVersion }) => clusterVersion === PROTOCOL_VERSION);
  const upgraded = [PROTOCOL_VERSION, PROTOCOL_VERSION];
  expect(await seen(cluster)).toEqual([upgraded, upgraded, upgraded]);
  await using gateway = await GatewayProcess.start(endpoints);
  expect((await kvorum(...apply)).stdout).toContain('1 of 1 gateways');
  expect((await gateway.report()).revision).toBe(1);
  await until('a batch', () => bursts.batched + bursts.failures.length > 0);
  await bursts.stop();
  expect(bursts.failures).toEqual([]);
  const { failures, written } = await load.stop();
  expect(failures).toEqual([]);
  expect(written).toBeGreaterThan(100);

  local.program = older;
  await local.restart(3);
  await cluster.logged(3, /VERSION_UNSUPPORTED.*this release supports only up to 1/);
  local.program = undefined;
  await local.restart(3);
  await cluster.statusWhere(3, 'is back', ({ clusterVersion }) => clusterVersion === PROTOCOL_VERSION);
});
