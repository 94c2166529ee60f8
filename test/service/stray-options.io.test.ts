import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { join } from '../../src/service/join.ts';
import { memoryStore } from '../../src/testing/memory/memory-store.ts';

const refusal = (text: string) =>
  expect.objectContaining({ name: 'TypeError', message: expect.stringContaining(text) });

test('`join` and a call of a service refuse an option that they do not use', async () => {
  await using store = memoryStore();
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const options = { service: 'a', store, signals: false, noticeMs: 0 };
  await expect(join(server, { ...options, tag: ['b'] } as never)).rejects.toEqual(
    refusal('did you mean "tags"?'),
  );
  await expect(join(server, { ...options, tls: { clientCA: 'ca.pem' } } as never)).rejects.toEqual(
    refusal('did you mean "clientCa"?'),
  );
  expect(await store.registry.services()).toEqual([]);
  await using service = await join(server, options);
  await expect(service.call('a').fetch('/', { timeout: 1 } as never)).rejects.toEqual(
    refusal('did you mean "timeoutMs"?'),
  );
});
