import { expect, test } from 'vitest';
import { startInstance } from './gateway-fixture.ts';
import { ask, openPool } from './pool-fixture.ts';

/** Blocks the event loop, as happens on an overloaded host. */
function stall(ms: number): void {
  const endMs = performance.now() + ms;
  while (performance.now() < endMs);
}

test('a connect timeout caused by a stalled gateway does not count as a failure of the instance', async () => {
  const pool = openPool(await startInstance((_, response) => response.end('fine')), { connectMs: 50 });
  const response = ask(pool);
  setImmediate(() => stall(200));
  expect(await response).toBe('answered');
});
