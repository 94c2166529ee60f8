/** The instances of a service are real processes, which exit while they are being called. */

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import type { Client } from '../../src/client/client.ts';
import type { RemoteRequest, Service } from '../../src/service/join.ts';
import { setUp } from '../client/fixture.ts';
import { until } from '../support/until.ts';
import { startService } from './fixture.ts';
import { spawnService } from './spawn-service.ts';

const TIMEOUT_MS = 120_000;
const WORKERS = 32;

/** Calls a service continuously, and counts the responses. */
class Load {
  readonly responseCounts = new Map<string, number>();
  readonly failures: unknown[] = [];
  readonly #workers: Promise<void>[];
  #isFinished = false;

  constructor(caller: Service, requests: readonly RemoteRequest[]) {
    this.#workers = Array.from({ length: WORKERS }, async (_, worker) => {
      while (!this.#isFinished) {
        try {
          const response = await caller.call('replaced').fetch('/', requests[worker % requests.length]);
          const text = await response.text();
          if (response.ok) this.responseCounts.set(text, (this.responseCounts.get(text) ?? 0) + 1);
          else this.failures.push(response.status);
        } catch (error) {
          this.failures.push(error);
        }
      }
    });
  }

  /** Waits until an instance has sent this many more responses. */
  async more(instance: string, count = 50): Promise<void> {
    const before = this.responseCounts.get(instance) ?? 0;
    await until(
      { what: `answers of ${instance}`, timeoutMs: TIMEOUT_MS },
      () => (this.responseCounts.get(instance) ?? 0) >= before + count,
    );
  }

  async stop(): Promise<void> {
    this.#isFinished = true;
    await Promise.all(this.#workers);
  }
}

/** Starts instances as processes, and waits until all are registered. */
async function startInstances(
  { endpoints }: { readonly endpoints: readonly string[] },
  store: Client,
  ids: readonly string[],
): Promise<readonly ChildProcess[]> {
  const children = ids.map((id) => spawnService(endpoints, { service: 'replaced', id }));
  await until({ what: `the instances ${ids.join(', ')}`, timeoutMs: TIMEOUT_MS }, async () => {
    const found = (await store.registry.lookup('replaced')).map(({ id }) => id);
    return ids.every((id) => found.includes(id));
  });
  return children;
}

test('no request fails while three processes are replaced one by one under load', async () => {
  const { cluster, client: store } = await setUp(1);
  const old = await startInstances(cluster, store, ['old-0', 'old-1', 'old-2']);
  const caller = await startService({ store, service: 'caller' }, (_, response) => response.end());
  const load = new Load(caller, [{ method: 'POST', body: 'x' }]);
  for (const [at, child] of old.entries()) {
    await load.more(`old-${at}`);
    await startInstances(cluster, store, [`new-${at}`]);
    await load.more(`new-${at}`);
    const ended = once(child, 'exit');
    child.kill('SIGTERM');
    expect(await ended).toEqual([0, null]);
  }
  await load.more('new-0');
  await load.stop();
  expect(load.failures).toEqual([]);
});

test('no retryable request fails when a process is killed', async () => {
  const { cluster, client: store } = await setUp(1);
  const [first] = await startInstances(cluster, store, ['one', 'two', 'three']);
  const caller = await startService({ store, service: 'caller' }, (_, response) => response.end());
  const load = new Load(caller, [{}, { method: 'POST', body: 'x', headers: { 'idempotency-key': 'x' } }]);
  for (const id of ['one', 'two', 'three']) await load.more(id);
  const ended = once(first!, 'exit');
  first!.kill('SIGKILL');
  await ended;
  for (const id of ['two', 'three']) await load.more(id, 1_000);
  await load.stop();
  expect(load.failures).toEqual([]);
});
