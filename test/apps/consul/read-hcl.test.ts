import { expect, test } from 'vitest';
import { readService } from '../../../src/apps/consul/agent/service-definition.ts';
import { readExport } from '../../../src/apps/consul/keys/read-export.ts';
import { readHcl } from '../../../src/apps/consul/keys/read-hcl.ts';

const FILE = `
# The web server of this host
service {
  name = "web"            // also its id
  port = 8080
  tags = ["v1", "blue",]
  enable_tag_override = false
  tagged_addresses { wan = { address = "198.51.100.1", port = 80 } }
  check {
    http = "http://localhost:8080/health"
    interval = "10s"
    header = { Host = ["shop.example.com"] }
  }
  check { id = "beats", ttl = "1m" }
  meta = {
    /* several
       lines */
    note = <<-EOF
      two
        lines
      EOF
  }
}
`;

test('a Consul service definition file is converted to requests with all of its checks', () => {
  const [request, ...others] = readExport(FILE).services;
  expect(others).toEqual([]);
  expect(request).toMatchObject({
    path: '/v1/agent/service/register',
    body: {
      name: 'web',
      port: 8_080,
      tags: ['v1', 'blue'],
      checks: [{ http: 'http://localhost:8080/health' }, { id: 'beats', ttl: '1m' }],
      meta: { note: 'two\n  lines\n' },
    },
  });
  const json = { services: [{ name: 'a' }, { name: 'b' }], check: { name: 'disk', ttl: '1m' } };
  expect(readExport(JSON.stringify(json)).services).toMatchObject([
    { path: '/v1/agent/service/register', body: { name: 'a' } },
    { path: '/v1/agent/service/register', body: { name: 'b' } },
    { path: '/v1/agent/check/register', body: { name: 'disk', ttl: '1m' } },
  ]);
});

test.each([
  ['service {\n  name = web\n}', 'line 2: web is not a value'],
  ['service {\n  name = "web"\n', 'line 2: unexpected end of file'],
  ['service {\n\n  name "web"\n}', 'line 3: name has no value'],
  ['a = 1\na = 2', 'line 2: a is set twice'],
  ['a = "x\ny"', 'line 1: '],
  [`a = ${'['.repeat(100)}`, 'nesting exceeds 32 levels'],
])('the file %j is rejected with its line', (text, reason) => {
  expect(() => readHcl(text)).toThrow(reason);
});

test.each([
  ['{\n  "service": {"name": "web",}\n}', /^line 2: .* JSON/],
  ['// The web server\n{"service": {"name": "web"}}', / JSON/],
])('the file %j is rejected as invalid JSON', (text, reason) => {
  expect(() => readExport(text)).toThrow(reason);
});

test.each(['1.0', '1e3'])('the flags %s are refused by name, since the JSON is valid', (flags) => {
  expect(() => readExport(`[{"key": "a", "flags": ${flags}}]`)).toThrow('flags must be a 64-bit integer');
});

test('a null weight falls back to the default', () => {
  const fields = { name: 'web', weights: { passing: null, warning: 3 } };
  expect(readService(fields, 'one').weights).toEqual({ passing: 1, warning: 3 });
});
