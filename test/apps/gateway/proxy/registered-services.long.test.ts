import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../../src/client/client.ts';
import type { Client } from '../../../../src/client/client.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { startService } from '../../../service/fixture.ts';
import { captureWarnings } from '../../../support/capture-output.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { ChangingSettings, startGateway, TIMEOUT_MS } from './gateway-fixture.ts';

async function startStore(): Promise<{ readonly cluster: InProcessCluster; readonly client: Client }> {
  const cluster = await InProcessCluster.start(1);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const client = connect(cluster.address(1), { timeoutMs: TIMEOUT_MS });
  onTestFinished(() => client.close());
  await client.ready();
  return { cluster, client };
}

test('no request fails while instances join and leave the registry', async () => {
  const { client } = await startStore();
  const gateway = await startGateway({ services: { a: [] } }, { client });
  const start = (id: string) =>
    startService({ service: 'a', id, store: client }, (request, response) => {
      request.resume().on('end', () => setTimeout(() => response.end(id), 2));
    });
  const over = new AbortController();
  const seen = new Set<string>();
  const statuses = new Set<number>();
  const first = await start('one');
  const load = Array.from({ length: 8 }, async (_, at) => {
    while (!over.signal.aborted) {
      const response = await fetch(`${gateway.url}/a`, { method: at % 2 === 0 ? 'POST' : 'GET' });
      statuses.add(response.status);
      seen.add(await response.text());
    }
  });
  let last = first;
  for (const id of ['two', 'three', 'four']) {
    const next = await start(id);
    await until(`a request to ${id}`, async () => seen.has(id));
    await last.close();
    last = next;
  }
  over.abort();
  await Promise.all(load);
  expect([...statuses]).toEqual([200]);
});

test('without the store, the gateway keeps using its last known instances, and reports this', async () => {
  captureWarnings();
  const { cluster, client } = await startStore();
  const settings = new ChangingSettings({ services: { a: [] }, revision: 7 });
  const gateway = await startGateway(settings, { client });
  await startService({ service: 'a', store: client }, (_, response) => response.end('here'));
  expect(await (await fetch(`${gateway.url}/a`)).text()).toBe('here');
  const registered = async (): Promise<string | undefined> =>
    (await client.registry.lookup('kvorum-gateway'))[0]?.meta['config'];
  const waitFor = (config: string): Promise<unknown> =>
    until(`revision ${config}`, async () => (await registered()) === config);
  await waitFor('7');
  settings.change({ services: { a: [] }, revision: 8 });
  await waitFor('8');
  await cluster[Symbol.asyncDispose]();
  await until('the news', async () => {
    expect(await (await fetch(`${gateway.url}/a`)).text()).toBe('here');
    const text = await (await fetch(`${gateway.metricsUrl}/readyz?verbose`)).text();
    if (text.includes('the store is unavailable')) return true;
    await sleep(100);
    return undefined;
  });
  expect((await fetch(`${gateway.url}/readyz`)).status).toBe(200);
});

test('a service keeps its instances when its configuration changes, even without the store', async () => {
  captureWarnings();
  const { cluster, client } = await startStore();
  const settings = new ChangingSettings({ services: { a: [] } });
  const gateway = await startGateway(settings, { client });
  await startService({ service: 'a', store: client }, (_, response) => response.end('here'));
  expect(await (await fetch(`${gateway.url}/a`)).text()).toBe('here');
  await cluster.stop(1);
  for (const balance of ['random', 'round-robin'] as const) {
    settings.change({ services: { a: [] }, service: { balance } });
    expect(await (await fetch(`${gateway.url}/a`)).text()).toBe('here');
  }
});

test('a gateway that starts without the store uses the instances it knew before', async () => {
  captureWarnings();
  const { cluster, client } = await startStore();
  const directory = temporaryDirectory();
  const keep = join(directory, 'instances.json');
  const first = await startGateway({ services: { a: [] } }, { client, keep });
  await startService({ service: 'a', store: client }, (_, response) => response.end('here'));
  expect(await (await fetch(`${first.url}/a`)).text()).toBe('here');
  await first.close();
  await cluster.stop(1);
  const second = await startGateway({ services: { a: [] } }, { client, keep });
  expect(await (await fetch(`${second.url}/a`)).text()).toBe('here');
});
