import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { portsWithWaiting, InstanceLoads } from '../../../cluster/programs/instance-loads.ts';
import { readCpuTimes } from '../../../src/lib/platform/cpu-times.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';

test('the CPU time of a busy process increases', async () => {
  const [before = 0] = await readCpuTimes([process.pid]);
  expect(before).toBeGreaterThan(0);
  await until('more processor time', async () => {
    const endMs = performance.now() + 5;
    while (performance.now() < endMs);
    const [now = 0] = await readCpuTimes([process.pid]);
    return now > before;
  });
});

test.runIf(process.platform === 'linux')(
  'a port has waiting requests while its process does not read them',
  async () => {
    const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    expect(await portsWithWaiting()).not.toContain(port);
    const client = connect(port, '127.0.0.1');
    onTestFinished(() => {
      client.destroy();
      server.close();
    });
    const [socket] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
    client.write('GET / HTTP/1.1\r\n\r\n');
    await until('a request that waits', async () => (await portsWithWaiting()).has(port));
    socket[0].resume();
    await until('no request that waits', async () =>
      (await portsWithWaiting()).has(port) ? undefined : true,
    );
    socket[0].destroy();
  },
);

test('a slow scan holds for the seconds until the next one', async () => {
  using clock = StoppedClock.ofServers();
  let scans = 0;
  const loads = new InstanceLoads(async () => {
    clock.advance(300 + scans++);
    return new Set([80]);
  });
  const idle = [{ pid: 2 ** 22 + 1, port: 80 }];
  await loads.read(idle);
  for (let second = 0; second < 3; second++) {
    await loads.sampleWaiting(idle);
    clock.advance(1_000);
    expect(await loads.read(idle)).toEqual([1]);
  }
  expect(scans).toBe(1);
});
