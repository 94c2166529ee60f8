import { once } from 'node:events';
import { Metadata, status } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { clientOf, startEcho } from '../../../service/grpc-fixture.ts';
import { ChangingSettings, startGateway, untilIdle } from './gateway-fixture.ts';

const routed = (urls: readonly string[], revision = 1) => ({
  services: { 'echo.Echo': urls },
  service: { protocol: 'grpc' as const },
  revision,
});

test('gRPC calls reach their service with their metadata, and return its errors', async () => {
  const gateway = await startGateway(routed([(await startEcho('one')).url]));
  const { ask } = clientOf(gateway.url);
  const metadata = new Metadata();
  metadata.set('x-who', 'ann');
  expect(await ask('say')('hello', { metadata })).toBe('one hello ann');
  await expect(ask('say')('fail')).rejects.toMatchObject({ code: status.ALREADY_EXISTS, details: 'zu spät' });
  await expect(ask('missing')('x')).rejects.toMatchObject({ code: status.UNIMPLEMENTED });
  await expect(ask('say')('wait', { deadline: Date.now() + 300 })).rejects.toMatchObject({
    code: status.DEADLINE_EXCEEDED,
  });
  await untilIdle(gateway.url);
});

test("a service's immediate error reaches a caller that is still sending", async () => {
  const gateway = await startGateway(routed([(await startEcho('one')).url]));
  const { client } = clientOf(gateway.url);
  const metadata = new Metadata();
  metadata.set('x-who', 'intruder');
  for (let times = 0; times < 5; times++) {
    const call = client['talk']?.(metadata);
    call.write('x'.repeat(200_000));
    expect(await once(call, 'error')).toMatchObject([{ code: status.PERMISSION_DENIED, details: 'no' }]);
  }
});

test('a gRPC call may take longer than other requests, unless a timeout is configured', async () => {
  const settings = routed([(await startEcho('one')).url]);
  const free = await startGateway({ ...settings, route: { timeoutMs: 50, grpcTimeoutMs: 60_000 } });
  expect(await clientOf(free.url).ask('say')('late')).toBe('late');
  const limited = await startGateway({ ...settings, route: { timeoutMs: 50 } });
  await expect(clientOf(limited.url).ask('say')('wait')).rejects.toMatchObject({
    code: status.DEADLINE_EXCEEDED,
  });
});

test('both sides of a bidirectional stream can take turns', async () => {
  const gateway = await startGateway(routed([(await startEcho('one')).url]));
  const { client } = clientOf(gateway.url);
  const call = client['talk']?.();
  const received: string[] = [];
  call.write('a');
  for await (const word of call) {
    if (received.push(word) === 100) call.end();
    else if (received.length < 100) call.write(`a${received.length}`);
  }
  expect(received).toHaveLength(100);
  expect(received.at(-1)).toBe('A99');
});

test('a rejection by the gateway has a gRPC status code', async () => {
  const { server, url } = await startEcho('one');
  server.forceShutdown();
  const gateway = await startGateway(routed([url]));
  const { ask } = clientOf(gateway.url);
  await expect(ask('say')('x')).rejects.toMatchObject({
    code: status.UNAVAILABLE,
    details: expect.stringContaining('echo.Echo'),
  });
  const elsewhere = await startGateway({ services: { a: [url] } });
  await expect(clientOf(elsewhere.url).ask('say')('x')).rejects.toMatchObject({ code: status.UNIMPLEMENTED });
});

test('no call fails during a rolling replacement of the instances', async () => {
  const first = await startEcho('one');
  const settings = new ChangingSettings(routed([first.url]));
  const gateway = await startGateway(settings);
  const { ask } = clientOf(gateway.url);
  const responders = new Set<string>();
  const callers = Array.from({ length: 20 }, async () => {
    while (responders.size < 4) responders.add((await ask('say')('x')).split(' ')[0] ?? '');
  });
  const untilReceived = async (name: string): Promise<void> => {
    while (!responders.has(name)) await new Promise((resolve) => setTimeout(resolve, 5));
  };
  await untilReceived('one');
  let last = first;
  for (const [at, name] of ['two', 'three', 'four'].entries()) {
    const next = await startEcho(name);
    settings.change(routed([next.url], at + 2));
    await untilReceived(name);
    await new Promise<void>((resolve) => last.server.tryShutdown(() => resolve()));
    last = next;
  }
  await Promise.all(callers);
  expect([...responders]).toEqual(['one', 'two', 'three', 'four']);
});
