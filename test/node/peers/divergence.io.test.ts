/** Nodes whose states must be equal, and one node whose state diverges. */

import { expect, test } from 'vitest';
import { defineMachine } from '../../../src/core/machine/framework/define-machine.ts';
import type { AnyMachine } from '../../../src/core/machine/framework/machine.ts';
import { connect } from '../../../src/index.ts';
import { until } from '../../support/until.ts';
import { Disks, leaderOf, putAndClose } from '../disks.ts';
import { TestSession } from '../in-process-cluster.ts';
import { RawClient } from '../raw-client.ts';

/** A state machine that stores a node-specific value: the kind of bug that a state audit must detect. */
function partial(value: string): AnyMachine {
  return defineMachine({
    name: 'partial',
    commands: {
      set: {
        parse: () => ({}),
        apply: (records) => {
          records.put('value', value);
          return { result: null };
        },
      },
    },
    queries: { get: { parse: () => ({}), answer: (records) => records.get('value') } },
  });
}

test('a node whose state diverges from the others stops, and is rebuilt on request', async () => {
  await using disks = await Disks.create(3);
  const limits = { auditTicks: 20 };
  const start = (id: number, value: string, more = {}): ReturnType<Disks['start']> =>
    disks.start(id, { limits, machines: [partial(value)], ...more });
  const [one, two, three] = await Promise.all([start(1, 'same'), start(2, 'same'), start(3, 'other')]);
  const client = await RawClient.open((await leaderOf([one, two, three])).address);
  const session = await TestSession.open(client);
  // The leader rejects the command with TOO_BUSY until every member has reported that it runs the state machine.
  await until('the machine is enabled', async () => {
    const { kind } = await session.ask('partial', { kind: 'set' });
    return kind === 'result' || undefined;
  });
  client.close();
  const message = expect.stringContaining('in the state machine partial, first at the key "value"');
  expect(await three.stopped).toMatchObject({ kind: 'failed', code: 'STATE_CORRUPT', message });
  for (const node of [one, two]) {
    await until(
      'it is named',
      () => node.status().alarms.some(({ message }) => message.includes('node 3')) || undefined,
    );
  }
  await expect(start(3, 'same')).rejects.toMatchObject({ code: 'STATE_CORRUPT' });
  const rebuilt = await start(3, 'same', { rebuild: true });
  await putAndClose(await leaderOf([one, two, rebuilt]), 5);
  await until(
    'no divergence',
    () => [one, two, rebuilt].every((node) => node.status().alarms.length === 0) || undefined,
  );
  await rebuilt.stop();
  await (await start(3, 'same')).stop();
});

test('if all nodes differ, rebuilding the followers gives them the state of the leader', async () => {
  await using disks = await Disks.create(3);
  const start = (id: number, more = {}): ReturnType<Disks['start']> =>
    disks.start(id, { limits: { auditTicks: 20 }, machines: [partial(`of ${id}`)], ...more });
  const nodes = await Promise.all([start(1), start(2), start(3)]);
  const leader = await leaderOf(nodes);
  await using client = connect(leader.address);
  await client.machine('partial').command({ kind: 'set' });
  await until('every node raises the alarm, and has compacted its log', () =>
    nodes.every((node) => {
      const { alarms, firstIndex } = node.status();
      return firstIndex > 1 && alarms.some(({ message }) => message.includes('"value". No majority agrees'));
    }),
  );
  const running = [leader];
  for (const node of nodes.filter((each) => each !== leader)) {
    const { nodeId } = node.status();
    await node.stop();
    const rebuilt = await start(nodeId, { rebuild: true });
    await until('it has a state again', () => rebuilt.status().appliedIndex > 0);
    running.push(rebuilt);
  }
  await until('no divergence', async () => {
    await client.kv.put('audited', 'again');
    return running.every((node) => node.status().alarms.length === 0);
  });
  const read = async (from: number): Promise<unknown> =>
    (await client.machine('partial').query({ kind: 'get' }, { from })).result;
  expect(new Set(await Promise.all([1, 2, 3].map(read))).size).toBe(1);
});
