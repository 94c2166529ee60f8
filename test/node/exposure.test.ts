import { expect, test } from 'vitest';
import { checkNetworkChoice, checkPeerAccess, isUnprotected } from '../../src/node/exposure.ts';

const listen = { host: '10.0.0.1', port: 7401 };
const required = { mode: 'require' } as const;

test('a node that other hosts can reach needs TLS or a trusted network', () => {
  for (const trustedNetwork of [undefined, false]) {
    expect(() => checkPeerAccess({ listen, trustedNetwork })).toThrow('10.0.0.1:7401, and without TLS');
    expect(() => checkPeerAccess({ listen, trustedNetwork, tls: { mode: 'accept' } })).toThrow(
      '--tls accept',
    );
  }
  expect(() => checkPeerAccess({ listen: { host: '0.0.0.0', port: 7401 } })).toThrow('without TLS');
  expect(() => checkPeerAccess({ listen, tls: required })).not.toThrow();
  expect(() => checkPeerAccess({ listen, trustedNetwork: true })).not.toThrow();
});

test('on data of an open cluster, such a node needs a choice unless authentication is on', () => {
  for (const mode of ['off', 'observe'] as const)
    expect(() => checkNetworkChoice({ listen, tls: required }, mode)).toThrow(
      'unless they have a certificate',
    );
  expect(() => checkNetworkChoice({ listen, tls: required }, 'on')).not.toThrow();
  for (const trustedNetwork of [true, false])
    expect(() => checkNetworkChoice({ listen, tls: required, trustedNetwork }, 'off')).not.toThrow();
});

test('a node on loopback needs nothing, and is never unprotected', () => {
  for (const host of ['localhost', '127.0.0.1', '::1', '::ffff:127.0.0.1']) {
    const local = { listen: { host, port: 7401 } };
    expect(() => checkPeerAccess(local)).not.toThrow();
    expect(() => checkNetworkChoice(local, 'off')).not.toThrow();
    expect(isUnprotected({ ...local, trustedNetwork: true }, 'off')).toBe(false);
  }
});

test('only a trusted network makes a node unprotected, until it has TLS and authentication', () => {
  expect(isUnprotected({ listen, tls: required }, 'off')).toBe(false);
  expect(isUnprotected({ listen, tls: required, trustedNetwork: true }, 'observe')).toBe(true);
  expect(isUnprotected({ listen, trustedNetwork: true }, 'on')).toBe(true);
  expect(isUnprotected({ listen, tls: required, trustedNetwork: true }, 'on')).toBe(false);
});
