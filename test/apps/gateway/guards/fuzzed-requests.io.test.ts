import { request } from 'node:http';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { callerOf } from '../../../../src/service/join.ts';
import { startService } from '../../../service/fixture.ts';
import { startGate } from './guard-fixture.ts';
import { TestIssuer } from './test-issuer.ts';

/** Sends headers unchanged. `fetch` would reject some of them itself. */
function statusOf(port: number, method: string, headers: Readonly<Record<string, string>>): Promise<number> {
  return new Promise((resolve, reject) => {
    const sent = request({ host: '127.0.0.1', port, method, headers, path: '/orders/1' }, (response) => {
      response.resume().on('end', () => resolve(response.statusCode ?? 0));
    });
    sent.on('error', reject).end();
  });
}

/** Strings that Node accepts as a header value. */
const value = fc.oneof(
  fc.string({ unit: fc.integer({ min: 0x20, max: 0xff }).map((code) => String.fromCodePoint(code)) }),
  fc.array(fc.base64String({ maxLength: 30 }), { maxLength: 4 }).map((parts) => parts.join('.')),
  fc.constantFrom('null', '*', 'https://shop.example.com', '__proto__', 'constructor'),
);
const clean = value.map((text) => text.replaceAll('\u007F', ''));

test('requests with forged or contradictory headers are rejected', async () => {
  const issuer = await TestIssuer.start();
  const gate = await startGate(
    { auth: ['session', 'key', 'login', 'constructor'], origins: ['https://shop.example.com'] },
    { issuers: { login: issuer.settings }, consumers: { constructor: { key: `sha256:${'0'.repeat(64)}` } } },
  );
  const port = Number(new URL(gate.url).port);
  const headers = fc.record(
    {
      authorization: fc.oneof(
        clean,
        clean.map((text) => `Bearer ${text}`),
      ),
      'x-api-key': clean,
      origin: clean,
      'access-control-request-method': clean,
      'access-control-request-headers': clean,
    },
    { requiredKeys: [] },
  );
  await fc.assert(
    fc.property(headers, fc.constantFrom('GET', 'OPTIONS', 'POST'), async (sent, method) => {
      const isPreflight = method === 'OPTIONS' && 'access-control-request-method' in sent;
      const allowed = isPreflight && 'origin' in sent ? [204, 403, 401] : [401];
      expect(allowed).toContain(await statusOf(port, method, sent));
    }),
    { numRuns: 200 },
  );
});

test('a service ignores a caller header that a client forged', async () => {
  const { client } = await startGate({});
  const service = await startService({ service: 'orders', store: client }, (request, response) => {
    callerOf(request).then(
      (caller) => response.writeHead(caller === undefined ? 204 : 200).end(),
      () => response.writeHead(500).end(),
    );
  });
  const header = fc.oneof(
    clean,
    fc.tuple(clean, clean, clean).map((parts) => parts.join('.')),
  );
  await fc.assert(
    fc.property(header, async (sent) => {
      expect(await statusOf(service.place.port, 'GET', { 'x-kvorum-caller': sent })).toBe(204);
    }),
    { numRuns: 200 },
  );
});
