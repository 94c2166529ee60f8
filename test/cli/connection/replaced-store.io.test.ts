/** Processes whose store was recovered or restored, so that a different cluster now responds at its address. */

import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { present } from '../../../src/lib/base/assert.ts';
import { setUp } from '../../client/fixture.ts';
import { spawnService } from '../../service/spawn-service.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { start } from '../run-cli.ts';

/** A program that exits with status 0 on SIGTERM, so its own status does not request a restart. */
const PROGRAM = "setInterval(() => undefined, 1000); process.on('SIGTERM', () => process.exit(0))";

test('servers, services and commands that keep running exit with status 1 if their store was replaced', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const [port] = await freePorts(1);
  const health = new URL(`http://${endpoints[0]}`).port;
  const programs = [
    start(['shop', 'serve', '--notice', '0'], { endpoints }),
    start(['gateway', '--port', String(port), '--notice', '0'], { endpoints }),
    // The store's port is open, so the program counts as healthy.
    start(
      ['run', '--service', 'any', '--port', health, '--notice', '0', '--', process.execPath, '-e', PROGRAM],
      {
        endpoints,
      },
    ),
  ];
  const cwd = temporaryDirectory();
  const followers = [
    'consul --http 0 --address 127.0.0.1',
    'alert run',
    'gateway export nginx --out upstreams.conf --follow',
    `service add kept ${endpoints[0]} --keep`,
    'top',
  ].map((line) => start([...line.split(' '), '--json'], { endpoints, cwd }));
  for (const each of followers)
    await until('the first output', () => each.stdout() !== '' || each.process.exitCode !== null);
  await until('the alerts', () =>
    cluster.seen.some(({ frame }) => frame.kind === 'hello' && frame.client === 'kvorum-alerts'),
  );
  programs.push(...followers);
  const service = spawnService(endpoints, { service: 'joined', noticeMs: 1, stderr: 'pipe' });
  const joined = once(service, 'exit');
  const warning = text(present(service.stderr ?? undefined, 'stderr is piped'));
  const names = new Set<string>();
  for await (const { instance } of client.registry.watch({ fromRevision: 1 })) {
    names.add(instance.service);
    if (['users', 'kvorum-gateway', 'any', 'joined'].every((name) => names.has(name))) break;
  }
  cluster.clusterId = 'restored';
  cluster.node(1).cut();
  for (const { status, stderr } of await Promise.all(programs.map(({ ended }) => ended))) {
    expect(stderr).toContain(`the store at ${endpoints[0]} is now a different cluster`);
    expect(stderr).toContain('so that it can be restarted');
    expect(status).toBe(1);
  }
  expect(await joined).toEqual([1, null]);
  expect(await warning).toContain('[KVORUM_STORE_REPLACED]');
});
