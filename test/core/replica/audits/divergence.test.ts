import { expect, test } from 'vitest';
import type { AnyMachine } from '../../../../src/core/machine/framework/machine.ts';
import { decodePayload } from '../../../../src/core/replica/audits/audit-payload.ts';
import { describeDivergence } from '../../../../src/core/replica/audits/state-audit.ts';
import { members, ReplicaCluster } from '../replica-cluster.ts';

const KEYS = 700;

/** Runs a machine that puts equal records on all nodes, and then what `differ` returns for its node. */
function diverged(
  differ: (id: number) => readonly (readonly [string, unknown])[],
  { cut = 0, resultOf = (_: number): unknown => null } = {},
): ReplicaCluster {
  const cluster = new ReplicaCluster();
  for (const id of members) {
    const machine: AnyMachine = {
      name: 'seats',
      parseCommand: (value) => ({ kind: 'parsed', value }),
      parseQuery: (value) => ({ kind: 'parsed', value }),
      apply: (records) => {
        for (let key = 0; key < KEYS; key++) records.put(`k${1000 + key}`, key);
        for (const [key, value] of differ(id)) {
          if (value === undefined) records.delete(key);
          else records.put(key, value);
        }
        return { result: resultOf(id), events: [] };
      },
      query: () => null,
    };
    cluster.node(id).machines = [machine];
    cluster.node(id).restart();
  }
  for (const id of members) cluster.introduce(id);
  cluster.tick(60);
  cluster.cut.add(cut);
  cluster.tick(60);
  cluster.command('seats', null, { id: cluster.open(), sequence: 1, ackedBelow: 1 });
  cluster.tick(80);
  return cluster;
}

function alarmsOf(cluster: ReplicaCluster, id: number): readonly string[] {
  return cluster.node(id).replica.status().divergences.map(describeDivergence);
}

test.each([
  [
    'a changed record',
    [
      ['k1600', -1],
      ['k1300', -1],
    ],
    'k1300',
  ],
  ['a missing record', [['k1256', undefined]], 'k1256'],
  ['a missing last record', [['k1699', undefined]], 'k1699'],
  ['an additional first record', [['a', 1]], 'a'],
] as const)('all nodes name the machine and the first differing key: %s', (_, changes, key) => {
  const cluster = diverged((id) => (id === 3 ? changes : []));
  for (const id of members)
    expect(cluster.node(id).replica.status().divergences).toContainEqual(
      expect.objectContaining({ node: 3, space: 'seats', key }),
    );
});

test('if all nodes differ, each raises the alarm and none stops', () => {
  const cluster = diverged((id) => [[`k1500-${id}`, id]]);
  for (const id of members) {
    expect(alarmsOf(cluster, id)).toEqual([
      expect.stringMatching(
        /node 1 .* node 2 and node 3, in the state machine seats, first at the key "k1500-1". No majority/,
      ),
    ]);
    expect(cluster.node(id).replica.isDiverged).toBe(false);
  }
});

test('two nodes that differ raise the alarm while the third is down', () => {
  const cluster = diverged((id) => [['k1001', id]], { cut: 3 });
  expect(alarmsOf(cluster, 1)).toEqual([
    expect.stringContaining('node 2, in the state machine seats, first at the key "k1001"'),
  ]);
});

test('results that differ are reported as such', () => {
  expect(
    alarmsOf(
      diverged(() => [], { resultOf: (id) => id }),
      1,
    ),
  ).toEqual([expect.stringContaining('in the results of commands')]);
});

test.each(['', 'null', '{"kind":"blocks"}', '{"kind":"records","block":0.5,"keys":[],"hashes":[]}'])(
  'the malformed payload %j is ignored',
  (text) => expect(decodePayload(text)).toBeUndefined(),
);
