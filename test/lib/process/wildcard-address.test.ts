import { expect, test } from 'vitest';
import { wildcardAddress } from '../../../src/lib/process/wildcard-address.ts';

test.each([
  [['10.0.0.1', 'fd00::1'], '0.0.0.0'],
  [['fd00::1'], '::'],
  [['169.254.172.2', 'fd00::1'], '::'],
  [['fe80::1'], '0.0.0.0'],
  [[], '0.0.0.0'],
])('a host with the addresses %j listens on %s', (addresses, expected) => {
  const interfaces = ['127.0.0.1', ...addresses].map(
    (address, at) =>
      ({ address, family: address.includes(':') ? 'IPv6' : 'IPv4', internal: at === 0 }) as const,
  );
  expect(wildcardAddress(interfaces)).toBe(expected);
});
