import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { serveGateway } from '../../../../src/apps/gateway/serve-gateway.ts';
import { LiveSettings } from '../../../../src/apps/gateway/settings/live-settings.ts';
import { checkSettings } from '../../../../src/routing/checking/check-settings.ts';
import type { HeaderSettings, RouteSettings } from '../../../../src/routing/gateway-settings.ts';
import { cases } from '../../../support/cases.ts';
import { ALLOW_ALL } from '../allow-all.ts';
import { PlainClient, startInstance } from '../proxy/gateway-fixture.ts';

const SERVICES = ['a', 'b', 'auth'] as const;
const NAMES = ['Remote-User', 'Remote-Groups', 'X-Id-Name', 'X-User', 'X-Team', 'Authorization', 'Cookie'];
const CREDENTIALS = new Set(['authorization', 'cookie']);

const name = fc.constantFrom(...NAMES);
const pattern = fc.oneof(name, fc.constantFrom('Remote-*', 'x_id_*', 'X-*', 'Auth*', '*'));
const copies = fc.dictionary(
  name,
  name.map((read) => `{{header.${read}}}`),
  { maxKeys: 2, noNullPrototype: true },
);
const rules = fc.record(
  { set: copies, add: copies, remove: fc.array(pattern, { maxLength: 1 }) },
  { requiredKeys: [], noNullPrototype: true },
);
const service = fc.constantFrom(...SERVICES);
const route = fc.record(
  {
    to: service,
    forwardAuth: fc
      .array(pattern, { maxLength: 2 })
      .map((headers) => ({ to: 'auth', path: '/check', headers })),
    requestHeaders: rules,
  },
  { requiredKeys: ['to'], noNullPrototype: true },
);
const spelling = fc.constantFrom(
  (text: string) => text,
  (text: string) => text.toUpperCase(),
  (text: string) => text.replaceAll('-', '_'),
  (text: string) => text.replaceAll('-', '.'),
);

const plain = (text: string): string => text.toLowerCase().replaceAll(/[_.]/g, '-');

/** The model: the names that a route takes from the authentication service, and those into which it copies them. */
function verifiedBy(
  { forwardAuth, requestHeaders }: RouteSettings,
  ofService: HeaderSettings,
): readonly string[] {
  const listed = [forwardAuth?.headers ?? []].flat().map(plain);
  const isListed = (each: string): boolean =>
    listed.includes(each) ||
    (!CREDENTIALS.has(each) && listed.some((one) => one.endsWith('*') && each.startsWith(one.slice(0, -1))));
  const derived = [requestHeaders, ofService]
    .flatMap((each) => [...Object.entries(each?.set ?? {}), ...Object.entries(each?.add ?? {})])
    .filter(([, value]) => isListed(plain(value.slice('{{header.'.length, -2))))
    .map(([written]) => plain(written));
  return [...NAMES.map(plain).filter(isListed), ...derived].filter((each) => !CREDENTIALS.has(each));
}

test("no header that any route treats as verified reaches that service with the client's value", async () => {
  const received: { readonly service: string; readonly request: IncomingMessage }[] = [];
  const verified = Object.fromEntries(NAMES.map((each) => [each, 'verified']));
  const urls = await Promise.all(
    SERVICES.map((each) =>
      startInstance((request, response) => {
        received.push({ service: each, request });
        void text(request).then(() => response.writeHead(200, verified).end());
      }),
    ),
  );
  const settings = new LiveSettings({}, { isFile: true }, () => undefined);
  const gateway = await serveGateway({
    guard: ALLOW_ALL,
    signals: false,
    limits: { noticeMs: 1, lateRequestMs: 1 },
    settings,
  });
  onTestFinished(() => gateway.close());
  const seen = { verified: 0, passedOn: 0 };
  const property = fc.property(
    fc.array(route, { minLength: 1, maxLength: 4 }),
    fc.tuple(rules, rules, rules),
    spelling,
    async (drawn, serviceRules, spell) => {
      const routes = drawn.map((each, at) => ({ ...each, path: `/${at}/*`, timeout: '1m' }));
      const services = Object.fromEntries(
        SERVICES.map((each, at) => [each, { urls: [urls[at]], requestHeaders: serviceRules[at] }]),
      );
      await settings.replace(0, checkSettings({ shop: false, routes, services }, 'test'));
      const forged = NAMES.map((each) => `${spell(each)}: forged\r\n`).join('');
      const trailers = forged.replaceAll(/^(?:authorization|cookie):.*\r\n/gim, '');
      received.length = 0;
      for (const at of routes.keys()) {
        const head = `POST /${at}/x HTTP/1.1\r\nHost: a\r\nConnection: close\r\n${forged}Transfer-Encoding: chunked\r\n\r\n`;
        const client = new PlainClient(gateway.url).send(`${head}2\r\nhi\r\n0\r\n${trailers}\r\n`);
        expect(await client.untilClosed()).toMatch(/^HTTP\/1\.1 200/);
      }
      for (const { service: to, request } of received) {
        const own = serviceRules[SERVICES.findIndex((each) => each === to)] ?? {};
        const trusted = routes.filter((each) => each.to === to).flatMap((each) => verifiedBy(each, own));
        const fields = [...request.rawHeaders, ...request.rawTrailers];
        const namesWith = (value: string): string[] =>
          fields.filter((_, at) => at % 2 === 0 && fields[at + 1]?.includes(value)).map(plain);
        expect(namesWith('forged').filter((each) => trusted.includes(each))).toEqual([]);
        expect(request.headers).toHaveProperty('x-forwarded-for');
        seen.verified += namesWith('verified').length;
        seen.passedOn += namesWith('forged').length;
      }
    },
  );
  await fc.assert(property, { numRuns: cases(600) });
  expect(Math.min(seen.verified, seen.passedOn)).toBeGreaterThan(0);
});
