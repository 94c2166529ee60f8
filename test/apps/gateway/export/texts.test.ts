import { expect, test } from 'vitest';
import { haproxyText } from '../../../../src/apps/gateway/export/export-services.ts';
import { exportedService } from '../../../../src/apps/gateway/export/exported-service.ts';
import { nginxText } from '../../../../src/apps/gateway/export/nginx-text.ts';
import { servicesIn, upstreamName } from '../../../../src/apps/gateway/export/upstream-name.ts';
import type { ServiceInstance } from '../../../../src/core/machine/features/registry/registry-types.ts';

/** A name that the registry rejects. The exporters do not rely on that. */
const HOSTILE = 'a"; }\nserver 6.6.6.6;\r\u2028# \u{1F600}\\';

const describe = (fields: Partial<ServiceInstance>): ServiceInstance => ({
  service: 'orders',
  id: 'one',
  address: '10.0.0.1',
  port: 80,
  tags: [],
  meta: {},
  ttlMs: 1_000,
  deregisterAfterMs: 1_000,
  status: 'passing',
  registerRevision: 1,
  modRevision: 1,
  ...fields,
});

const known = (host: string): string | undefined => (/^[\d.]+$|:/.test(host) ? host : undefined);

const SERVICES = [
  exportedService(
    'orders',
    [
      describe({ address: '2001:db8::1', meta: { weight: '3' } }),
      describe({ address: '10.0.0.1' }),
      describe({ address: '10.0.0.1', id: 'restarted' }),
      describe({ address: '10.0.0.2', status: 'draining' }),
      describe({ address: '10.0.0.3', status: 'critical' }),
      describe({ address: '10.0.0.4', meta: { weight: '0' } }),
      describe({ address: '10.0.0.5', service: 'other' }),
      describe({ address: '10.0.0.6', port: 0 }),
      describe({ address: HOSTILE }),
    ],
    known,
  ),
  exportedService(HOSTILE, [], known),
];

test('nginx gets the passing instances, and metadata cannot inject configuration', () => {
  expect(nginxText(SERVICES)).toMatchInlineSnapshot(`
    "# Written by kvorum gateway export nginx. Include it inside http { }. Changes by hand are lost.
    # To keep connections open, its locations need: proxy_http_version 1.1; proxy_set_header Connection $kvorum_connection;
    # A connection with a Windows login (NTLM, Negotiate) is closed, since its next client would act as the last one.
    map $http_authorization $kvorum_connection {
      default '';
      '~*^(ntlm|negotiate)' close;
    }

    # Service "orders"
    upstream kvorum-orders {
      zone kvorum-orders 68k;
      least_conn;
      # Left out, since this name has no address here: "a\\"; }\\nserver 6.6.6.6;\\r\\u2028# \\ud83d\\ude00\\\\"
      server 10.0.0.1:80 max_fails=5 fail_timeout=10s;
      server [2001:db8::1]:80 weight=3 max_fails=5 fail_timeout=10s;
      keepalive 64;
      keepalive_timeout 4s;
    }

    # Service "a\\"; }\\nserver 6.6.6.6;\\r\\u2028# \\ud83d\\ude00\\\\"
    upstream kvorum-a.22.3b.20.7d.0aserver.206.2e6.2e6.2e6.3b.0d.e2.80.a8.23.20.f0.9f.98.80.5c {
      zone kvorum-a.22.3b.20.7d.0aserver.206.2e6.2e6.2e6.3b.0d.e2.80.a8.23.20.f0.9f.98.80.5c 64k;
      least_conn;
      server 127.0.0.1:1 down; # no instance takes requests
      keepalive 64;
      keepalive_timeout 4s;
    }
    "
  `);
});

test('HAProxy gets the passing instances, and metadata cannot inject configuration', () => {
  expect(haproxyText(SERVICES)).toMatchInlineSnapshot(`
    "# Written by kvorum gateway export haproxy. Name it by a second -f. Changes by hand are lost.
    # HAProxy gives no other client a connection with a Windows login (NTLM, Negotiate).

    # Service "orders"
    backend kvorum-orders
      mode http
      balance leastconn
      retries 1
      option redispatch 1
      retry-on conn-failure empty-response 502 503 504
      http-request disable-l7-retry unless { method GET HEAD OPTIONS PUT DELETE } || { req.hdr(idempotency-key) -m found }
      default-server check inter 5s fall 2 rise 1 observe layer4 error-limit 5 on-error mark-down
      # Left out, since this name has no address here: "a\\"; }\\nserver 6.6.6.6;\\r\\u2028# \\ud83d\\ude00\\\\"
      server 10.0.0.1:80 10.0.0.1:80
      server 2001:db8::1:80 [2001:db8::1]:80 weight 3

    # Service "a\\"; }\\nserver 6.6.6.6;\\r\\u2028# \\ud83d\\ude00\\\\"
    backend kvorum-a.22.3b.20.7d.0aserver.206.2e6.2e6.2e6.3b.0d.e2.80.a8.23.20.f0.9f.98.80.5c
      mode http
      balance leastconn
      retries 1
      option redispatch 1
      retry-on conn-failure empty-response 502 503 504
      http-request disable-l7-retry unless { method GET HEAD OPTIONS PUT DELETE } || { req.hdr(idempotency-key) -m found }
      default-server check inter 5s fall 2 rise 1 observe layer4 error-limit 5 on-error mark-down
    "
  `);
});

test('fractional weights are scaled to integers, and none becomes 0', () => {
  const weights = ['0.5', '1000', '1', '250'];
  const instances = weights.map((weight, at) => describe({ port: at + 1, meta: { weight } }));
  expect(exportedService('orders', instances, known).servers.map(({ weight }) => weight)).toEqual([
    1, 256, 1, 64,
  ]);
});

test('two services never get the same name, even if their names differ only in case', () => {
  const names = ['a', 'A', 'a.41', '.41', 'a.b', 'a-b', 'a_b', 'a.2eb', 'Ä', 'ä', '', ' ', '\u{1F600}'];
  const upstreams = names.map((name) => upstreamName(name).toLowerCase());
  expect(new Set(upstreams).size).toBe(names.length);
  expect(upstreams.filter((name) => !/^kvorum-[a-z0-9._-]*$/.test(name))).toEqual([]);
});

test('the services in an exported file can be read back', () => {
  expect(servicesIn(nginxText(SERVICES))).toEqual(['orders', HOSTILE]);
  expect(servicesIn(haproxyText(SERVICES))).toEqual(['orders', HOSTILE]);
  expect(servicesIn('# Service "a\\q"\n# Service "b"x\nupstream kvorum-c {}\n')).toEqual([]);
});

test('both proxies use TLS with instances that declare it', () => {
  const instances = [describe({ meta: { scheme: 'https' } })];
  const services = [exportedService('orders', instances, known)];
  expect(haproxyText(services)).toContain(
    '  server 10.0.0.1:80 10.0.0.1:80 ssl verify required ca-file @system-ca\n',
  );
  expect(haproxyText(services, '/etc/my ca.pem')).toContain(String.raw`ca-file /etc/my\ ca.pem`);
  expect(nginxText(services)).toContain(
    '# Its instances speak TLS. Its locations need: proxy_pass https://kvorum-orders;',
  );
});

test('both proxies use HTTP/2 with instances that declare it', () => {
  const plain = [exportedService('orders', [describe({ meta: { protocol: 'grpc' } })], known)];
  expect(haproxyText(plain)).toContain('  server 10.0.0.1:80 10.0.0.1:80 proto h2\n');
  expect(nginxText(plain)).toContain('Its locations need: grpc_pass grpc://kvorum-orders;\n');
  const secure = [
    exportedService('orders', [describe({ meta: { protocol: 'h2', scheme: 'https' } })], known),
  ];
  expect(haproxyText(secure)).toContain('ca-file @system-ca alpn h2\n');
  expect(nginxText(secure)).toContain('grpc_pass grpcs://kvorum-orders; grpc_ssl_verify on;');
});
