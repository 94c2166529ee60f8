import { expect, test } from 'vitest';
import { MACHINES } from '../../../../src/core/machine/root/versions/machines-requests.ts';
import { ReplicaCluster } from '../replica-cluster.ts';

test('dry runs that arrive together are all answered, in successive turns', () => {
  const cluster = new ReplicaCluster();
  cluster.tick(50);
  const { leader } = cluster;
  const callers = [9001, 9002, 9003];
  const body = { kind: 'dry-run', commands: [{ machine: 'kv', body: { kind: 'delete', key: 'a' } }] };
  cluster.give(
    leader,
    ...callers.map(
      (caller) =>
        ({ kind: 'query', caller, machine: MACHINES, body, consistency: 'stale', by: 'internal' }) as const,
    ),
  );
  cluster.tick(2);
  expect(leader.replies.filter(({ caller }) => callers.includes(caller))).toMatchObject(
    callers.map((caller) => ({ kind: 'result', caller, result: { outcomes: [{ kind: 'applied' }] } })),
  );
});
