/** An agent under outages of the cluster, kills and refused writes. */

import { readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { Agent } from '../../../src/apps/consul/agent/agent.ts';
import { presenceOf } from '../../../src/apps/consul/agent/service-definition.ts';
import { cases } from '../../support/cases.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { checkAgentModel, DB, REGISTER, type Step, STEP_KINDS } from './agent-model.ts';
import { type ConsulAgent, ConsulFixture } from './consul-fixture.ts';

/** A minus stands for a step that is off. */
const EXAMPLES = [
  'outage kill',
  'outage -remove kill',
  'outage register service failure kill',
  'drain outage -register kill',
  'outage register drain -register kill',
  'drain check full -check -drain outage -check kill',
  'full -check failure kill -failure',
  '-remove outage remove kill -outage -remove outage remove -remove kill',
  '-expire -expire expire restart -failure outage expire',
];
const word = fc.tuple(fc.constantFrom('', '', '-'), fc.constantFrom(...STEP_KINDS, 'outage', 'full'));
const plan = fc
  .array(word, { minLength: 10, maxLength: 16 })
  .map((words) => ['-remove', ...words.map((each) => each.join(''))].join(' '));

async function startFixture(): Promise<ConsulFixture> {
  const fixture = await ConsulFixture.start();
  onTestFinished(() => fixture.close());
  return fixture;
}

test.each([...EXAMPLES, ...(await fc.sample(plan, { numRuns: cases(12) }))])(
  'an agent follows the model: %s',
  async (words) => {
    const steps = words.split(' ').map((each) => [each.replace('-', ''), !each.startsWith('-')] as Step);
    await checkAgentModel(await startFixture(), steps);
  },
);

test('a refused check returns to the service that had it, with its result, also after a kill', async () => {
  const fixture = await startFixture();
  const directory = temporaryDirectory();
  const first = await fixture.agent({ directory });
  for (const service of [DB, { Name: 'web' }]) await first.put(REGISTER, service);
  await first.until('/v1/catalog/services', ({ body }) => 'web' in body && 'db' in body);
  await first.put('/v1/agent/check/fail/alive');
  await fixture.restart({ isFull: true });
  await fixture.cluster.stop(1);
  const check = { ID: 'alive', Name: 'alive', TTL: '1h', ServiceID: 'web', Status: 'passing' };
  expect((await first.put('/v1/agent/check/register', { ...check, Name: 'x'.repeat(600) })).status).toBe(400);
  expect((await first.put('/v1/agent/check/register', check)).status).toBe(200);
  const agent = await fixture.agent({ directory: await first.kill(directory) });
  await fixture.restart({ isFull: true });
  await expect
    .poll(async () => (await agent.request('/v1/agent/checks')).body?.alive)
    .toMatchObject({ ServiceID: 'db', Status: 'critical' });
});

test('a status reaches the registry after a refused rename, and with more checks than it takes', async () => {
  const fixture = await startFixture();
  const agent = await fixture.agent();
  const Checks = Array.from({ length: 32 }, (_, at) => ({ ...DB.Check, CheckID: `web-${at}` }));
  await agent.put(REGISTER, { Name: 'web', Checks });
  await agent.until('/v1/catalog/services', ({ body }) => 'web' in body);
  await fixture.restart({ isFull: true });
  await agent.put(REGISTER, { ID: 'web', Name: 'other' });
  await agent.put('/v1/agent/service/maintenance/web?enable=true');
  await expect.poll(() => fixture.client.registry.lookup('web')).toMatchObject([{ status: 'draining' }]);
});

test('an agent that has restarted in a full store deregisters its former instance', async () => {
  const fixture = await startFixture();
  const directory = temporaryDirectory();
  const first = await fixture.agent({ directory });
  await first.put(REGISTER, DB);
  await first.until('/v1/catalog/services', ({ body }) => 'db' in body);
  await fixture.restart({ isFull: true });
  const agent = await fixture.agent({ directory: await first.kill(directory) });
  await agent.put('/v1/agent/service/maintenance/db?enable=true');
  await expect.poll(() => fixture.client.registry.lookup('db')).toMatchObject([{ status: 'draining' }]);
  await agent.put('/v1/agent/service/deregister/db');
  await expect.poll(() => fixture.client.registry.lookup('db')).toEqual([]);
});

test('a change that cannot be stored has no effect, but the results of checks reach the registry', async () => {
  const fixture = await startFixture();
  const directory = `${temporaryDirectory()}/agent`;
  const agent = await fixture.agent({ directory });
  const lookUp = () => fixture.client.registry.lookup('db');
  await agent.put(REGISTER, DB);
  await agent.until('/v1/catalog/services', ({ body }) => 'db' in body);
  const checks = (await agent.request('/v1/agent/checks')).body;
  renameSync(directory, `${directory}-aside`);
  writeFileSync(directory, '');
  for (const [path, body] of Object.entries({
    'service/register': { ...DB, Port: 1 },
    'check/register': { Name: 'extra', ServiceID: 'db', TTL: '1h' },
    'check/deregister/alive': '',
    'service/maintenance/db?enable=true': '',
    'maintenance?enable=true': '',
    'service/deregister/db': '',
  }))
    expect([path, (await agent.put(`/v1/agent/${path}`, body)).status]).toEqual([path, 500]);
  expect((await agent.request('/v1/agent/checks')).body).toEqual(checks);
  await agent.put('/v1/agent/check/fail/alive');
  await expect.poll(lookUp).toMatchObject([{ status: 'critical', port: DB.Port }]);
  expect((await agent.put('/v1/agent/check/pass/alive')).status).toBe(200);
  await expect.poll(lookUp).toMatchObject([{ status: 'passing', port: DB.Port }]);
  expect((await agent.put('/v1/agent/check/warn/alive')).status).toBe(500);
  rmSync(directory);
  renameSync(`${directory}-aside`, directory);
  await agent.stop();
  const restarted = await fixture.agent({ directory });
  await restarted.until('/v1/agent/checks', ({ body }) => body.alive?.Status === 'warning');
});

test('overlapping registrations and deregistrations apply in order', async () => {
  const { client } = await startFixture();
  const agent = new Agent({
    client,
    node: 'one',
    address: () => '127.0.0.1',
    directory: temporaryDirectory(),
    rules: {} as never,
    findInCatalog: () => undefined,
    onNote() {},
    onCheckChange() {},
  });
  await agent.start();
  onTestFinished(() => agent.stop());
  const register = (port: number) => agent.register({ ...presenceOf('one'), id: 'db', name: 'db', port });
  await register(1);
  await Promise.all([register(2), register(3), agent.deregister('db')]);
  expect(agent.services).toEqual([]);
  await expect.poll(() => client.registry.lookup('db')).toEqual([]);
  await Promise.all([register(4), agent.deregister('db'), register(5)]);
  await expect.poll(() => client.registry.lookup('db')).toMatchObject([{ port: 5 }]);
});

test("a pending deregistration spares another agent's later registration", async () => {
  const fixture = await startFixture();
  const directory = temporaryDirectory();
  const first = await fixture.agent({ directory });
  for (const name of ['db', 'web']) await registerExternal(first, name, 1);
  await fixture.cluster.stop(1);
  for (const ServiceID of ['db', 'web'])
    expect((await first.put('/v1/catalog/deregister', { Node: 'far', ServiceID })).status).toBe(200);
  const copy = await first.kill(directory);
  await fixture.restart({ isFull: false });
  await registerExternal(await fixture.agent({ node: 'two' }), 'db', 2);
  await fixture.agent({ directory: copy });
  await expect.poll(() => readdirSync(`${copy}/services`)).toEqual([]);
  expect(await fixture.client.registry.lookup('web')).toEqual([]);
  expect(await fixture.client.registry.lookup('db')).toMatchObject([{ port: 2 }]);
});

async function registerExternal(agent: ConsulAgent, Service: string, Port: number): Promise<void> {
  await agent.put('/v1/catalog/register', {
    Node: 'far',
    Address: '127.0.0.1',
    Service: { Service, Port },
  });
  await agent.until(`/v1/catalog/service/${Service}`, ({ body }) => body[0]?.ServicePort === Port);
}
