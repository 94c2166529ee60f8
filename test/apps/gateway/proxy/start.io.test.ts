import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freePorts } from '../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { startGateway, TIMEOUT_MS } from './gateway-fixture.ts';

test('a request that arrives right after the port opens gets a response', async () => {
  const directory = temporaryDirectory();
  const keep = join(directory, 'instances.json');
  // A large file makes the gateway's startup slow.
  await writeFile(keep, `{}${' '.repeat(50_000_000)}`);
  const [port = 0] = await freePorts(1);
  const starting = startGateway({ services: {} }, { keep, port });
  const status = await until('an open port', async () => {
    const response = fetch(`http://127.0.0.1:${port}/livez`, { signal: AbortSignal.timeout(TIMEOUT_MS / 2) });
    return response.then(
      (response) => response.status,
      (error: Error) => (error.name === 'TimeoutError' ? 0 : undefined),
    );
  });
  expect(status).toBe(200);
  await starting;
});

async function statusAt(origin: string, path: string): Promise<number> {
  return (await fetch(`${origin}${path}`)).status;
}

test.each(['given', 'free'])('internal pages are only on a separate port, which is %s', async (kind) => {
  const [port = 0] = await freePorts(1);
  const { url, metricsUrl = '' } = await startGateway(
    { services: {} },
    kind === 'given' ? { metricsPort: port } : {},
  );
  const metricsPort = kind === 'given' ? port : new URL(metricsUrl).port;
  for (const path of ['/metrics', '/_kvorum/gateway', '/_kvorum/figures', '/readyz?verbose']) {
    expect([path, await statusAt(url, path)]).toEqual([path, 404]);
    expect([path, await statusAt(`http://127.0.0.1:${metricsPort}`, path)]).toEqual([path, 200]);
  }
  expect(await statusAt(url, '/readyz')).toBe(200);
  expect(await statusAt(`http://127.0.0.1:${metricsPort}`, '/orders')).toBe(404);
});
