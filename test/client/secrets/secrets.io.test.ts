import { writeFileSync } from 'node:fs';
import { Encrypter } from 'age-encryption';
import { expect, onTestFinished, test } from 'vitest';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { ConsulFixture } from '../../apps/consul/consul-fixture.ts';
import { EtcdFixture } from '../../apps/etcd/etcd-fixture.ts';
import { setUpNode } from '../../cli/set-up-node.ts';
import { until } from '../../support/until.ts';
import { clientOf } from '../fixture.ts';
import { createReader } from './readers.ts';

/** Protects `s/` for one reader, whose client it returns beside one without an identity. */
async function setUp(options?: Parameters<typeof createReader>[0]) {
  const { cluster, client: writer } = await setUpNode();
  const keys = await createReader(options);
  await writer.secrets.protect('s/', [keys.recipient]);
  return {
    writer,
    keys,
    endpoints: cluster.endpoints,
    reader: clientOf(cluster.endpoints, { identityFile: keys.identityFile }),
  };
}

function stampIn(file = ''): string {
  return /-> kvorum-stamp .*\n\n/.exec(file)![0];
}

function encryptLikeAge(text: string, recipient: string): Promise<Uint8Array> {
  const encrypter = new Encrypter();
  encrypter.addRecipient(recipient);
  return encrypter.encrypt(text);
}

test.for([false, true])(
  'only client.secrets with the identity reads a secret; post-quantum: %s',
  async (isPostQuantum) => {
    const { writer, reader } = await setUp({ isPostQuantum });
    await writer.secrets.put('s/ä', '{"pin":1}', { ttlMs: 600_000 });
    expect(await reader.secrets.get('s/ä')).toMatchObject({ key: 's/ä', version: 1, expires: true });
    expect((await reader.secrets.get('s/ä'))?.json()).toEqual({ pin: 1 });
    await expect(writer.secrets.get('s/ä')).rejects.toThrow('KVORUM_IDENTITY_FILE');
    const stored = await reader.kv.get('s/ä');
    expect(() => stored?.text()).toThrow('client.secrets');
    expect(() => stored?.json()).toThrow('client.secrets');
    await expect(writer.secrets.put('elsewhere', 'x')).rejects.toThrow('is in no protected prefix');
  },
);

test('the error for a secret that is not JSON does not quote it', async () => {
  const { reader } = await setUp();
  await reader.secrets.put('s/a', 'hunter2');
  const entry = await reader.secrets.get('s/a');
  expect(() => entry?.json()).toThrow(expect.not.objectContaining({ cause: expect.anything() }));
});

test('a secret opens only under its own key, also with a changed or removed stamp', async () => {
  const { writer, reader } = await setUp();
  const [a, b] = await Promise.all(
    ['s/a', 's/b'].map(async (key) => Buffer.from(await writer.secrets.encrypt(key, 'x')).toString('latin1')),
  );
  await expect(writer.kv.put('s/b', Buffer.from(a!, 'latin1'))).rejects.toThrow('for another key');
  await writer.kv.put('outside', Buffer.from(a!, 'latin1'));
  await expect(reader.secrets.get('outside')).rejects.toThrow('for another key');
  for (const stamp of [stampIn(b), '']) {
    await writer.kv.put('s/b', Buffer.from(a!.replace(stampIn(a), stamp), 'latin1'));
    await expect(reader.secrets.get('s/b')).rejects.toThrow('corrupt');
  }
});

test('an age file without a stamp is a secret only in a protected prefix', async () => {
  const { writer, reader, keys } = await setUp();
  const file = await encryptLikeAge('x', keys.recipient);
  for (const key of ['s/a', 'outside']) await writer.kv.put(key, file);
  expect((await reader.secrets.get('s/a'))?.text()).toBe('x');
  expect(Buffer.compare((await reader.secrets.get('outside'))!.value, file)).toBe(0);
  expect((await writer.kv.get('outside'))?.text()).toMatch(/^age-encryption/);
});

test('a mirror decrypts, keeps a value that it cannot open, and takes a new identity without a restart', async () => {
  const { writer, reader, keys, endpoints } = await setUp();
  await writer.kv.put('settings', 'plain');
  await writer.secrets.put('s/a', 'one');
  await using denied = writer.secrets.mirror('s');
  await expect(denied.ready).rejects.toMatchObject({
    code: 'DENIED',
    message: expect.stringContaining('KVORUM_IDENTITY_FILE'),
  });
  await using mirror = reader.secrets.mirror('s', { decode: (entry) => entry.text() });
  await mirror.ready;
  expect(Object.fromEntries(mirror)).toEqual({ 's/a': 'one', settings: 'plain' });
  const faults: string[] = [];
  mirror.onFault(({ key }) => faults.push(key));
  const next = await createReader();
  await clientOf(endpoints, { identityFile: keys.identityFile }).secrets.protect('s/', [next.recipient]);
  await until('the fault', () => faults.length > 0);
  expect(mirror.get('s/a')).toBe('one');
  writeFileSync(keys.identityFile, next.identity);
  await writer.secrets.put('s/a', 'two');
  await until('the new value', () => mirror.get('s/a') === 'two');
});

test('a change of readers or a rollback across one needs an identity, and otherwise changes nothing', async () => {
  const { writer, reader, keys } = await setUp();
  const { revision } = await writer.secrets.put('s/a', 'one');
  const both = [keys.recipient, (await createReader()).recipient].sort();
  await expect(writer.secrets.protect('s/', both)).rejects.toMatchObject({ code: 'DENIED' });
  expect(await writer.secrets.list()).toEqual([{ prefix: 's/', recipients: [keys.recipient] }]);
  expect(await reader.secrets.protect('s/', both)).toBe(1);
  expect(await writer.secrets.protect('s/', both)).toBe(0);
  expect(await reader.past.rollback('s/a', revision)).toMatchObject({ differences: [] });
  await writer.secrets.put('s/a', 'two');
  await expect(writer.past.rollback('s/a', revision)).rejects.toMatchObject({ code: 'DENIED' });
  expect((await reader.secrets.get('s/a'))?.text()).toBe('two');
});

test('a write that may have been applied before the readers changed is not repeated', async () => {
  const { writer, reader, keys } = await setUp();
  const both = [keys.recipient, (await createReader()).recipient];
  // The response is lost, and the leader refuses the retransmission, whose value is for the former readers.
  const refusal = new StoreError('BAD_REQUEST', 'not encrypted to its current readers', {
    outcome: 'unknown',
  });
  let sentCount = 0;
  const written = writer.secrets.write('s/a', 'one', {}, async (encrypted) => {
    await writer.kv.put('s/a', encrypted);
    if (sentCount++ > 0) return;
    await reader.secrets.protect('s/', both);
    await reader.secrets.put('s/a', 'two');
    throw refusal;
  });
  await expect(written).rejects.toBe(refusal);
  expect((await reader.secrets.get('s/a'))?.text()).toBe('two');
});

test('protect refuses invalid readers and overlaps, and unprotect a prefix with keys', async () => {
  await using store = memoryStore();
  const { secrets } = store;
  const [{ recipient, identity }, hybrid] = [
    await createReader(),
    await createReader({ isPostQuantum: true }),
  ];
  await secrets.protect('s/', [recipient]);
  for (const prefix of ['s', 's/inner/', 'k', 'kvorum/x'])
    await expect(secrets.protect(prefix, [recipient])).rejects.toThrow('overlaps');
  await expect(secrets.protect('', [recipient])).rejects.toMatchObject({ code: 'KEY_INVALID' });
  await expect(secrets.protect('t/', [])).rejects.toThrow('1 to 100');
  await expect(secrets.protect('t/', [identity])).rejects.toThrow(/^recipient 1 is a private key$/);
  await expect(secrets.protect('t/', [recipient, hybrid.recipient])).rejects.toThrow('post-quantum');
  await expect(store.kv.put('s/a', 'x')).rejects.toThrow('is secret');
  await secrets.put('s/a', 'x');
  await expect(secrets.unprotect('s/')).rejects.toThrow('still has keys');
  await store.kv.deletePrefix('s');
  expect([await secrets.unprotect('s/'), await secrets.unprotect('s/')]).toEqual([true, false]);
  await store.kv.put('s/a', 'x');
  const prefixes = Array.from({ length: 21 }, (_, at) => `t/${10 + at}/`);
  for (const prefix of prefixes) await secrets.protect(prefix, [recipient]);
  expect((await secrets.list()).map(({ prefix }) => prefix)).toEqual(prefixes);
});

test('the APIs of etcd and Consul get the refusal', async () => {
  const { recipient } = await createReader();
  const etcd = await EtcdFixture.start();
  await etcd.store.secrets.protect('s/', [recipient]);
  const refused = await etcd.json('/v3/kv/put', { key: btoa('s/a'), value: btoa('x') });
  expect(refused).toMatchObject({ status: 400, body: { message: expect.stringContaining('is secret') } });
  const consul = await ConsulFixture.start();
  onTestFinished(() => consul.close());
  await consul.client.secrets.protect('s/', [recipient]);
  expect(await (await consul.agent()).put('/v1/kv/s/a', 'x')).toMatchObject({
    status: 400,
    text: expect.stringContaining('is secret'),
  });
  expect([etcd.bugs, consul.bugs]).toEqual([[], []]);
});

test('a put follows a change of the readers of an empty prefix, which takes no revision', async () => {
  const [first, second] = [await createReader(), await createReader()];
  await using store = memoryStore();
  await store.secrets.protect('s/', [first.recipient]);
  let attempts = 0;
  await store.secrets.write('s/a', 'value', {}, async (encrypted) => {
    if (attempts++ === 0) await store.secrets.protect('s/', [second.recipient]);
    return store.kv.put('s/a', encrypted);
  });
  expect(attempts).toBe(2);
});
