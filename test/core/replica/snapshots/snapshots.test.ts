import { expect, test } from 'vitest';
import type { Message, SnapshotRequest } from '../../../../src/core/raft/message.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import type { ReplicaConfig } from '../../../../src/core/replica/shared/config.ts';
import { decodeChunk, encodeAck } from '../../../../src/core/replica/snapshots/snapshot-chunk.ts';
import { Snapshots } from '../../../../src/core/replica/snapshots/snapshots.ts';
import { msgpackCodec } from '../../../../src/lib/codec/msgpack-codec.ts';
import { sha256Digest } from '../../../../src/lib/codec/sha256-digest.ts';

const BYTES_PER_SECOND = 1_000_000;
const config = {
  raft: { id: 1 },
  snapshotChunkBytes: 4000,
  snapshotWindowChunks: 16,
  snapshotBytesPerSecond: BYTES_PER_SECOND,
  snapshotBytesPerTurn: 8000,
  snapshotRetryTicks: 50,
} as ReplicaConfig;
const tree = new RecordTree(
  Array.from({ length: 3000 }, (_, at) => [`kv/${String(at).padStart(6, '0')}`, new Uint8Array(1000)]),
);

/**
 * Sends a snapshot for one second, while each entry takes `commitMs` to be committed. Returns the number of
 * bytes that were sent.
 */
function sentInOneSecond(commitMs: number, { mustHurry = false, rttMs = 0 } = {}): number {
  const snapshots = new Snapshots(config, msgpackCodec, sha256Digest);
  let index = 1;
  const take = (nowMs: number, everyMs: number): readonly Message[] => {
    const isDone = nowMs % everyMs === 0;
    const messages = snapshots.take(
      nowMs,
      { lastIndex: index, commitIndex: isDone ? index : index - 1 },
      () => mustHurry,
    );
    if (isDone) index++;
    return messages;
  };
  for (let nowMs = 0; nowMs < 1000; nowMs++) take(nowMs, 5);
  snapshots.start(2, 1, { index: 1, term: 1 }, tree.view());
  let bytes = 0;
  const sentAt = new Map<number, readonly SnapshotRequest[]>();
  for (let nowMs = 1000; nowMs < 2000; nowMs++) {
    const chunks = take(nowMs, commitMs).filter((message) => message.kind === 'snapshot-request');
    for (const { data } of chunks) bytes += data.length;
    sentAt.set(nowMs, chunks);
    for (const chunk of sentAt.get(nowMs - rttMs) ?? []) acknowledge(snapshots, chunk);
  }
  return bytes;
}

function acknowledge(
  snapshots: Snapshots,
  { to: from, from: to, term, snapshot, chunk, data }: SnapshotRequest,
): void {
  const stream = decodeChunk(msgpackCodec, data)?.stream ?? 0;
  const taken = encodeAck(msgpackCodec, { stream, status: 'taken', held: [], holdsMore: false });
  snapshots.onResponse({
    kind: 'snapshot-response',
    from,
    to,
    term,
    snapshot,
    nextChunk: chunk + 1,
    data: taken,
  });
}

test('a snapshot uses its full rate, but only a quarter of it while commits are late', () => {
  const onTime = sentInOneSecond(5);
  expect(onTime).toBeGreaterThan(0.9 * BYTES_PER_SECOND);
  expect(onTime).toBeLessThan(1.2 * BYTES_PER_SECOND);
  const late = sentInOneSecond(50);
  expect(late).toBeGreaterThan(0.2 * BYTES_PER_SECOND);
  expect(late).toBeLessThan(0.4 * BYTES_PER_SECOND);
});

test('beside writes, a distant follower gets the full rate after the round trip of the offer', () => {
  const sent = sentInOneSecond(5, { rttMs: 150 });
  expect(sent).toBeGreaterThan(0.8 * BYTES_PER_SECOND);
  expect(sent).toBeLessThan(BYTES_PER_SECOND);
});

test('a snapshot keeps its full rate if the log cannot retain entries much longer for the follower', () => {
  expect(sentInOneSecond(50, { mustHurry: true })).toBeGreaterThan(0.9 * BYTES_PER_SECOND);
});
