import { expect, onTestFinished, test } from 'vitest';
import { gatewayMetadata } from '../../src/service/gateway-metadata.ts';
import { GATEWAY_NAME } from '../../src/service/gateway-name.ts';
import { type MemoryStore, memoryStore } from '../../src/testing/memory/memory-store.ts';

const forwardAuth = { to: 'auth' };
const IN_ROUTE = { routes: [{ path: '/a', to: 'a', forwardAuth }] };
const IN_POLICY = { policies: { staff: { forwardAuth } } };
const REFUSAL = {
  code: 'VERSION_UNSUPPORTED',
  outcome: 'not-applied',
  message: expect.stringMatching(/would not enforce `forwardAuth`: 127\.0\.0\.1:1$/),
};

function open(): MemoryStore {
  const store = memoryStore({ time: 'virtual' });
  onTestFinished(() => store.close());
  return store;
}

async function addGateway(store: MemoryStore, port: number, meta: Record<string, string>): Promise<void> {
  await store.registry.registerOnce({
    service: GATEWAY_NAME,
    id: `g${port}`,
    address: '127.0.0.1',
    port,
    meta,
  });
}

test.each([IN_ROUTE, IN_POLICY])('apply refuses %j while an earlier gateway runs', async (settings) => {
  const store = open();
  await addGateway(store, 1, { config: '0' });
  await addGateway(store, 2, { config: '0', ...gatewayMetadata(undefined) });
  await expect(store.gateway.apply(settings, { base: 0 })).rejects.toMatchObject(REFUSAL);
  expect(await store.gateway.read()).toBeUndefined();
});

test('rollback refuses a revision with forwardAuth while an earlier gateway runs', async () => {
  const store = open();
  const first = await store.gateway.apply(IN_ROUTE, { base: 0 });
  await addGateway(store, 1, { config: '0' });
  const { revision: base } = await store.gateway.apply({ routes: [] }, { base: first.revision });
  await expect(store.gateway.rollback(first.revision, { base })).rejects.toMatchObject(REFUSAL);
  expect(await store.gateway.rollback(base + 9, { base })).toMatchObject({ reason: 'unknown-revision' });
  expect(await store.gateway.read()).toMatchObject({ revision: base });
});

test('an earlier gateway that is dead, or that loads a file, prevents nothing', async () => {
  const store = open();
  await addGateway(store, 1, { config: '0' });
  store.advance(20_000);
  await addGateway(store, 2, { config: 'file' });
  expect(await store.gateway.apply(IN_ROUTE, { base: 0 })).toMatchObject({ kind: 'live' });
});

test('a configuration without forwardAuth is stored, however malformed it is', async () => {
  const store = open();
  await addGateway(store, 1, { config: '0' });
  const settings = { routes: [null, 'forwardAuth'], policies: 7 };
  expect(await store.gateway.apply(settings, { base: 0 })).toMatchObject({ kind: 'live' });
});
