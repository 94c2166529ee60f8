import { afterAll, beforeAll, expect, test } from 'vitest';
import { ConsulFixture } from '../../../apps/consul/consul-fixture.ts';
import { until } from '../../../support/until.ts';
import { type ComparedResponse, differencesOf } from './compare-responses.ts';
import { DIFFERENCES } from './differences.ts';
import { REQUESTS } from './requests.ts';
import { startConsul } from './start-consul.ts';

let fixture: ConsulFixture;
beforeAll(async () => {
  fixture = await ConsulFixture.start();
});
afterAll(async () => {
  expect(fixture.bugs).toEqual([]);
  await fixture.close();
});

/** Returns a function that sends requests to one agent, substituting that agent's own session id. */
function requestSender(url: string): (request: string) => Promise<ComparedResponse> {
  let session = '';
  return async (request) => {
    const [, method = '', path = '', body] = /^(\S+) (\S+)(?: (.*))?$/s.exec(request) ?? [];
    const sent = body === undefined ? {} : { body };
    const response = await fetch(url + path.replace('$S', session), { method, redirect: 'manual', ...sent });
    const text = await response.text();
    if (path === '/v1/session/create' && session === '')
      session = (JSON.parse(text) as { readonly ID: string }).ID;
    return { status: response.status, text, hasIndex: response.headers.has('x-consul-index') };
  };
}

test('Consul and Kvorum respond identically to the same requests, except for the listed differences', async () => {
  const [consul, agent] = await Promise.all([startConsul(), fixture.agent({ node: 'node1' })]);
  await agent.until('/v1/catalog/nodes', ({ text }) => text.includes('node1'));
  const [askConsul, askKvorum] = [requestSender(consul), requestSender(agent.server.url)];
  const unused = new Set(DIFFERENCES.filter(({ isRandom }) => isRandom !== true));
  const unexplained: string[] = [];
  for (const request of REQUESTS) {
    const found = differencesOf(await askConsul(request), await askKvorum(request));
    for (const line of found) {
      const reason = DIFFERENCES.find(
        ({ requests, at = /^/ }) => requests.some((each) => `${request} `.startsWith(each)) && at.test(line),
      );
      if (reason === undefined) unexplained.push(`${request.slice(0, 100)} ${line.slice(0, 200)}`);
      else unused.delete(reason);
    }
  }
  expect(unexplained).toEqual([]);
  expect([...unused]).toEqual([]);
});

/** Returns what an agent makes of the options of sessions, the catalog and reads. */
async function observeOptions(url: string): Promise<readonly unknown[]> {
  const put = (path: string, body?: object) =>
    fetch(`${url}/v1/${path}`, { method: 'PUT', body: JSON.stringify(body ?? {}) });
  const get = async (path: string) => JSON.parse(await (await fetch(`${url}/v1/${path}`)).text());
  const seen: unknown[] = [];
  await put('agent/service/register', {
    Name: 'held',
    Check: { CheckID: 'ttl', TTL: '1h', Status: 'passing' },
  });
  await until('the check', async () => (await get('health/checks/held')).length === 1);
  for (const fields of [
    {},
    { Checks: [] },
    { NodeChecks: [] },
    { NodeChecks: ['serfHealth'] },
    { NodeChecks: ['ttl'] },
    { ServiceChecks: [{ ID: 'ttl' }] },
  ]) {
    const { ID } = JSON.parse(await (await put('session/create', { Name: 'options', ...fields })).text());
    const [session] = await get(`session/info/${ID}`);
    seen.push([fields, JSON.stringify(session).includes('serfHealth'), session.ServiceChecks]);
  }
  await put('agent/check/fail/ttl');
  await until(
    'the sessions of the check to end',
    async () => !JSON.stringify(await get('session/list')).includes('"ttl"'),
  );
  const ID = '11111111-2222-3333-4444-555555555555';
  await put('catalog/register', {
    ID,
    Node: 'far',
    Address: '127.0.0.1',
    NodeMeta: { rack: '1' },
    Service: { Service: 'a' },
  });
  await until('the host', async () => (await get('catalog/node/far')) !== null);
  const Check = { CheckID: 'told', ServiceID: 'a', Status: 'warning', Output: 'slow' };
  await put('catalog/register', {
    Node: 'far',
    Address: '127.0.0.2',
    SkipNodeUpdate: true,
    Service: { Service: 'b' },
    Check,
  });
  const { ServiceID, Output } = await until('its check', async () => (await get('health/node/far'))[0]);
  const [{ Address, NodeMeta }] = await get('catalog/service/b?consistent');
  seen.push(ServiceID, Output, Address, NodeMeta, (await get(`catalog/node/${ID}`)).Node.Node);
  seen.push((await put('session/create', { Node: 'far', Checks: [] })).status);
  seen.push((await put('catalog/deregister', { Node: 'far', Datacenter: 'dc2' })).status);
  await put('catalog/deregister', { Node: 'far' });
  await until('the session of the host to end', async () => (await get('session/node/far')).length === 0);
  await put('event/fire/options');
  await until(
    'the event',
    async () => (await get('event/list?name=options&node=x&service=x&tag=x')).length === 1,
  );
  for (const query of ['stale', 'consistent', 'max_stale=1h', 'max_stale=x', 'stale&consistent']) {
    const { status, headers } = await fetch(`${url}/v1/catalog/nodes?${query}`);
    seen.push([query, status, headers.get('x-consul-effective-consistency')]);
  }
  return seen;
}

test('Consul and Kvorum treat the options of sessions, the catalog and reads alike', async () => {
  const [consul, agent] = await Promise.all([startConsul(), fixture.agent({ node: 'node1' })]);
  expect(await observeOptions(agent.server.url)).toEqual(await observeOptions(consul));
});
