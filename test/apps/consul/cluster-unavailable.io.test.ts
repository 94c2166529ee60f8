import { expect, onTestFinished, test } from 'vitest';
import { DRAIN_REASON } from '../../../src/apps/consul/catalog/check-shapes.ts';
import { until } from '../../support/until.ts';
import { ConsulFixture } from './consul-fixture.ts';

test('an agent accepts service changes while the cluster is unavailable, and writes them later', async () => {
  const fixture = await ConsulFixture.start();
  onTestFinished(() => fixture.close());
  const agent = await fixture.agent();
  for (const Name of ['old', 'web']) await agent.put('/v1/agent/service/register', { Name });
  await agent.until('/v1/catalog/services', ({ body }) => 'web' in body && 'old' in body);

  await fixture.cluster.stop(1);
  const done = { status: 200, text: '' };
  expect(await agent.put('/v1/agent/service/register', { Name: 'web', Tags: ['new'] })).toMatchObject(done);
  expect(await agent.put('/v1/agent/service/deregister/old')).toMatchObject(done);
  expect(await agent.put('/v1/agent/service/deregister/old')).toMatchObject({ status: 404 });
  expect(Object.keys((await agent.request('/v1/agent/services')).body)).toEqual(['web']);

  await fixture.cluster.startNode(1);
  await until('both changes', async () => {
    const services = await fixture.client.registry.services();
    const isNew = services.some(({ service, tags }) => service === 'web' && tags.includes('new'));
    return isNew && services.every(({ service }) => service !== 'old') ? true : undefined;
  });
  expect(fixture.bugs).toEqual([]);
});

test('rolling back a rejected update keeps a later drain, and a later end of a drain', async () => {
  const fixture = await ConsulFixture.start();
  onTestFinished(() => fixture.close());
  const agent = await fixture.agent();
  const names = ['drained', 'resumed'];
  const drain = (name: string, enable: boolean) =>
    agent.put(
      `/v1/agent/service/maintenance/${name}?enable=${enable}&reason=${encodeURIComponent(DRAIN_REASON)}`,
    );
  for (const Name of names) await agent.put('/v1/agent/service/register', { Name });
  await agent.until('/v1/catalog/services', ({ body }) => names.every((name) => name in body));

  await fixture.cluster.stop(1);
  await Promise.all(
    names.map(async (Name) => {
      await drain(Name, Name === 'resumed');
      // The registry rejects so long a tag, once the change before it has been written.
      await agent.put('/v1/agent/service/register', { Name, Tags: ['x'.repeat(2_000)] });
      await drain(Name, Name === 'drained');
    }),
  );
  await fixture.cluster.startNode(1);

  await agent.until('/v1/agent/services', ({ text }) => !text.includes('xxx'));
  expect(Object.keys((await agent.request('/v1/agent/checks')).body)).toEqual([
    '_service_maintenance:drained',
  ]);
  const statusOf = async (name: string) => (await fixture.client.registry.lookup(name))[0]?.status;
  await expect.poll(() => Promise.all(names.map(statusOf))).toEqual(['draining', 'passing']);
});
