import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { AgentDirectory } from '../../../src/apps/consul/agent/agent-directory.ts';
import { HostChecks } from '../../../src/apps/consul/agent/host-checks.ts';
import { LocalService } from '../../../src/apps/consul/agent/local-service.ts';
import { readService } from '../../../src/apps/consul/agent/service-definition.ts';
import { ReachableTargets } from '../../../src/apps/consul/checks/reachable-targets.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ConsulFixture } from './consul-fixture.ts';

let fixture: ConsulFixture;
beforeAll(async () => {
  fixture = await ConsulFixture.start();
});
afterAll(async () => {
  expect(fixture.bugs).toEqual([]);
  await fixture.close();
});

function nothing(): undefined {
  return undefined;
}

test.each([
  ['this release', false],
  ['a release that did not keep the name', true],
])('services follow their host when it is renamed, with a directory written by %s', async (_, isOld) => {
  const directory = temporaryDirectory();
  const service = isOld ? 'old' : 'new';
  const watcher = await fixture.agent({ node: 'watcher' });
  const first = await fixture.agent({ node: `${service}-1`, directory });
  await first.put('/v1/agent/service/register', { ID: 'one', Name: service, Port: 8_081 });
  const Service = { ID: 'far', Service: `${service}-far`, Port: 1 };
  await first.put('/v1/catalog/register', { Node: 'far', Address: '10.9.9.9', Service });
  await first.stop();
  if (isOld) await rm(join(directory, 'host.json'));
  const again = await fixture.agent({ node: `${service}-2`, directory });
  expect(Object.keys((await again.request('/v1/agent/services')).body)).toEqual(['one']);
  const path = `/v1/catalog/service/${service}`;
  const { body } = await watcher.until(
    path,
    (reply) => reply.body.length === 1 && reply.body[0].Node !== `${service}-1`,
  );
  expect(body).toMatchObject([{ Node: `${service}-2`, ServiceID: 'one', ServicePort: 8_081 }]);
  expect((await watcher.request(`${path}-far`)).body).toMatchObject([{ Node: 'far' }]);
  await again.put('/v1/agent/service/deregister/one');
  await watcher.until(path, (reply) => reply.body.length === 0);
});

test("services registered during a host's maintenance are out of rotation, even after a restart", async () => {
  const directory = temporaryDirectory();
  const first = await fixture.agent({ directory });
  await first.put('/v1/agent/service/register', { Name: 'early' });
  await first.put('/v1/agent/maintenance?enable=true&reason=new+disk');
  await first.put('/v1/agent/service/register', { Name: 'late' });
  await first.stop();
  const again = await fixture.agent({ directory });
  const checks = (await again.request('/v1/agent/checks')).body;
  expect(checks).toMatchObject({
    _node_maintenance: { Status: 'critical', Notes: 'new disk', ServiceID: '' },
  });
  for (const service of ['early', 'late']) {
    await again.until(`/v1/health/service/${service}`, ({ text }) => text.includes('_node_maintenance'));
    expect((await again.request(`/v1/health/service/${service}?passing`)).body).toEqual([]);
  }
  const { body } = await again.request('/v1/health/state/critical');
  expect(body).toMatchObject([{ CheckID: '_node_maintenance', Notes: 'new disk' }]);
  await again.put('/v1/agent/service/maintenance/early?enable=true');
  await again.put('/v1/agent/maintenance?enable=false');
  await again.until('/v1/health/service/late?passing', (reply) => reply.body.length === 1);
  expect((await again.request('/v1/health/service/early?passing')).body).toEqual([]);
});

test('an agent warns its operator if another agent has the same name', async () => {
  for (const address of ['10.0.0.1', '10.0.0.2']) {
    const agent = await fixture.agent({ node: 'same', address });
    await agent.until('/v1/catalog/node/same', ({ body }) => body?.Node.Address === address);
  }
  expect(fixture.notes).toContainEqual(
    expect.stringContaining('an agent at 10.0.0.1 was using the name same'),
  );
});

test("a service's address follows a change of its host's address", async () => {
  let address = '10.0.0.1';
  const service = new LocalService(
    { definition: readService({ name: 'moving', port: 80 }, 'one'), outcomes: {} },
    {
      client: fixture.client,
      directory: new AgentDirectory(undefined),
      rules: { targets: new ReachableTargets([]), runsScripts: false },
      address: () => address,
      services: () => 1,
      checkOwners: new Map(),
      hostChecks: new HostChecks(nothing),
      hostMaintenance: nothing,
      onCriticalTooLong: nothing,
      onRollback: nothing,
      onReplaced: nothing,
      onCheckChange: () => undefined,
      onError: nothing,
    },
  );
  onTestFinished(() => service.deregister());
  const { registry } = fixture.client;
  await service.start();
  const [shown] = await registry.lookup('moving');
  expect(shown).toMatchObject({ address: '10.0.0.1' });
  address = '10.0.0.2';
  service.refresh(shown);
  await expect.poll(() => registry.lookup('moving')).toMatchObject([{ address: '10.0.0.2' }]);
});
