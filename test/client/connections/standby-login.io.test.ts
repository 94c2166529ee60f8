/** All dials of a client share one login, but a standby dial's must not delay the others. */

import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { Login } from '../../../src/client/access/login.ts';

async function listen(handler: RequestListener): Promise<{ endpoint: string; open: () => Socket }> {
  const server = createServer(handler).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  return { endpoint: `127.0.0.1:${port}`, open: () => connect(port, '127.0.0.1') };
}

test("a dial does not wait for a standby dial's login at a stalled node, but reuses one that has succeeded", async () => {
  let logins = 0;
  const stalled = await listen(() => undefined);
  const healthy = await listen((_, response) => {
    logins++;
    response.end(JSON.stringify({ user: 'ann', token: `token-${logins}`, endsAt: '2999-01-01' }));
  });
  const login = new Login('ann', 'open');
  const forStandby = ({ endpoint, open }: typeof healthy): Promise<string> =>
    login.authorization(
      endpoint,
      Object.assign(() => open(), { isStandby: true }),
    );
  forStandby(stalled).catch(() => undefined);
  expect(await login.authorization(healthy.endpoint, healthy.open)).toBe('Bearer token-1');
  login.refused();
  expect(await forStandby(healthy)).toBe('Bearer token-2');
  expect(await login.authorization(healthy.endpoint, healthy.open)).toBe('Bearer token-2');
});
