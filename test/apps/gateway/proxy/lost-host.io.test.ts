import type { ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { VanishingInstance } from '../../../service/vanishing-instance.ts';
import { startGateway, startInstance } from './gateway-fixture.ts';

test('requests to a dead host are soon retried on another instance', async () => {
  const instance = new VanishingInstance();
  const alive = await startInstance((_, response) => response.end('alive'));
  const gateway = await startGateway({
    services: { a: [`http://127.0.0.1:${await instance.start()}`, alive] },
  });
  const requestArrived = instance.nextOutput();
  const responses: Promise<string>[] = [];
  do responses.push(fetch(`${gateway.url}/a`).then((response) => response.text()));
  while ((await Promise.race([requestArrived, sleep(5, 'silent')])) === 'silent');
  await instance.vanish();
  expect(new Set(await Promise.all(responses))).toEqual(new Set(['alive']));
});

test('a slow response is accepted while its host is reachable', async () => {
  const held: ServerResponse[] = [];
  const slow = await startInstance(
    (_, response) => void held.push(response),
    // The instance responds only after the gateway has closed a probe's connection.
    (server) => server.on('connection', (socket) => socket.on('close', () => held.pop()?.end('slow'))),
  );
  const gateway = await startGateway({ services: { a: [slow] } });
  const response = await fetch(`${gateway.url}/a`, { method: 'POST', body: 'pay' });
  expect(await response.text()).toBe('slow');
});
