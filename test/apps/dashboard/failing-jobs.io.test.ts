import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { scanForFailingJobs, withFailingJobs } from '../../../src/apps/dashboard/sources/failing-jobs.ts';
import { readableQueues } from '../../../src/client/readable.ts';
import { clientOf } from '../../client/fixture.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { until } from '../../support/until.ts';

const BODY_BYTES = 200_000;

test.each([0, 3_600_000])(
  'the scan finds a job that is retried in %i ms, without its body',
  async (retryMs) => {
    await using cluster = await InProcessCluster.start(1);
    const sockets: Socket[] = [];
    const onSocket = (event: unknown): void => void sockets.push((event as { socket: Socket }).socket);
    subscribe('net.server.socket', onSocket);
    onTestFinished(() => void unsubscribe('net.server.socket', onSocket));
    const sentBytes = (): number => sockets.reduce((sum, socket) => sum + socket.bytesWritten, 0);
    const client = clientOf([cluster.address(1)]);
    const queue = client.queue('mail');
    await queue.send('x'.repeat(BODY_BYTES));
    for (const delayMs of [0, retryMs])
      for (const message of await queue.receive()) await message.giveBack({ delayMs, reason: 'no route' });
    const queues = await readableQueues(client, {});
    const before = sentBytes();
    expect(before).toBeGreaterThan(BODY_BYTES);
    scanForFailingJobs(client, queues);
    const failing = await until('the scan', () => withFailingJobs(client, queues)[0]?.failing);
    expect(failing).toEqual({ count: 1, reason: 'no route', unread: 0 });
    expect(sentBytes() - before).toBeLessThan(BODY_BYTES / 10);
  },
);
