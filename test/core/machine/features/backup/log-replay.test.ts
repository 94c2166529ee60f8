import { expect, test } from 'vitest';
import { backup } from '../../../../../src/core/machine/features/backup/backup.ts';
import type { AnyMachine } from '../../../../../src/core/machine/framework/machine.ts';
import { packBatch } from '../../../../../src/core/machine/root/batch/batch-requests.ts';
import type { Replica } from '../../../../../src/core/replica/replica.ts';
import type { ReplicaReply } from '../../../../../src/core/replica/shared/output.ts';
import { decodeLogChunks } from '../../../../../src/node/backup/log-chunk.ts';
import { walletV0, walletV1, walletV2 } from '../../../../testing/simulation/faults/wallet-upgrade.ts';
import { members, put, ReplicaCluster } from '../../../replica/replica-cluster.ts';
import { recordsOf, ReplayedLog } from './replayed-log.ts';

class Production {
  readonly cluster = new ReplicaCluster();
  readonly #builtIn = [...this.cluster.node(1).machines.slice(1), backup];
  readonly #session: number;
  #sequence = 0;

  constructor(...machines: readonly AnyMachine[]) {
    this.deploy(...machines);
    this.#session = this.cluster.open();
  }

  get replica(): Replica {
    return this.cluster.leader.replica;
  }

  deploy(...machines: readonly AnyMachine[]): void {
    for (const id of members) {
      this.cluster.node(id).machines = [...this.#builtIn, ...machines];
      this.cluster.node(id).restart();
      this.cluster.introduce(id);
    }
    this.cluster.tick(80);
  }

  send(machine: string, body: unknown): ReplicaReply {
    const sequence = ++this.#sequence;
    const reply = this.cluster.command(machine, body, { id: this.#session, sequence, ackedBelow: sequence });
    expect(reply).toMatchObject({ kind: 'result' });
    return reply;
  }
}

const keysIn = (records: ReadonlyMap<string, unknown>): string =>
  [...records.keys()].flatMap((key) => (key.startsWith('kv/') ? [key.slice(3)] : [])).join('');
const value = new Uint8Array([1]);

test('a replay stops at each revision of one entry: after its expiry, and after each write of its batch', async () => {
  const production = new Production();
  const log = await ReplayedLog.begin(production.replica);
  production.send('kv', { kind: 'put', key: 't', value, ttlMs: 50 });
  const { revision, appliedIndex } = production.replica.status();
  // A longer pause would be a stall, which log time skips.
  production.cluster.stop(100);
  const writes = [
    { kind: 'put', key: 'a', value },
    { kind: 'delete', key: 'missing' },
    { kind: 'put', key: 'b', value },
    { kind: 'delete', key: 'a' },
    { kind: 'put', key: 'c', value },
  ] as const;
  production.send('kv', packBatch(writes));
  expect(production.replica.status()).toMatchObject({
    revision: revision + 5,
    appliedIndex: appliedIndex + 1,
  });
  log.ship(production.replica);
  for (const [later, keys] of ['t', '', 'a', 'ab', 'b', 'bc'].entries()) {
    const records = await log.restore([], { revision: revision + later });
    expect([keysIn(records), records.get('root/state')]).toMatchObject([
      keys,
      { revision: revision + later },
    ]);
  }
  expect(await log.restore([])).toEqual(recordsOf(production.replica));
});

test('a replay stops at each revision inside a batch of plain puts', async () => {
  const production = new Production();
  const log = await ReplayedLog.begin(production.replica);
  const { revision } = production.replica.status();
  const keys = 'abcdefghijkl';
  production.send('kv', packBatch(Array.from(keys, (key) => ({ kind: 'put', key, value }))));
  log.ship(production.replica);
  for (let count = 0; count <= keys.length; count++)
    expect(keysIn(await log.restore([], { revision: revision + count }))).toBe(keys.slice(0, count));
});

test('a replay to a time includes the commands up to that time, and ignores overlapping chunks', async () => {
  const production = new Production();
  const log = await ReplayedLog.begin(production.replica);
  const times = ['a', 'b', 'c'].map((key) => {
    production.cluster.tick(3);
    production.send('kv', put(key));
    log.ship(production.replica);
    return production.cluster.nowMs;
  });
  log.chunks.splice(2, 0, ...log.chunks.slice(0, 2));
  const wallMs = times[1]!;
  expect(keysIn(await log.restore([], { wallMs }))).toBe('ab');
  expect(keysIn(await log.restore([], { wallMs: wallMs - 1 }))).toBe('a');
  expect(await log.restore([])).toEqual(recordsOf(production.replica));
  log.chunks.splice(0, 3);
  await expect(log.restore([])).rejects.toMatchObject({ code: 'BACKUP_CORRUPT' });
});

test('a replay follows the versions and migrations of a custom state machine, and names missing code', async () => {
  const production = new Production(walletV0);
  const log = await ReplayedLog.begin(production.replica);
  for (const next of [walletV1, walletV2, undefined]) {
    production.send(walletV0.name, { kind: 'pay', who: 'ann', euros: 3 });
    log.ship(production.replica);
    if (next !== undefined) production.deploy(next);
  }
  expect(await log.restore([walletV2])).toEqual(recordsOf(production.replica));
  await expect(log.restore([])).rejects.toThrow(`the log needs the state machine ${walletV0.name}`);
  await expect(log.restore([walletV1])).rejects.toThrow('the given module has only version 1');
});

test('a replay with a module that creates other revisions than the cluster fails', async () => {
  const production = new Production(walletV2);
  const log = await ReplayedLog.begin(production.replica);
  production.send(walletV2.name, { kind: 'pay', who: 'ann', euros: 3 });
  log.ship(production.replica);
  const silent = { ...walletV2, apply: () => ({ result: null, events: [] }) };
  await expect(log.restore([silent])).rejects.toThrow('but the cluster had');
});

test('every changed or missing byte of a chunk is detected', async () => {
  const production = new Production();
  const log = await ReplayedLog.begin(production.replica);
  production.send('kv', put('a'));
  log.ship(production.replica);
  const { bytes } = log.chunks[0]!;
  for (let at = 0; at < bytes.length; at++) {
    const changed = Uint8Array.from(bytes, (byte, each) => (each === at ? byte ^ 1 : byte));
    for (const damaged of at === 0 ? [changed] : [changed, bytes.subarray(0, at)])
      expect(() => [...decodeLogChunks(damaged)]).toThrow(
        expect.objectContaining({ code: 'BACKUP_CORRUPT' }),
      );
  }
});

test('every node retains unshipped entries, but no more than for a lagging follower', () => {
  const production = new Production();
  const { index } = production.replica.applied;
  const begin = { kind: 'begin-log', plan: 'main', host: 'a', place: '/b', files: 'f', afterIndex: index };
  production.send(backup.name, begin);
  const basesAfter = (puts: number): readonly number[] => {
    for (let count = 0; count < puts; count++) production.send('kv', put('a'));
    production.cluster.tick(5);
    return members.map((id) => production.cluster.node(id).replica.inspect().base.index);
  };
  expect(Math.max(...basesAfter(100))).toBeLessThanOrEqual(index);
  expect(Math.min(...basesAfter(200))).toBeGreaterThan(index);
});
