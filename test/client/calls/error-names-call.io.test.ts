import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';

const BUILT = new URL('../../../dist/package/client.js', import.meta.url).href;

/** Each function awaits one call that fails. Its key is the expected start of the error message. */
const CALLS: Readonly<Record<string, (client: Client) => Promise<unknown>>> = {
  'put "a/ü"': async (client) => await client.kv.put('a/ü', '1'),
  'put "long"': async (client) => await client.kv.put('long', 'x'.repeat(5_000)),
  'delete "a"': async (client) => await client.kv.compareAndDelete('a', { version: 1 }),
  'delete-prefix "a"': async (client) => await client.kv.deletePrefix('a'),
  'get "a"': async (client) => await client.kv.get('a'),
  'get "b"': async (client) => await client.kv.read('b', { from: 'any' }),
  'kv: a key must have 1': async (client) => await client.kv.get(''),
  'range "a"': async (client) => {
    for await (const entry of client.kv.scan({ prefix: 'a' })) expect(entry).toBeUndefined();
  },
  'register api/1': async (client) =>
    await client.registry.register({ service: 'api', id: '1', address: 'a', port: 1 }),
  'heartbeat api/1': async (client) => await client.registry.heartbeat('api', '1'),
  'lookup api': async (client) => await client.registry.lookup('api'),
  services: async (client) => await client.registry.services(),
  'shop read-user': async (client) => await client.shop.users.get(1),
  'gateway read': async (client) => await client.gateway.read(),
  'counter add': async (client) => await client.machine('counter').command({ kind: 'add' }),
  counter: async (client) => await client.machine('counter').query(null),
  'member-list': async (client) => await client.members.list(),
  'member-change': async (client) => await client.members.remove(1),
  'leader-transfer': async (client) => await client.leader.transfer(),
  'no node responds': async (client) => await client.ready(),
  'watch "a"': async (client) => await client.watch({ key: 'a', signal: AbortSignal.timeout(1) }).next(),
  'watch registry ""': async (client) => {
    for await (const event of client.registry.watch({ signal: AbortSignal.timeout(1) }))
      expect(event).toBeUndefined();
  },
};

test.each([
  ['the source', connect],
  ['the built package', ((await import(BUILT)) as { readonly connect: typeof connect }).connect],
])("a call's error names the call, and its stack includes the caller: %s", async (_, connectTo) => {
  const silent = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void silent.close());
  await once(silent, 'listening');
  const client = connectTo(`127.0.0.1:${(silent.address() as AddressInfo).port}`, { timeoutMs: 50 });
  onTestFinished(() => client.close());
  const failures = Object.entries(CALLS).map(async ([name, call]) => {
    const error = (await call(client).catch((reason: unknown) => reason)) as StoreError;
    const [first = '', ...frames] = error.stack?.split('\n') ?? [];
    return {
      name,
      error,
      first,
      hasCaller: frames.some((frame) => frame.includes(` ${name} `) || frame.includes(`[as ${name}]`)),
    };
  });
  for (const { name, error, first, hasCaller } of await Promise.all(failures)) {
    expect(first).toBe(`StoreError: ${error.message}`);
    expect(error.message).toMatch(new RegExp(`^${name}`));
    expect([name, hasCaller, error.stack]).toEqual([name, true, error.stack]);
  }
});
