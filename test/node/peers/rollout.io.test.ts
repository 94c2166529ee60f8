import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { command, defineMachine } from '../../../src/core/machine/framework/define-machine.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { InProcessCluster } from '../in-process-cluster.ts';

const counter = defineMachine({
  name: 'counter',
  commands: {
    add: command({
      fields: { name: field.key({ max: 10 }) },
      apply: (records, { name }) => {
        const value = (records.get<number>(name) ?? 0) + 1;
        records.put(name, value);
        return { result: value };
      },
    }),
  },
  queries: {},
});
const add = { kind: 'add', name: 'a' } as const;
const WITH = { machines: [counter] };

test('a state machine that only the leader runs is rejected until all nodes run it', async () => {
  await using cluster = await InProcessCluster.create(3);
  await Promise.all([1, 2, 3].map((id) => cluster.startNode(id, id === 1 ? WITH : {})));
  const endpoints = cluster.members.map(({ address }) => address);
  const client = connect(endpoints, { timeoutMs: 20_000 });
  try {
    await client.kv.put('k', 'v');
    if ((await cluster.leader()) !== 1) await client.leader.transfer(1);
    const refused = client.machine(counter).command(add);
    await expect(refused).rejects.toMatchObject({
      code: 'UNKNOWN_MACHINE',
      outcome: 'not-applied',
      message: expect.stringContaining('node 2 does not run it, node 3 does not run it') as string,
    });
    await client.kv.put('k', 'w');
    expect([...cluster.nodes.values()].map((node) => node.status().nodeId)).toHaveLength(3);
    for (const id of [2, 3]) {
      await cluster.stop(id);
      await cluster.startNode(id, WITH);
    }
    expect((await client.machine(counter).command(add)).result).toBe(1);
    await cluster.stop(3);
    expect((await client.machine(counter).command(add)).result).toBe(2);
  } finally {
    await client.close();
  }
});

test('the first command of a new cluster waits until its state machine is enabled', async () => {
  await using cluster = await InProcessCluster.create(3);
  await Promise.all([1, 2, 3].map((id) => cluster.startNode(id, WITH)));
  const client = connect(
    cluster.members.map(({ address }) => address),
    { timeoutMs: 20_000 },
  );
  try {
    expect((await client.machine(counter).command(add)).result).toBe(1);
  } finally {
    await client.close();
  }
});
