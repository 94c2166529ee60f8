import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { createAuthority, issueCertificate } from '../../../../../src/lib/x509/issue-certificate.ts';
import { startGateway, startInstance } from '../../../../apps/gateway/proxy/gateway-fixture.ts';
import { until } from '../../../../support/until.ts';
import { start } from '../../../run-cli.ts';

interface Second {
  readonly revision: number;
  readonly routes: readonly { readonly requestsPerSecond: number }[];
}

test('the live view continues after the gateway restarts', async () => {
  const services = { a: [await startInstance((_, response) => response.end())] };
  const first = await startGateway({ services });
  for (let sent = 0; sent < 20; sent++) await (await fetch(`${first.url}/a`)).text();
  const top = start(['gateway', 'top', '--json', '--url', first.url]);
  const seconds = (): readonly Second[] =>
    top
      .stdout()
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as Second);
  await until('the first gateway', () => seconds().length > 0);
  await first.close();
  await until('the news that it is away', () => top.stderr().includes('"code":"UNREACHABLE"'));
  const second = await startGateway({ services, revision: 2 }, { port: Number(new URL(first.url).port) });
  await (await fetch(`${second.url}/a`)).text();
  await until('the second gateway', () => seconds().at(-1)?.revision === 2);
  // The new gateway's request counters are lower than the old gateway's.
  const rates = seconds().flatMap(({ routes }) => routes.map(({ requestsPerSecond }) => requestsPerSecond));
  expect(Math.min(...rates)).toBeGreaterThanOrEqual(0);
  expect(top.process.exitCode).toBeNull();
});

test('a certificate from an unknown CA is not mistaken for a gateway that is down', async () => {
  const certificate = issueCertificate(createAuthority({ name: 'Unknown' }), { hosts: ['127.0.0.1'] });
  const server = createServer(certificate).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const top = start(['gateway', 'top', '--once', '--url', `https://127.0.0.1:${port}`]);
  await once(top.process, 'close');
  expect(top.stderr()).toContain('its certificate was signed by an unknown CA');
  expect(top.stderr()).toContain('http://');
});
