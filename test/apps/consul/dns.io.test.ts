import { createSocket } from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { connect } from 'node:net';
import { decode, encode, type Packet, RECURSION_DESIRED } from 'dns-packet';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { HostPort } from '../../../src/service/registry/reachable-address.ts';
import { type ConsulAgent, ConsulFixture } from './consul-fixture.ts';

let fixture: ConsulFixture;
let agent: ConsulAgent;
beforeAll(async () => {
  fixture = await ConsulFixture.start();
});
afterAll(async () => {
  expect(fixture.bugs).toEqual([]);
  await fixture.close();
});

const DNS = { hostPort: { address: '127.0.0.1', port: 0 }, ttls: new Map([['web', 7]]) };

function dnsAddressOf({ server }: ConsulAgent): HostPort {
  return server.dns ?? { address: '', port: 0 };
}

function resolverOf(started: ConsulAgent): Resolver {
  const { address, port } = dnsAddressOf(started);
  const resolver = new Resolver({ tries: 1 });
  resolver.setServers([`${address}:${port}`]);
  return resolver;
}

async function register(count: number): Promise<void> {
  const ids = Array.from({ length: count }, (_, at) => at + 1);
  await Promise.all(
    ids.map((id) =>
      agent.put('/v1/agent/service/register', {
        ID: `web:${id}`,
        Name: 'web',
        Address: `10.0.0.${id}`,
        Port: 8_000 + id,
        Tags: [id === 1 ? 'blue' : 'green'],
        Weights: { Passing: 5, Warning: 1 },
      }),
    ),
  );
  await agent.until('/v1/health/service/web?passing', ({ body }) => body.length === count);
}

/** Sends bytes over UDP, and returns the response. */
async function send(bytes: Uint8Array): Promise<Buffer> {
  const socket = createSocket('udp4');
  const { address, port } = dnsAddressOf(agent);
  socket.send(bytes, port, address);
  const [response] = (await once(socket, 'message')) as [Buffer];
  socket.close();
  return response;
}

function dnsQuery(name: string, type: 'SRV' | 'A', payloadBytes?: number): Buffer {
  const opt = { type: 'OPT', name: '.', udpPayloadSize: payloadBytes ?? 0, flags: 0, options: [] } as const;
  return encode({
    type: 'query',
    id: 77,
    flags: RECURSION_DESIRED,
    questions: [{ type, name }],
    ...(payloadBytes !== undefined && { additionals: [opt as never] }),
  });
}

test('an agent answers every kind of DNS query for a service', async () => {
  agent = await fixture.agent({ dns: DNS });
  await register(3);
  const resolver = resolverOf(agent);
  expect((await resolver.resolve4('WEB.Service.consul')).sort()).toEqual([
    '10.0.0.1',
    '10.0.0.2',
    '10.0.0.3',
  ]);
  expect(await resolver.resolve4('blue.web.service.dc1.consul', { ttl: true })).toEqual([
    { address: '10.0.0.1', ttl: 7 },
  ]);
  expect(await resolver.resolveSrv('_web._blue.service.consul')).toMatchObject([
    { port: 8_001, weight: 5, priority: 1, name: '0a000001.addr.dc1.consul' },
  ]);
  expect(await resolver.resolveSrv('_web._tcp.service.consul')).toHaveLength(3);
  expect(await resolver.resolve4('0a000001.addr.dc1.consul')).toEqual(['10.0.0.1']);
  expect(await resolver.resolve4('one.node.consul')).toEqual(['127.0.0.1']);
  expect(await resolver.reverse('10.0.0.1')).toContain('web.service.dc1.consul');
  expect(await resolver.resolveNs('consul')).toEqual(['one.node.dc1.consul']);
  expect(await resolver.resolveSoa('consul')).toMatchObject({ minttl: 0 });
  await expect(resolver.resolve4('none.service.consul')).rejects.toMatchObject({ code: 'ENOTFOUND' });
  await expect(resolver.resolve4('example.com')).rejects.toMatchObject({ code: 'EREFUSED' });
  const [found] = decode(await send(dnsQuery('web.service.consul', 'SRV', 8_192))).answers ?? [];
  expect(found).toMatchObject({ type: 'SRV', ttl: 7 });
});

test('a truncated DNS response keeps each record together with its address', async () => {
  agent = await fixture.agent({ dns: DNS });
  await register(81);
  const name = '_web._tcp.service.consul';
  const plain = await send(dnsQuery(name, 'SRV'));
  const short = decode(plain);
  expect(plain.length).toBeLessThanOrEqual(512);
  expect(short).toMatchObject({ flag_tc: true, id: 77 });
  expect(short.answers?.length).toBeGreaterThan(3);
  expect(short.additionals).toHaveLength(short.answers?.length ?? 0);
  const long = decode(await send(dnsQuery(name, 'SRV', 8_192)));
  expect(long.flag_tc).toBe(false);
  expect(long.answers).toHaveLength(81);
  expect(long.additionals).toHaveLength(82);
  // Without EDNS, the resolver retries over TCP.
  expect(await resolverOf(agent).resolveSrv(name)).toHaveLength(81);
});

/** Starts an upstream name server whose responses come from a function. */
async function nameServer(respond: (name: string, type: string) => Partial<Packet>): Promise<HostPort> {
  const server = createSocket('udp4');
  server.on('message', (bytes, from) => {
    const { id, questions = [] } = decode(bytes);
    const [{ name, type } = { name: '', type: 'A' as const }] = questions;
    server.send(encode({ type: 'response', id, questions, ...respond(name, type) }), from.port, from.address);
  });
  server.bind(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return { address: '127.0.0.1', port: server.address().port };
}

test('a service registered by host name resolves through the upstream name servers', async () => {
  const outside = await nameServer((name, type) =>
    name === 'db.example.test' && type === 'A'
      ? { answers: [{ type: 'A', name, ttl: 60, data: '192.0.2.9' }] }
      : { flags: 3 },
  );
  agent = await fixture.agent({ dns: { ...DNS, recursors: [outside] } });
  await agent.put('/v1/agent/service/register', { Name: 'db', Address: 'db.example.test', Port: 5_432 });
  await agent.put('/v1/agent/service/register', { Name: 'inner', Address: 'one.node.consul', Port: 1 });
  await agent.until('/v1/catalog/service/inner', ({ body }) => body.length === 1);
  const found = decode(await send(dnsQuery('db.service.consul', 'A'))).answers;
  expect(found).toMatchObject([
    { type: 'CNAME', data: 'db.example.test' },
    { type: 'A', name: 'db.example.test', data: '192.0.2.9' },
  ]);
  const srvResponse = decode(await send(dnsQuery('_db._tcp.service.consul', 'SRV')));
  expect(srvResponse.answers).toMatchObject([{ data: { port: 5_432, target: 'db.example.test' } }]);
  expect(srvResponse.additionals).toMatchObject([{ type: 'A', name: 'db.example.test', data: '192.0.2.9' }]);
  expect(decode(await send(dnsQuery('inner.service.consul', 'A'))).answers).toMatchObject([
    { type: 'CNAME', data: 'one.node.consul' },
    { type: 'A', data: '127.0.0.1' },
  ]);
  // A name with address records must not also have a CNAME.
  const second = { ID: 'db2', Name: 'db', Address: '10.0.0.2', Port: 5_432 };
  await agent.put('/v1/agent/service/register', second);
  await agent.until('/v1/catalog/service/db', ({ body }) => body.length === 2);
  expect(decode(await send(dnsQuery('db.service.consul', 'A'))).answers).toMatchObject([
    { type: 'A', data: '10.0.0.2' },
  ]);
});

test('a service registered by host name resolves to all 60 addresses of that host', async () => {
  const wide = await fixture.agent({ dns: DNS });
  for (let host = 1; host <= 60; host++)
    await wide.put('/v1/agent/service/register', {
      ID: `wide-${host}`,
      Name: 'wide',
      Address: `10.9.0.${host}`,
    });
  await wide.until('/v1/catalog/service/wide', ({ body }) => body.length === 60);
  agent = await fixture.agent({
    node: 'two',
    dns: { ...DNS, domain: 'local.test', recursors: [dnsAddressOf(wide)] },
  });
  await agent.put('/v1/agent/service/register', { Name: 'alias', Address: 'wide.service.consul' });
  await agent.until('/v1/catalog/service/alias', ({ body }) => body.length === 1);
  expect(await resolverOf(agent).resolve4('alias.service.local.test')).toHaveLength(60);
});

test('the protocol in an SRV name is a tag, and `service` may be omitted', async () => {
  agent = await fixture.agent({ dns: DNS });
  for (const [Port, tag] of [
    [514, 'udp'],
    [601, 'tcp'],
  ] as const)
    await agent.put('/v1/agent/service/register', { ID: tag, Name: 'syslog', Port, Tags: [tag] });
  await agent.until('/v1/health/service/syslog?passing', ({ body }) => body.length === 2);
  const resolver = resolverOf(agent);
  expect(await resolver.resolveSrv('_syslog._udp.service.consul')).toMatchObject([{ port: 514 }]);
  expect(await resolver.resolveSrv('_syslog._tcp.service.consul')).toHaveLength(2);
  expect(await resolver.resolveSrv('_syslog._udp.consul')).toMatchObject([{ port: 514 }]);
  expect(await resolver.resolveSrv('_syslog._tcp.dc1.consul')).toHaveLength(2);
});

test('the upstream name servers are queried for every name that the agent does not know', async () => {
  const refusing = await nameServer(() => ({ flags: 5 }));
  const knowing = await nameServer((name, type) =>
    type === 'PTR'
      ? { answers: [{ type, name, ttl: 60, data: 'printer.example.test' }] }
      : { answers: [{ type: 'A', name, ttl: 60, data: '192.0.2.7' }] },
  );
  agent = await fixture.agent({ dns: { ...DNS, recursors: [refusing, knowing] } });
  await agent.put('/v1/agent/service/register', { Name: 'lone', Address: '10.7.0.1', Port: 80 });
  await agent.until('/v1/catalog/service/lone', ({ body }) => body.length === 1);
  const resolver = resolverOf(agent);
  expect(await resolver.reverse('192.0.2.7')).toEqual(['printer.example.test']);
  expect(await resolver.reverse('10.7.0.1')).toEqual(['lone.service.dc1.consul']);
  expect(await resolver.resolve4('example.test')).toEqual(['192.0.2.7']);
  // An external name may contain any bytes.
  const strange = dnsQuery('büro.example.test', 'A');
  expect(decode(await send(strange))).toMatchObject({ rcode: 'NOERROR', answers: [{ data: '192.0.2.7' }] });
});

test('an agent responds to malformed DNS packets', async () => {
  agent = await fixture.agent({ dns: DNS });
  const good = dnsQuery('web.service.consul', 'A');
  const loop = Buffer.concat([good.subarray(0, 12), Buffer.from([0xc0, 12, 0, 1, 0, 1])]);
  const many = Buffer.from(good);
  many.writeUInt16BE(20, 4);
  for (const broken of [loop, many, good.subarray(0, 20)])
    expect(decode(await send(broken))).toMatchObject({
      rcode: 'FORMERR',
    });
  for (const name of ['müller.service.consul', 'a b.service.consul'])
    expect(decode(await send(dnsQuery(name, 'A')))).toMatchObject({ rcode: 'NXDOMAIN' });
  const { address, port } = dnsAddressOf(agent);
  const connection = connect(port, address);
  connection.write(Buffer.concat([Buffer.from([0, good.length]), good.subarray(0, 5)]));
  connection.write(good.subarray(5));
  const [response] = (await once(connection, 'data')) as [Buffer];
  expect(response.readUInt16BE(0)).toBe(response.length - 2);
  connection.destroy();
});

test('an agent forwards queries for other domains to its configured name servers', async () => {
  const other = await fixture.agent({ dns: DNS });
  await other.put('/v1/agent/service/register', { Name: 'far', Address: '10.9.9.9' });
  await other.until('/v1/catalog/service/far', ({ body }) => body.length === 1);
  agent = await fixture.agent({
    node: 'two',
    dns: { ...DNS, domain: 'local.test', recursors: [dnsAddressOf(other)] },
  });
  const resolver = resolverOf(agent);
  expect(await resolver.resolve4('far.service.consul')).toEqual(['10.9.9.9']);
  expect(await resolver.resolve4('far.service.local.test')).toEqual(['10.9.9.9']);
});
