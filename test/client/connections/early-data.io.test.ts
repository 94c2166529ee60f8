/** A client sends its hello, and the request for a session, with the WebSocket handshake. */

import { expect, test } from 'vitest';
import { EARLY_DATA_HEADER } from '../../../src/wire/wire-limits.ts';
import { run } from '../../cli/run-cli.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { RawClient } from '../../node/raw-client.ts';
import { until } from '../../support/until.ts';
import { clientOf, setUp } from '../fixture.ts';

test.each([undefined, 'cut-before', 'cut-after', 'TOO_BUSY', 'NOT_LEADER'] as const)(
  'a first put applies once if its early request for a session meets the fault %s',
  async (fault) => {
    const { cluster } = await setUp(2);
    cluster.takesEarlyData = true;
    let commands = 0;
    cluster.fault = ({ kind }) => (kind === 'command' && ++commands === 1 ? fault : undefined);
    await clientOf([cluster.node(2).address]).kv.put('a', '1');
    expect(cluster.version('a')).toBe(1);
    expect(cluster.sessions).toBe(fault === 'cut-after' ? 2 : 1);
  },
);

test('a first put that is resent after its early session has ended does not apply again', async () => {
  const { cluster } = await setUp(2);
  cluster.takesEarlyData = true;
  let puts = 0;
  cluster.fault = (frame) => {
    if (frame.kind !== 'command' || frame.session === undefined) return undefined;
    if (++puts === 1) return 'cut-after';
    if (puts === 2) cluster.timeMs += 3_600_000;
    return undefined;
  };
  const put = clientOf([cluster.node(2).address]).kv.put('a', '1');
  await expect(put).rejects.toMatchObject({ code: 'SESSION_EXPIRED', outcome: 'unknown' });
  expect(cluster.version('a')).toBe(1);
});

test('a client opens its session as usual at a leader that ignores early data', async () => {
  const { cluster } = await setUp(2);
  await clientOf([cluster.node(2).address]).kv.put('a', '1');
  expect(cluster.sessions).toBe(1);
});

test('a client that only reads opens no session', async () => {
  const { cluster } = await setUp(2);
  cluster.takesEarlyData = true;
  await clientOf([cluster.node(2).address]).kv.get('a');
  expect(cluster.sessions).toBe(0);
});

test("another cluster at the leader's address opens no session", async () => {
  await using foreign = await InProcessCluster.start(1);
  await foreign.leader();
  const { cluster } = await setUp(2);
  cluster.clusterId = 'own';
  cluster.advertised = [foreign.address(1), cluster.node(2).address];
  const events: string[] = [];
  const client = clientOf([cluster.node(2).address], { onConnection: ({ kind }) => events.push(kind) });
  client.kv.put('a', '1').catch(() => undefined);
  await until('the refusal', () => events.includes('unreachable'));
  // This write commits after whatever the other client has caused.
  await clientOf([foreign.address(1)]).kv.put('a', '1');
  expect(foreign.nodes.get(1)!.status().sessions).toBe(1);
});

test('a node closes only the connection whose early data is invalid', async () => {
  await using cluster = await InProcessCluster.start(1);
  for (const data of ['', '!', 'AAAA', '/'.repeat(400)])
    await new RawClient(cluster.address(1), '/client', { [EARLY_DATA_HEADER]: data }).end();
  // This hello is too large for early data.
  await clientOf([cluster.address(1)], { name: '€'.repeat(250) }).kv.put('a', '1');
});

test('the session of a command is closed, although the command does not wait for that', async () => {
  await using cluster = await InProcessCluster.start(1);
  await cluster.leader();
  expect((await run(['put', 'a', '1', '--endpoints', cluster.address(1)])).stdout).toContain('revision');
  const wait = { what: 'the end of the session, well before it expires', timeoutMs: 30_000 };
  await until(wait, () => cluster.nodes.get(1)!.status().sessions === 0);
});
