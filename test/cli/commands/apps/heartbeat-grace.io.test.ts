import { expect, onTestFinished, test } from 'vitest';
import { RemoteService } from '../../../../src/service/calls/remote-service.ts';
import { setUp } from '../../../client/fixture.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { until } from '../../../support/until.ts';
import { run, start } from '../../run-cli.ts';

const SERVER = `require('node:http').createServer((_, r) => r.end()).listen(Number(process.env.PORT), '127.0.0.1')`;

test.each([
  ['shop serve products', []],
  ['api', []],
  ['run --service web', ['--', process.execPath, '-e', SERVER]],
])('`%s` keeps its traffic without heartbeats', async (line, program) => {
  const { cluster, client } = await setUp(1);
  const flags = ['--port', String((await freePorts(1))[0]), '--notice', '0', '--heartbeat-grace', '10m'];
  const running = start([...line.split(' '), ...flags, ...program], { endpoints: cluster.endpoints });
  const { service } = await until('the registration', async () => (await client.registry.services())[0]);
  const { id, address, port, meta, deregisterAfterMs } = (await client.registry.lookup(service))[0]!;
  expect(deregisterAfterMs).toBe(600_000);

  // The caller's cluster gets no heartbeats.
  const { registry } = (await setUp(1)).client;
  await registry.registerOnce({ service, id, address, port, meta, deregisterAfterMs });
  await registry.heartbeat(service, id, { status: 'critical' });
  const remote = new RemoteService(service, registry);
  onTestFinished(() => remote.close());
  await expect.poll(async () => (await remote.fetch('/livez')).status).toBe(200);
  running.process.kill('SIGTERM');
  await running.ended;
});

test.each(['14d', '500ms'])('`run` refuses a grace of %s before it starts the program', async (grace) => {
  const { endpoints } = (await setUp(1)).cluster;
  const flags = ['--service', 'web', '--port', String((await freePorts(1))[0]), '--heartbeat-grace', grace];
  const ended = await run(['run', ...flags, '--', process.execPath, '-p', '"started"'], { endpoints });
  expect(ended).toMatchObject({
    status: 2,
    stdout: '',
    stderr: expect.stringContaining('--heartbeat-grace'),
  });
});

test('`run --ttl` sets the TTL of its instance, and refuses one that the registry would', async () => {
  const { cluster, client } = await setUp(1);
  const port = String((await freePorts(1))[0]);
  const line = (ttl: string): string[] =>
    ['run', '--service', 'web', '--port', port, '--notice', '0', '--ttl', ttl].concat(
      '--',
      process.execPath,
      '-e',
      SERVER,
    );
  expect(await run(line('500ms'), { endpoints: cluster.endpoints })).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('--ttl must be from 1s'),
  });
  const running = start(line('40s'), { endpoints: cluster.endpoints });
  const instance = await until('the registration', async () => (await client.registry.lookup('web'))[0]);
  expect(instance.ttlMs).toBe(40_000);
  running.process.kill('SIGTERM');
  await running.ended;
});
