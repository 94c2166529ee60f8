/** The dashboard behind real nginx, with the headers that the manual asks for. */

import { expect, test } from 'vitest';
import { send, serve } from '../../apps/dashboard/dashboard-fixture.ts';
import { setUpNodes } from '../../node/set-up-nodes.ts';
import { OpenRequest } from '../../stress/permissions/access/open-request.ts';
import { until } from '../../support/until.ts';
import { ExternalProxy } from './external-proxy.ts';

const PUT = { kind: 'put', key: 'a', value: 'through nginx', ifRevision: 0, keepTtl: false };

test.for([true, false])(
  'behind nginx without authentication, trustedNetwork: %s decides who is served',
  async (trustedNetwork) => {
    const { cluster, client } = await setUpNodes(1);
    const { url } = await serve(cluster, { trustedNetwork });
    await using nginx = await ExternalProxy.create(
      'nginx',
      `events {} http { server { listen 8080; location / { proxy_pass ${url}; proxy_buffering off;
      proxy_set_header Host $http_host; proxy_set_header X-Forwarded-For $remote_addr; } } }`,
    );
    nginx.start();
    const status = await until('nginx', async () => (await nginx.ask('GET', '/')).status || undefined);
    const proxied = `http://127.0.0.1:${nginx.port}`;
    expect([status, (await send(proxied, PUT))[0]]).toEqual(trustedNetwork ? [200, 200] : [403, 403]);
    expect((await client.kv.get('a'))?.text()).toBe(trustedNetwork ? PUT.value : undefined);
    if (trustedNetwork)
      await new OpenRequest(proxied, 'GET /events?view=keys&key=a', {}).follow(/through nginx/);
  },
);
