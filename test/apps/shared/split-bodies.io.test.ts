/** Every server reads the whole of a request's body, whatever its size and however it is split. */

import { once } from 'node:events';
import { type IncomingMessage, request as httpRequest } from 'node:http';
import type { Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { cases } from '../../support/cases.ts';
import { startApi } from '../api/api-fixture.ts';
import { ConsulFixture } from '../consul/consul-fixture.ts';
import { serve as serveDashboard } from '../dashboard/dashboard-fixture.ts';
import { EtcdFixture } from '../etcd/etcd-fixture.ts';
import { RawCaller, request as grpcRequest, waitForOutcome } from '../etcd/raw-caller.ts';
import { startGateway, startInstance } from '../gateway/proxy/gateway-fixture.ts';
import { serve as servePlay } from '../play/play-fixture.ts';
import { SERVICE_KEY, TestShop } from '../shop/shop-fixture.ts';

interface Split {
  /** Where the body is cut, as fractions of its length. */
  readonly cuts: readonly number[];
  readonly isChunked: boolean;
  /** Whether the server can read each piece before the next one is written. */
  readonly isPaced: boolean;
}

/** A socket delivers at most 64 KiB at a time. */
const READ_BYTES = 65_536;
const BYTES_MAX = 3 * READ_BYTES;

test('the HTTP API', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using api = await startApi(cluster.address(1));
  await forAllBodies(async (value, split) => {
    const response = await send('PUT', `${api.server.url}/v1/keys/a`, JSON.stringify({ value }), split);
    expect(response).toMatch(/^20[01] /);
    expect((await api.client.kv.get('a'))?.text()).toBe(value);
  });
});

test('the shop', async () => {
  await using shop = await TestShop.start();
  const url = `${shop.server.url}/v1/products/${await shop.product('cup')}`;
  const headers = { authorization: `Bearer ${SERVICE_KEY}` };
  await forAllBodies(async ({ length }, split) => {
    const body = padded({ name: `Cup ${length}` }, length);
    expect(await send('PATCH', url, body, split, headers)).toContain(`"name":"Cup ${length}"`);
  });
});

test('the Consul API', async () => {
  const consul = await ConsulFixture.start();
  try {
    const agent = await consul.agent();
    const url = new URL('/v1/kv/a', agent.server.url);
    await forAllBodies(async (value, split) => {
      expect(await send('PUT', url, value, split)).toMatch(/^200 true/);
      expect(await (await fetch(`${url.href}?raw`)).text()).toBe(value);
    });
    await agent.stop();
  } finally {
    await consul.close();
  }
});

test('the etcd API, by JSON and by gRPC', async () => {
  const etcd = await EtcdFixture.start();
  const caller = new RawCaller(etcd.server.url);
  await forAllBodies(async (value, split) => {
    const body = JSON.stringify({ key: btoa('json'), value: btoa(value) });
    expect(await send('POST', new URL('/v3/kv/put', etcd.server.url), body, split)).toMatch(/^200 /);
    expect((await etcd.store.kv.get('json'))?.text()).toBe(value);

    const stream = caller.open('KV/Put');
    const outcome = waitForOutcome(stream);
    await write(
      stream,
      grpcRequest('PutRequest', { key: Buffer.from('grpc'), value: Buffer.from(value) }),
      split,
    );
    expect(await outcome).toMatchObject({ code: 0 });
    expect((await etcd.store.kv.get('grpc'))?.text()).toBe(value);
  });
});

test('the dashboard', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  const { url } = await serveDashboard(cluster);
  await forAllBodies(async ({ length }, split) => {
    await client.kv.delete('a');
    const body = padded({ kind: 'put', key: 'a', value: `${length}`, ifRevision: 0, keepTtl: false }, length);
    expect(await send('POST', new URL('act', url), body, split, pageHeaders(url))).toMatch(/^200 /);
    expect((await client.kv.get('a'))?.text()).toBe(`${length}`);
  });
});

test('the playground', async () => {
  const { url } = await servePlay();
  await forAllBodies(async ({ length }, split) => {
    const body = padded({ kind: 'stop' }, length);
    expect(await send('POST', new URL('order?page=a', url), body, split, pageHeaders(url))).toMatch(/^200 /);
  });
});

test('the gateway', async () => {
  const instance = await startInstance((request, response) => void request.pipe(response));
  const gateway = await startGateway({ services: { a: [instance] } });
  await forAllBodies(async (value, split) => {
    expect(await send('POST', new URL('/a', gateway.url), value, split)).toBe(`200 ${value}`);
  });
});

test('a node', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  await client.kv.put('has a leader', '');
  const url = `http://${cluster.address(1)}/login`;
  const renewal = { renew: 'an unknown token' };
  const whole = await send('POST', url, JSON.stringify(renewal), {
    cuts: [],
    isChunked: false,
    isPaced: false,
  });
  expect(whole).toMatch(/^401 /);
  await forAllBodies(async ({ length }, split) => {
    expect(await send('POST', url, padded(renewal, length % 4_000), split)).toBe(whole);
  });
});

async function forAllBodies(check: (value: string, split: Split) => Promise<void>): Promise<void> {
  const lengths = fc.oneof(fc.integer({ min: 1, max: 100 }), fc.integer({ min: 1, max: BYTES_MAX }));
  const splits = fc.record({
    cuts: fc.array(
      fc.integer({ min: 0, max: 100 }).map((percent) => percent / 100),
      { maxLength: 5 },
    ),
    isChunked: fc.boolean(),
    isPaced: fc.boolean(),
  });
  await fc.assert(
    fc.property(lengths, splits, (length, split) => check(textOf(length), split)),
    {
      numRuns: cases(60),
      examples: [
        [28, { cuts: [0.5], isChunked: true, isPaced: false }],
        [1.5 * READ_BYTES, { cuts: [], isChunked: false, isPaced: false }],
      ],
    },
  );
}

/** Returns a text in which no piece repeats another. */
function textOf(length: number): string {
  let value = '';
  for (let number = 0; value.length < length; number++) value += `${number}.`;
  return value.slice(0, length);
}

/** Returns JSON that is invalid without its first or its last piece. */
function padded(fields: object, spaces: number): string {
  return `{${' '.repeat(spaces)}${JSON.stringify(fields).slice(1)}`;
}

function pageHeaders(url: string): Record<string, string> {
  return { 'x-kvorum-act': '1', origin: new URL(url).origin };
}

/** Returns the response's status and body. */
async function send(
  method: string,
  url: string | URL,
  body: string,
  split: Split,
  headers = {},
): Promise<string> {
  const framing = split.isChunked ? {} : { 'content-length': body.length };
  const request = httpRequest(url, {
    method,
    agent: false,
    headers: { 'content-type': 'application/json', ...framing, ...headers },
  });
  const responded = once(request, 'response');
  await write(request, Buffer.from(body), split);
  const [response] = (await responded) as [IncomingMessage];
  return `${response.statusCode} ${await text(response)}`;
}

async function write(stream: Writable, body: Buffer, { cuts, isPaced }: Split): Promise<void> {
  let start = 0;
  for (const end of cuts.map((cut) => Math.floor(cut * body.length)).toSorted((a, b) => a - b)) {
    const written = new Promise((resolve) => stream.write(body.subarray(start, end), resolve));
    if (isPaced) await written.then(() => setImmediate());
    start = end;
  }
  stream.end(body.subarray(start));
}
