import { expect, test } from 'vitest';
import { PlainClient, startGateway, startInstance } from './gateway-fixture.ts';

const ask = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`;

test('a gateway at its connection limit serves health checks, and responds to other requests with 503', async () => {
  const services = { a: [await startInstance((_, response) => void response.end('fine'))] };
  const gateway = await startGateway({ services }, { limits: { connectionsMax: 20 } });
  const early = Array.from({ length: 20 }, () => new PlainClient(gateway.url).send(ask('/a')));
  for (const client of early) expect(await client.until('fine')).toContain(' 200 ');
  for (let round = 0; round < 5; round++) {
    // Connections that send nothing do not use up the reserved slots.
    const silent = Array.from({ length: 5 }, () => new PlainClient(gateway.url));
    expect(await new PlainClient(gateway.url).send(ask('/livez')).untilClosed()).toContain(' 200 ');
    expect(await (await fetch(`${gateway.metricsUrl}/metrics`)).text()).toContain('\nkvorum_');
    const refused = await new PlainClient(gateway.url).send(ask('/a')).untilClosed();
    expect(refused).toMatch(/^HTTP\/1\.1 503 [^]*retry-after: 1[^]*"too-busy"/i);
    for (const { socket } of silent) socket.destroy();
  }
  expect(await early[0]?.send(ask('/a')).until(/fine[^]*fine/)).toContain(' 200 ');
});
