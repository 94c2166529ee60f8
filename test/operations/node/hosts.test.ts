import { expect, test } from 'vitest';
import { type LocalHostInfo, findLocalHosts, parseHosts } from '../../../src/operations/node/hosts.ts';

const NAMES: Readonly<Record<string, readonly string[]>> = {
  'kv1.example.org': ['10.0.0.1'],
  'kv2.example.org': ['10.0.0.2'],
};

function fakeHost(name: string, addresses: readonly string[]): LocalHostInfo {
  return { name, addresses, lookup: async (host) => NAMES[host] ?? [] };
}

test('a list of hosts may contain commas, spaces, ports and IPv6 addresses', () => {
  expect(parseHosts(' 10.0.0.1, KV2.example.org:7402 [fd00::1]:9  fd00::2,')).toEqual([
    '10.0.0.1:7401',
    'kv2.example.org:7402',
    '[fd00::1]:9',
    '[fd00::2]:7401',
  ]);
});

test.each([
  ['', 'It names no host.'],
  ['10.0.0.1,10.0.0.1:7401', 'It names 10.0.0.1:7401 twice.'],
  ['0.0.0.0', 'nothing can be reached at 0.0.0.0'],
  ['10.0.0.1/24', 'a host is a name or an address, without a `/`'],
  ['a:b:c', 'an address must be host or host:port'],
])('the list %j is rejected', (text, reason) => {
  expect(() => parseHosts(text)).toThrow(reason);
});

test('a host finds itself in the host list by its address, its name, or a name that resolves to it', async () => {
  const hosts = ['kv1.example.org', 'kv2.example.org', '10.0.0.3', 'kvorum-0.kvorum'];
  expect(await findLocalHosts(hosts, fakeHost('web', ['127.0.0.1', '10.0.0.3']))).toEqual(['10.0.0.3']);
  expect(await findLocalHosts(hosts, fakeHost('KV2', ['10.9.9.9']))).toEqual(['kv2.example.org']);
  expect(await findLocalHosts(hosts, fakeHost('kvorum-0', ['10.9.9.9']))).toEqual(['kvorum-0.kvorum']);
  expect(await findLocalHosts(hosts, fakeHost('web', ['10.0.0.1']))).toEqual(['kv1.example.org']);
  expect(await findLocalHosts(hosts, fakeHost('web', ['10.9.9.9']))).toEqual([]);
});
