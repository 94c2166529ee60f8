import { expect, test } from 'vitest';
import { MACHINES_REQUESTS } from '../../../src/core/machine/root/versions/machines-requests.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { walletV0, walletV1, walletV2 } from '../simulation/faults/wallet-upgrade.ts';

test('an in-memory store migrates its records, and keeps its keys, TTLs and watches', async () => {
  await using store = memoryStore({ machines: [walletV0], time: 'virtual' });
  const wallet = store.machine('wallet');
  for (let at = 0; at < 1200; at++) await wallet.command({ kind: 'pay', who: `w${at}`, euros: 2 });
  await store.kv.put('k', 'v', { ttlMs: 60_000 });
  store.advance(30_000);
  const events = wallet.watch({ prefix: '' })[Symbol.asyncIterator]();
  const first = events.next();
  await store.upgrade([walletV2]);
  const query = { kind: 'records', machine: 'wallet', prefix: 'w999', from: '', limit: 10 } as const;
  expect((await store.machine(MACHINES_REQUESTS).query(query)).result).toHaveProperty('items', [
    { key: 'w999', value: { cents: 200 } },
  ]);
  expect((await wallet.command({ kind: 'pay', who: 'w1', euros: 1, tip: 1 })).result).toBe(4);
  expect((await first).value).toMatchObject({ kind: 'paid', key: 'w1', value: 400 });
  store.advance(29_000);
  expect(await store.kv.get('k')).toBeDefined();
  store.advance(1000);
  expect(await store.kv.get('k')).toBeUndefined();
  await expect(store.upgrade([walletV1])).rejects.toMatchObject({ code: 'VERSION_UNSUPPORTED' });
  expect((await wallet.query({ kind: 'total' })).result).toBe(2402);
});

test('an in-memory store rejects a migration that fails, and accepts the corrected one', async () => {
  await using store = memoryStore({ machines: [walletV0] });
  const wallet = store.machine('wallet');
  await wallet.command({ kind: 'pay', who: 'ada', euros: 2 });
  await expect(store.upgrade([{ ...walletV1, migrations: { 1: () => undefined } }])).rejects.toMatchObject({
    code: 'MACHINE_FAILED',
    message: expect.stringMatching(/fails for "ada".*returned no value/) as string,
  });
  expect((await wallet.command({ kind: 'pay', who: 'ada', euros: 1 })).result).toBe(3);
  await store.upgrade([walletV1]);
  expect((await wallet.query({ kind: 'read', who: 'ada' })).result).toBe(3);
});

test('a migration may not read the clock, and the value that it changes is a copy', async () => {
  await using store = memoryStore({ machines: [walletV2] });
  const wallet = store.machine('wallet');
  await wallet.command({ kind: 'pay', who: 'ada', euros: 2 });
  const next = { ...walletV2, version: 3, previous: walletV2 };
  await expect(store.upgrade([{ ...next, migrations: { 3: () => Date.now() } }])).rejects.toThrow(
    'differs between nodes',
  );
  await store.upgrade([
    { ...next, migrations: { 3: (old: { cents: number }) => Object.assign(old, { cents: 2 * old.cents }) } },
  ]);
  expect((await wallet.query({ kind: 'read', who: 'ada' })).result).toBe(4);
});

test('an endless migration is interrupted in its dry run, and activates nothing', async () => {
  await using store = memoryStore({ machines: [walletV0], machineTimeMs: 500 });
  const wallet = store.machine('wallet');
  await wallet.command({ kind: 'pay', who: 'ada', euros: 2 });
  await expect(store.upgrade([{ ...walletV1, migrations: { 1: loopForever } }])).rejects.toThrow(
    'exceeded its time limit',
  );
  expect((await wallet.command({ kind: 'pay', who: 'ada', euros: 1 })).result).toBe(3);
});

function loopForever(): never {
  for (;;);
}
