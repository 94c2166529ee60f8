import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isTrustedCaller, PROXY_HEADERS } from '../../../src/lib/process/is-trusted-caller.ts';

const OWN = '10.0.0.1';
const LOCAL = ['127.0.0.1', '127.0.0.6', '::1', '::ffff:127.0.0.1', OWN];
const address = fc.constantFrom(
  ...LOCAL,
  '10.0.0.2',
  '::ffff:10.0.0.2',
  'fe80::1',
  'unknown',
  'for=10.0.0.2',
);
const elementOf = (client: string) => `proto=http;For=${client.includes(':') ? `"[${client}]:80"` : client}`;

test.each([
  'proto=http',
  '127.0.0.1',
  'for=_hidden',
  'for=10.0.0.2;host=a;for=127.0.0.1',
  'for=127.0.0.1;by=", for=10.0.0.2',
])('Forwarded: %s names no local caller', (forwarded) => {
  expect(isTrustedCaller({ socket: { remoteAddress: '127.0.0.1' }, headers: { forwarded } }, {})).toBe(false);
});

test('a caller is trusted by the flag, by its certificate, or if it and all clients that proxies name are local', async () => {
  const caller = fc.record({
    remoteAddress: fc.option(address, { nil: undefined }),
    named: fc.dictionary(
      fc.constantFrom(...PROXY_HEADERS),
      fc.array(address, { minLength: 1, maxLength: 3 }),
    ),
    trustedNetwork: fc.constantFrom(undefined, false, false, true),
    hasCertificate: fc.constantFrom(false, false, true),
  });
  await fc.assert(
    fc.property(caller, ({ remoteAddress, named, ...options }) => {
      const headers = Object.fromEntries(
        Object.entries(named).map(([name, all]) => [
          name,
          all.map((each) => (name === 'forwarded' ? elementOf(each) : each)).join(', '),
        ]),
      );
      const isLocal = [remoteAddress, ...Object.values(named).flat()].every((each) =>
        LOCAL.includes(each ?? ''),
      );
      expect(isTrustedCaller({ socket: { remoteAddress, localAddress: OWN }, headers }, options)).toBe(
        options.trustedNetwork === true || options.hasCertificate || isLocal,
      );
    }),
  );
});
