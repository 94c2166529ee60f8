/** An instance may close an idle connection at the very moment that the next request is sent over it. */

import type { Socket } from 'node:net';
import { expect, test } from 'vitest';
import { startInstance } from './gateway-fixture.ts';
import { ask, openPool } from './pool-fixture.ts';

/** Starts an instance that records the connection of each request. It closes none, whatever its responses announce. */
async function startRecording(
  keepAlive?: string,
): Promise<{ readonly url: string; readonly used: readonly Socket[] }> {
  const used: Socket[] = [];
  const url = await startInstance(
    ({ socket }, response) => {
      used.push(socket);
      if (keepAlive !== undefined) response.setHeader('Keep-Alive', keepAlive);
      response.setHeader('Connection', 'keep-alive').end('fine');
    },
    (server) => (server.keepAliveTimeout = 0),
  );
  return { url, used };
}

test("a connection is reused until 1 s before the instance's keep-alive timeout", async () => {
  const { url, used } = await startRecording('timeout=3600');
  const pool = openPool(url, { idleConnectionMaxMs: Infinity });
  const beforeMs = performance.now();
  expect(await ask(pool, 'POST')).toBe('answered');
  pool.closeExpired(beforeMs + 3_598_999);
  expect(await ask(pool, 'POST')).toBe('answered');
  pool.closeExpired(performance.now() + 3_599_000);
  expect(await ask(pool, 'POST')).toBe('answered');
  expect(used.map((socket) => used.indexOf(socket))).toEqual([0, 0, 2]);
});

test('a connection with a keep-alive timeout of 1 s is never reused', async () => {
  const { url, used } = await startRecording('timeout=1');
  const pool = openPool(url);
  for (const method of ['POST', 'GET', 'POST'] as const) expect(await ask(pool, method)).toBe('answered');
  expect(new Set(used).size).toBe(3);
});

test('only a GET reuses an older connection of an instance that announces no keep-alive timeout', async () => {
  const { url, used } = await startRecording();
  const pool = openPool(url, { idleConnectionMs: 3_600_000, idleConnectionSureMs: 0 });
  for (const method of ['POST', 'GET', 'POST', 'GET'] as const)
    expect(await ask(pool, method)).toBe('answered');
  const firstUses = used.map((socket) => used.indexOf(socket));
  expect(firstUses).toEqual([0, 0, 2, 2]);
});
