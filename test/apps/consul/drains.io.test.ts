/** A drain lasts until it is undone, or the application registers again or reports `passing` itself. */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { run } from '../../cli/run-cli.ts';
import { startService } from '../../service/fixture.ts';
import { cases } from '../../support/cases.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { send, serve } from '../dashboard/dashboard-fixture.ts';
import { checkAgentModel, DB, REGISTER, REJECTED } from './agent-model.ts';
import { ConsulFixture } from './consul-fixture.ts';

async function setUp() {
  const fixture = await ConsulFixture.start();
  onTestFinished(() => fixture.close());
  const { registry } = fixture.client;
  const statusOf = async (service: string) => (await registry.lookup(service))[0]?.status;
  /** Returns the status that the command prints. */
  const drain = async (isOn: boolean, ...words: string[]) => {
    const flags = ['--yes', '--json', ...(isOn ? [] : ['--undo'])];
    const endpoints = [fixture.cluster.address(1)];
    return JSON.parse((await run(['service', 'drain', ...words, ...flags], { endpoints })).stdout).status;
  };
  return { fixture, registry, statusOf, drain };
}

function stepsOf<const Kind extends string>(...kinds: Kind[]) {
  return fc.array(fc.tuple(fc.constantFrom(...kinds), fc.boolean()), { minLength: 10, maxLength: 16 });
}

test('at an agent, the status follows the model under drains, checks, maintenance, updates and restarts', async () => {
  const { fixture } = await setUp();
  const steps = stepsOf('drain', 'drain', 'failure', 'service', 'host', 'restart', 'register');
  const property = fc.property(steps, (generated) => checkAgentModel(fixture, generated));
  await fc.assert(property, { numRuns: cases(30), endOnFailure: true });
});

test('with join, the status follows the model under drains and readiness', async () => {
  const { fixture, statusOf, drain } = await setUp();
  const property = fc.property(stepsOf('drain', 'ready'), async (generated) => {
    const model = { drain: false, ready: true };
    const options = { service: 'api', id: '1', store: fixture.client, ready: () => model.ready, noticeMs: 1 };
    await using service = await startService(options, () => undefined);
    await until('the registration', () => statusOf('api'));
    for (const [kind, isOn] of generated) {
      model[kind] = isOn;
      if (kind === 'drain') await drain(isOn, 'api', '1');
      // The first call may join a check that began before the change.
      await service.check();
      await service.check();
      // Until its next heartbeat, an unready instance may have the status that the command has set.
      const status = model.drain ? 'draining' : 'passing';
      await expect.poll(() => statusOf('api')).toBeOneOf(model.ready ? [status] : [status, 'critical']);
    }
  });
  await fc.assert(property, { numRuns: cases(30), endOnFailure: true });
});

test('reporting `passing` ends the current drain, and heartbeats keep a later one', async () => {
  const { registry, statusOf } = await setUp();
  await using own = await registry.register({ service: 'api', address: '127.0.0.1', port: 1, ttlMs: 1_000 });
  await own.report('draining');
  await own.report('passing', { checks: [] });
  await expect.poll(() => statusOf('api')).toBe('passing');
  await registry.heartbeat('api', own.id, { status: 'draining' });
  // Only a heartbeat of the registration ends this status.
  await registry.heartbeat('api', own.id, { status: 'critical' });
  await expect.poll(() => statusOf('api')).toBe('draining');
});

test("a drain in the dashboard takes an agent's service out of rotation, and an undo returns it", async () => {
  const { fixture, statusOf } = await setUp();
  const agent = await fixture.agent();
  await agent.put(REGISTER, DB);
  await until('the registration', async () => (await statusOf('db')) === 'passing');
  const { url } = await serve(fixture.cluster);
  const { id } = (await fixture.client.registry.lookup('db'))[0]!;
  for (const undo of [false, true]) {
    expect((await send(url, { kind: 'drain', service: 'db', id, undo }))[1]).toContain(
      'the agent of the host',
    );
    await agent.until('/v1/health/service/db?passing', ({ body }) => body.length === Number(undo));
  }
});

test('a drain that is stored as a maintenance mode is read as a drain, and an undo prints the resulting status', async () => {
  const { fixture, statusOf, drain } = await setUp();
  const directory = temporaryDirectory();
  const first = await fixture.agent({ directory });
  await first.put(REGISTER, DB);
  await until('the registration', () => statusOf('db'));
  await drain(true, 'db', 'db', '--agent', first.server.url);
  await first.stop();
  const file = join(directory, 'services', readdirSync(join(directory, 'services'))[0]!);
  const { isDrained, ...stored } = JSON.parse(readFileSync(file, 'utf8'));
  expect([isDrained, stored.maintenance]).toEqual([true, undefined]);
  writeFileSync(file, JSON.stringify({ ...stored, maintenance: 'drained by `kvorum service drain`' }));

  const agent = await fixture.agent({ directory });
  await agent.until('/v1/agent/services', ({ body }) => 'db' in body);
  await agent.put('/v1/agent/service/maintenance/db?enable=false');
  expect((await agent.request('/v1/agent/checks')).body).toHaveProperty('_service_maintenance:db');
  await agent.put('/v1/agent/service/maintenance/db?enable=true');
  await expect.poll(() => drain(false, 'db', 'db', '--agent', agent.server.url)).toBe('draining');
});

test('a rejected update keeps a valid one that was still waiting for the cluster', async () => {
  const { fixture, registry, statusOf } = await setUp();
  const agent = await fixture.agent();
  await agent.put(REGISTER, DB);
  await until('the registration', () => statusOf('db'));
  await fixture.cluster.stop(1);
  await agent.put('/v1/agent/service/maintenance/db?enable=true');
  for (const change of [{ Tags: ['valid'] }, REJECTED]) await agent.put(REGISTER, { ...DB, ...change });
  await fixture.cluster.startNode(1);
  await expect.poll(async () => (await registry.lookup('db'))[0]?.tags).toEqual(['valid']);
});

test('an update outlasts an outage that is longer than the timeout, and a deregistration cancels it', async () => {
  const { fixture, registry, statusOf } = await setUp();
  const client = connect(fixture.cluster.address(1), { timeoutMs: 3_000, onConnection: () => undefined });
  onTestFinished(() => client.close());
  const agent = await fixture.agent({ client });
  for (const service of [DB, { Name: 'web', Port: 80 }]) await agent.put(REGISTER, service);
  await until('the registrations', async () => (await statusOf('db')) && statusOf('web'));
  await fixture.cluster.stop(1);
  await agent.put(REGISTER, { Name: 'web', Port: 81 });
  await agent.put(REGISTER, { ...DB, Check: { ...DB.Check, TTL: '2h' } });
  await agent.put('/v1/agent/service/deregister/db');
  // This call fails after the update's first attempt.
  await expect(client.kv.get('a')).rejects.toHaveProperty('code');
  await fixture.cluster.startNode(1);
  await expect.poll(async () => (await registry.lookup('web'))[0]?.port).toBe(81);
  await expect.poll(() => statusOf('db')).toBeUndefined();
});

test('a rejected check changes nothing, and the service still reports its health', async () => {
  const { fixture, statusOf } = await setUp();
  const agent = await fixture.agent();
  const Checks = Array.from({ length: 32 }, (_, at) => ({ ...DB.Check, CheckID: `web-${at}` }));
  for (const service of [DB, { Name: 'web', Port: 80, Checks }]) await agent.put(REGISTER, service);
  await until('the registrations', async () => (await statusOf('db')) && statusOf('web'));
  const before = (await agent.request('/v1/agent/checks')).body;
  const surplus = { ID: 'alive', Name: 'alive', TTL: '1h', ServiceID: 'web' };
  expect(await agent.put('/v1/agent/check/register', surplus)).toMatchObject({ status: 400 });
  expect((await agent.request('/v1/agent/checks')).body).toEqual(before);
  expect(await agent.put('/v1/agent/check/register', { ...surplus, ID: 'web-0' })).toMatchObject({
    status: 200,
  });
  await expect.poll(() => statusOf('web')).toBe('critical');
});
