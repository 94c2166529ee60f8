import { expect, test } from 'vitest';
import { JsonSplitter } from '../../../src/apps/etcd/server/json-splitter.ts';
import { TEST_CALLS } from './calls.ts';
import { EtcdFixture } from './etcd-fixture.ts';

test('the JSON gateway accepts the paths of earlier versions, and explains invalid requests', async () => {
  const etcd = await EtcdFixture.start({ calls: TEST_CALLS });
  const responseOf = async (
    path: string,
    body: unknown,
    headers?: Record<string, string>,
  ): Promise<string> => {
    const { status, body: json } = await etcd.json(path, body, headers);
    return `${status} ${JSON.stringify(json)}`;
  };
  expect({
    earlier: await responseOf('/v3beta/kv/range', {}),
    noJson: await responseOf('/v3/kv/range', '{"key'),
    wrongType: await responseOf('/v3/kv/range', { key: 5 }),
    notEncoded: await responseOf('/v3/kv/range', { key: 'hello' }),
    unknownPath: await responseOf('/v3/kv/rage', {}),
    refused: await responseOf('/v3/maintenance/snapshot', {}),
    fromPage: await responseOf('/v3/kv/range', {}, { origin: 'http://example.org' }),
    long: await responseOf('/v3/kv/range', { key: 'A'.repeat(3_000_000) }),
    cutStream: await responseOf('/v3/lease/keepalive', '{"ID": "5"'),
  }).toMatchInlineSnapshot(`
    {
      "cutStream": "400 {"error":{"grpc_code":3,"http_code":400,"message":"unexpected EOF","http_status":"Bad Request"}}",
      "earlier": "200 {"header":{"cluster_id":"3384639257958878","member_id":"1","revision":"7","raft_term":"1"},"kvs":[{}],"count":"1"}",
      "fromPage": "403 {"error":"etcdserver: requests from web pages are refused","message":"etcdserver: requests from web pages are refused","code":7}",
      "long": "400 {"error":"etcdserver: request is too large","message":"etcdserver: request is too large","code":3}",
      "noJson": "400 {"error":"the request is not valid JSON","message":"the request is not valid JSON","code":3}",
      "notEncoded": "400 {"error":"\\"hello\\" is not a Base64 string","message":"\\"hello\\" is not a Base64 string","code":3}",
      "refused": "501 {"error":"use \`npx kvorum backup\`","message":"use \`npx kvorum backup\`","code":12}",
      "unknownPath": "404 {"error":"Not Found","message":"Not Found","code":5}",
      "wrongType": "400 {"error":"5 is not a Base64 string","message":"5 is not a Base64 string","code":3}",
    }
  `);
  expect(etcd.bugs).toEqual([]);
  const get = await fetch(new URL('/v3/kv/range', etcd.server.url));
  expect(get.status).toBe(405);
});

test('the server reports its version, health and metrics', async () => {
  const { server } = await EtcdFixture.start({ calls: TEST_CALLS });
  const read = async (path: string): Promise<string> => (await fetch(new URL(path, server.url))).text();
  expect(await read('/version')).toMatch(/^\{"etcdserver":"3\.\d+\.\d+","etcdcluster":"3\.\d+\.0"\}$/);
  expect(JSON.parse(await read('/health'))).toEqual({ health: 'true', reason: '' });
  expect(await read('/metrics')).toContain('etcd_server_has_leader 1\n');
  expect((await fetch(new URL('/v2/keys', server.url))).status).toBe(404);
});

test('concatenated JSON objects are split correctly however the text is chunked', () => {
  const text = '{"a": "}\\"{"} \n{"b": [{}, {"c": 1}]}{}';
  for (let length = 1; length < text.length; length++) {
    const splitter = new JsonSplitter(1_000);
    const found: unknown[] = [];
    for (let at = 0; at < text.length; at += length) found.push(...splitter.add(text.slice(at, at + length)));
    expect(found).toEqual([{ a: '}"{' }, { b: [{}, { c: 1 }] }, {}]);
    expect(splitter.hasPartialObject).toBe(false);
  }
});
