import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { fetchStatus } from '../../cluster/node-http.ts';
import { listen } from '../service/fixture.ts';
import { until } from '../support/until.ts';

test('the status of an early release has empty counts', async () => {
  const status = { role: 'leader', term: 1 };
  const server = await listen((_, response) => response.end(JSON.stringify(status)));
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  expect(await until('a status', () => fetchStatus(`127.0.0.1:${port}`))).toEqual({ ...status, counts: {} });
});
