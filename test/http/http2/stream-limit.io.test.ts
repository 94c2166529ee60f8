import { expect, onTestFinished, test } from 'vitest';
import { InstanceLink, type InstanceLinkPool } from '../../../src/http/sockets/instance-link.ts';
import { startPlainServer } from '../../apps/gateway/proxy/gateway-fixture.ts';
import { startHttp2 } from '../../apps/gateway/proxy/http2-fixture.ts';
import { until } from '../../support/until.ts';
import { bytes } from './http2-bytes.ts';
import { RecordedCalls, requestFor } from './paired-connections.ts';

const LIMITS = { connectMs: 60_000, answerHeadBytesMax: 65_536, idleConnectionMaxMs: 300_000 };

/** Sends `count` requests at once, each with its number as the body. */
function burst(url: string, count: number) {
  const links: InstanceLink[] = [];
  const hostPort = { address: '127.0.0.1', port: Number(new URL(url).port) };
  const pool: InstanceLinkPool = {
    streamsMax: undefined,
    connect: () => {
      const free = links.find((link) => link.canSendRequest);
      if (free !== undefined) return free;
      const link = new InstanceLink(hostPort, LIMITS, () => undefined, pool);
      links.push(link);
      return link;
    },
  };
  onTestFinished(() => {
    for (const link of links) link.close();
  });
  return Array.from({ length: count }, (_, at) => {
    const handler = new RecordedCalls();
    const exchange = pool.connect().sendRequest(requestFor('/', { method: 'POST', isEnd: false }), handler);
    exchange.body(bytes(String(at)), true);
    return { exchange, calls: handler.calls };
  });
}

test('a first burst above the stream limit of an instance loses no request, and sends no cancelled one', async () => {
  let streams = 0;
  const { url } = await startHttp2(
    (stream) => {
      streams++;
      stream.respond({ ':status': 200 });
      stream.pipe(stream);
    },
    { maxConcurrentStreams: 10 },
  );
  const requests = burst(url, 151);
  requests.pop()?.exchange.reset('cancelled');
  await until('all responses', () =>
    requests.every(({ calls }) => /^(?:end|reset)/.test(calls.at(-1) ?? '')),
  );
  expect(requests.map(({ calls }) => calls.slice(1))).toEqual(requests.map((_, at) => [`body ${at}`, 'end']));
  expect(streams).toBe(150);
});

test('requests that wait for the SETTINGS of an instance can be retried if it closes the connection', async () => {
  const requests = burst(await startPlainServer((socket) => socket.destroy()), 2);
  await until('both failures', () => requests.every(({ calls }) => calls.length > 0));
  expect(requests.map(({ calls }) => calls)).toEqual([['reset closed'], ['reset not-sent']]);
});
