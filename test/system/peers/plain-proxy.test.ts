/** The access test of a gateway's public port behind real nginx, whose bare `proxy_pass` makes every caller look local. */

import { expect, test } from 'vitest';
import { start } from '../../cli/run-cli.ts';
import { setUpNodes } from '../../node/set-up-nodes.ts';
import { INTERNAL_PATHS } from '../../stress/permissions/access/internal-paths.ts';
import { MARKER } from '../../stress/permissions/access/matrix.ts';
import { OpenRequest } from '../../stress/permissions/access/open-request.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { ExternalProxy } from './external-proxy.ts';

test("nginx with a bare proxy_pass publishes a loopback gateway's health checks and documentation, and no internal page", async () => {
  const { client } = await setUpNodes(1);
  await client.kv.put('private', MARKER);
  const options = { endpoints: client.endpoints, cwd: temporaryDirectory() };
  const gateway = start('gateway start --port 0 --notice 0s --log off --json'.split(' '), options);
  const { url, metricsUrl } = JSON.parse(
    await until('the gateway', () => /^.*\n/.exec(gateway.stdout())?.[0]),
  );
  await using nginx = await ExternalProxy.create(
    'nginx',
    `events {} http { server { listen 8080; location / { proxy_pass ${url}; proxy_buffering off; } } }`,
  );
  nginx.start();
  await until('nginx', async () => (await nginx.ask('GET', '/readyz')).status === 200);

  for (const path of ['/livez', '/docs', '/_kvorum/docs'])
    expect([path, (await nginx.ask('GET', path)).status]).toEqual([path, 200]);
  for (const path of INTERNAL_PATHS) {
    const { status } = await new OpenRequest(`http://127.0.0.1:${nginx.port}`, `GET ${path}`, {}).finish(/./);
    expect([path, status]).toEqual([path, 404]);
  }
  expect((await nginx.ask('POST', '/_kvorum/act')).status).toBe(404);
  await new OpenRequest(metricsUrl, 'GET /_kvorum/events?view=keys&key=private', {}).follow(
    new RegExp(MARKER),
  );
});
