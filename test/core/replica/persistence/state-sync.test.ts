import { expect, test } from 'vitest';
import { createRoot } from '../../../../src/core/machine/root/root.ts';
import { createKv } from '../../../../src/core/machine/store/kv/kv.ts';
import { bootstrapConfiguration } from '../../../../src/core/raft/configuration.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import { Replica } from '../../../../src/core/replica/replica.ts';
import { REPLICA_LIMITS, type ReplicaLimits } from '../../../../src/core/replica/shared/config.ts';
import type { DiskCapacity, Input } from '../../../../src/core/replica/shared/input.ts';
import { SeededRandom } from '../../../../src/lib/base/seeded-random.ts';
import { msgpackCodec } from '../../../../src/lib/codec/msgpack-codec.ts';
import { sha256Digest } from '../../../../src/lib/codec/sha256-digest.ts';
import { nodeConfig } from '../../../../src/testing/simulation/nodes/node-config.ts';
import { drawSwarm } from '../../../../src/testing/simulation/swarm.ts';

function replicaWith(changes: Partial<ReplicaLimits>): Replica {
  const swarm = drawSwarm(new SeededRandom(1), { nodes: 1, faults: [] });
  return new Replica({
    config: { ...nodeConfig(1, swarm), ...changes },
    root: createRoot([createKv()]),
    codec: msgpackCodec,
    digest: sha256Digest,
    random: new SeededRandom(1),
    restored: {
      hardState: { term: 0, vote: undefined },
      base: { index: 0, term: 0 },
      entries: [],
      tree: new RecordTree(),
      applied: { index: 0, term: 0 },
      configuration: bootstrapConfiguration([{ id: 1, address: '', incarnation: '' }]),
    },
  });
}

/** Runs turns, with a put in every tenth. Returns how often the state was synced. */
function run(replica: Replica, from: number, to: number, first: readonly Input[] = []): number {
  let syncs = 0;
  let next: Input[] = [...first];
  for (let turn = from; turn < to; turn++) {
    const put = { kind: 'put', key: `k${turn}`, value: new Uint8Array(1_000), previous: false };
    const command = { machine: 'kv', body: put, session: undefined };
    const inputs: Input[] = [{ kind: 'tick' }, ...next];
    if (turn % 10 === 0) inputs.push({ kind: 'command', caller: turn, command, by: 'internal' });
    const output = replica.turn(inputs, { monotonicMs: turn, wallMs: turn });
    next = output.write === undefined ? [] : [{ kind: 'written', write: output.write.id }];
    if (!output.syncState) continue;
    syncs++;
    next.push({ kind: 'state-synced', index: replica.status().appliedIndex });
  }
  return syncs;
}

test('the state is not synced repeatedly for a log that cannot be compacted', () => {
  const replica = replicaWith({ logEntriesMax: 5, logEntriesKept: 20 });
  const syncs = run(replica, 0, 400);
  const { firstIndex, lastIndex } = replica.status();
  expect(lastIndex - firstIndex).toBeGreaterThanOrEqual(19);
  expect(lastIndex - firstIndex).toBeLessThan(23);
  // Once the log contains more entries than compaction retains, there is a sync for every third entry.
  expect(syncs).toBeLessThan(15);
});

test('on a nearly full disk the state is synced early, so that the log can be compacted', () => {
  const limits = { logEntriesMax: 1_000, logEntriesKept: 900 };
  const replica = replicaWith(limits);
  const entries = (): number => replica.status().lastIndex - replica.status().firstIndex;
  expect(run(replica, 0, 900)).toBe(0);
  expect(entries()).toBeGreaterThan(40);
  expect(run(replica, 900, 1_100, [{ kind: 'disk-space', diskSpace: 'low' }])).toBeGreaterThan(0);
  expect(entries()).toBeLessThan(15);
});

/** Puts 1 MiB in each turn while a sync of the state is in progress. Returns how many syncs were started. */
function stepsAt(diskSpace: DiskCapacity): number {
  const replica = replicaWith(REPLICA_LIMITS);
  run(replica, 0, 100);
  let next: readonly Input[] = [{ kind: 'disk-space', diskSpace }];
  let session: { readonly id: number } | undefined;
  let steps = 0;
  for (let turn = 100; turn < 200; turn++) {
    const put = { kind: 'put', key: `k${turn}`, value: new Uint8Array(2 ** 20), previous: false };
    const command =
      session === undefined
        ? { machine: 'sessions', body: { kind: 'open', ttlMs: 60_000 }, session: undefined }
        : { machine: 'kv', body: put, session: { id: session.id, sequence: turn, ackedBelow: turn } };
    const inputs: readonly Input[] = [
      { kind: 'tick' },
      { kind: 'command', caller: turn, command, by: 'internal' },
      ...next,
    ];
    const output = replica.turn(inputs, { monotonicMs: turn, wallMs: turn });
    next = output.write === undefined ? [] : [{ kind: 'written', write: output.write.id }];
    for (const reply of output.replies)
      if (reply.kind === 'result') session ??= reply.result as { readonly id: number };
    if (output.syncState) steps++;
  }
  expect(replica.status().stateBytes).toBeGreaterThan(50 * 2 ** 20);
  return steps;
}

test('on a disk with little space, the state is stored in small steps', () => {
  expect(stepsAt('ample')).toBeLessThan(2);
  expect(stepsAt('tight')).toBeGreaterThan(5);
});
