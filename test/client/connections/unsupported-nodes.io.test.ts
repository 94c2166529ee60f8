/** A client and nodes whose protocol version is below its minimum, or below that of a request. */

import { expect, onTestFinished, test } from 'vitest';
import { builtInMachineClient } from '../../../src/client/machine-client.ts';
import { part, type Requests } from '../../../src/core/machine/framework/requests.ts';
import { BUILT_IN_REQUESTS } from '../../../src/core/machine/root/built-in-requests.ts';
import { MACHINES } from '../../../src/core/machine/root/versions/machines-requests.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from '../../../src/lib/base/version.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { until } from '../../support/until.ts';
import { clientOf, refusingEndpoint } from '../fixture.ts';
import { ScriptedCluster } from '../scripted-cluster.ts';

const REFUSAL = {
  code: 'CONFIG_INVALID',
  message: expect.stringContaining('older than release 0.24'),
  advice: expect.stringMatching(/Stop all nodes.*first upgrade them to 0\.24.*client of their release/),
};

async function start(size: number, protocol: number | undefined): Promise<ScriptedCluster> {
  const cluster = await ScriptedCluster.start(size);
  onTestFinished(() => cluster.close());
  cluster.protocol = protocol;
  return cluster;
}

test.each([undefined, PROTOCOL_VERSION_MIN - 1])(
  'nodes with the protocol %s are refused without waiting for a deadline, and get no request',
  async (protocol) => {
    const cluster = await start(2, protocol);
    const client = clientOf([...cluster.endpoints, await refusingEndpoint()], { timeoutMs: 3_600_000 });
    await expect(client.kv.put('a', '1')).rejects.toMatchObject({ ...REFUSAL, outcome: 'not-applied' });
    await expect(client.watch({ key: 'a' }).next()).rejects.toMatchObject(REFUSAL);
    await expect(client.status(cluster.node(1).address)).rejects.toMatchObject(REFUSAL);
    expect(cluster.seen.filter(({ frame }) => frame.kind !== 'hello')).toEqual([]);
  },
);

test.each(['first', 'last'])(
  'an unsupported node as the %s endpoint fails no call, even while the other node restarts',
  async (position) => {
    const [unsupported, own] = await Promise.all([
      start(1, PROTOCOL_VERSION_MIN - 1),
      start(1, PROTOCOL_VERSION_MIN),
    ]);
    const endpoints = [...unsupported.endpoints, ...own.endpoints];
    const reasons: string[] = [];
    const client = clientOf(position === 'first' ? endpoints : endpoints.toReversed(), {
      onConnection: (event) => 'reason' in event && reasons.push(event.reason),
    });
    await client.kv.put('a', '1');
    await own.node(1).stop();
    reasons.length = 0;
    const put = client.kv.put('a', '2');
    await until('several rounds', () => reasons.filter((each) => each.includes('older than')).length > 2);
    await own.node(1).restart();
    expect(await put).toMatchObject({ version: 2 });
  },
);

test('a client works with nodes of the minimum protocol', async () => {
  await using cluster = await InProcessCluster.create(1);
  await cluster.startNode(1, { protocol: PROTOCOL_VERSION_MIN });
  const client = clientOf(cluster.endpoints);
  const watch = client.watch({ key: 'a', fromRevision: (await client.kv.put('a', '1')).revision });
  expect((await watch.next()).value?.text()).toBe('1');
  expect(await client.status(cluster.address(1))).toMatchObject({ clusterVersion: PROTOCOL_VERSION_MIN });
});

/** Declares a built-in state machine that is new in this release, until the test ends. */
function declareNewMachine(): Requests {
  const name = 'kvorum-note';
  const declared = BUILT_IN_REQUESTS as Map<string, Requests>;
  const [commands, queries] = [
    { write: { needs: part('write', 'notes') } },
    { read: { needs: part('read', 'notes') } },
  ];
  const requests = { name, since: PROTOCOL_VERSION, commands, queries };
  declared.set(name, requests);
  onTestFinished(() => void declared.delete(name));
  return requests;
}

test.each([
  [PROTOCOL_VERSION_MIN, 'VERSION_UNSUPPORTED'],
  [PROTOCOL_VERSION, 'BAD_REQUEST'],
])('a new request that a node of protocol %i cannot parse fails with %s', async (protocol, code) => {
  const requests = declareNewMachine();
  const cluster = await start(1, protocol);
  const client = clientOf(cluster.endpoints);
  await client.kv.put('a', '1');
  cluster.fault = (frame) =>
    (frame.kind === 'command' && frame.session !== undefined) || frame.kind === 'query'
      ? 'BAD_REQUEST'
      : undefined;
  const notes = builtInMachineClient(client.channel, requests);
  await expect(notes.command({ kind: 'write' })).rejects.toMatchObject({ code });
  await expect(notes.query({ kind: 'read' })).rejects.toMatchObject({ code });
  const commands = [{ machine: requests.name, body: { kind: 'write' } }];
  await expect(client.machine(MACHINES).query({ kind: 'dry-run', commands })).rejects.toMatchObject({ code });
  await expect(client.kv.put('a', '2')).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  await expect(client.kv.get('a')).rejects.toMatchObject({ code: 'BAD_REQUEST' });
});
