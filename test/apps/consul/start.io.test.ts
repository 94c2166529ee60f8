import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../support/free-ports.ts';
import { ConsulFixture } from './consul-fixture.ts';

test('an agent that cannot open its DNS port also closes its HTTP port', async () => {
  const fixture = await ConsulFixture.start();
  onTestFinished(() => fixture.close());
  const [port = 0, dns = 0] = await freePorts(2);
  const hostPort = { address: '127.0.0.1', port: dns };
  await fixture.agent({ dns: { hostPort } });
  const second = fixture.agent({ dns: { hostPort }, http: { address: '127.0.0.1', port } });
  await expect(second).rejects.toMatchObject({ code: 'PORT_IN_USE' });
  await expect(fetch(`http://127.0.0.1:${port}/`)).rejects.toThrow('fetch failed');
});
