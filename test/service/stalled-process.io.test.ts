import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { Deadlines } from '../../src/client/calls/deadlines.ts';
import { CallDeadline } from '../../src/http/forwarding/call-deadline.ts';
import { RunningTimer } from '../../src/http/sockets/running-timer.ts';
import { Deadline } from '../../src/lib/process/deadline.ts';

const CLOCKS: Readonly<Record<string, (onOver: () => void) => void>> = {
  'a gateway that waits for an answer': (onOver) => {
    // oxlint-disable-next-line no-new -- it starts its own timer
    new CallDeadline(
      { startMs: performance.now(), rpc: undefined, head: { fields: [] } },
      { timeoutMs: 20 },
      { onTimeout: onOver, onQuiet: () => undefined },
    );
  },
  'a service that calls another one': (onOver) =>
    new Deadline(20).signal.addEventListener('abort', onOver, { once: true }),
  'a gateway that asks an instance how it is': (onOver) => {
    // oxlint-disable-next-line no-new -- it starts its own timer
    new RunningTimer(20, onOver);
  },
  'a client of the store': (onOver) => {
    const deadlines: Deadlines = new Deadlines(() => {
      onOver();
      return Infinity;
    });
    deadlines.add(performance.now() + 20);
  },
};

function stall(ms: number): void {
  for (const endMs = performance.now() + ms; performance.now() < endMs;);
}

test.each(Object.keys(CLOCKS))(
  'after a process stall, %s reads pending data before it times out',
  async (name) => {
    const server = createServer();
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const near = connect((server.address() as AddressInfo).port, '127.0.0.1');
    const [far] = (await once(server, 'connection')) as [Socket];
    const order: string[] = [];
    near.on('data', () => order.push('answer'));
    await new Promise<void>((resolve) => {
      CLOCKS[name]?.(() => {
        order.push('over');
        resolve();
      });
      far.write('answer');
      stall(60);
    });
    expect(order).toEqual(['answer', 'over']);
    near.destroy();
    server.close();
  },
);

test('after a gateway was suspended, an instance gets several I/O rounds before the timeout fires', async () => {
  const order: string[] = [];
  await new Promise<void>((resolve) => {
    // oxlint-disable-next-line no-new -- it starts its own timer
    new RunningTimer(20, () => {
      order.push('over');
      resolve();
    });
    const exchange = (): void => {
      if (order.push('read and write') < 5) setImmediate(exchange);
    };
    setImmediate(exchange);
    stall(60);
  });
  expect(order).toEqual([...Array.from({ length: 5 }, () => 'read and write'), 'over']);
});
