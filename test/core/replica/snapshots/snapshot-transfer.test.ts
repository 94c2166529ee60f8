import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { SnapshotRequest, SnapshotResponse } from '../../../../src/core/raft/message.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import type { RecordEntry } from '../../../../src/core/records/records.ts';
import { sizeOf } from '../../../../src/core/records/size-of.ts';
import type { StageStep } from '../../../../src/core/replica/shared/output.ts';
import {
  decodeAck,
  decodeChunk,
  encodeChunk,
} from '../../../../src/core/replica/snapshots/snapshot-chunk.ts';
import { type Received, SnapshotReceiver } from '../../../../src/core/replica/snapshots/snapshot-receiver.ts';
import { SnapshotSender } from '../../../../src/core/replica/snapshots/snapshot-sender.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { msgpackCodec } from '../../../../src/lib/codec/msgpack-codec.ts';
import { sha256Digest } from '../../../../src/lib/codec/sha256-digest.ts';
import { PACKING } from '../../../node/storage/contract/stored-records.ts';

const dependencies = { codec: msgpackCodec, digest: sha256Digest };

interface SenderSettings {
  readonly from?: NodeId;
  readonly term?: number;
  readonly stream?: number;
  readonly index?: number;
  readonly chunkBytes?: number;
  readonly windowChunks?: number;
}

function sender(
  records: Iterable<RecordEntry<unknown>> | RecordTree,
  settings: SenderSettings = {},
): SnapshotSender {
  const { from = 1, term = 3, stream = 1, index = 7, chunkBytes = 40, windowChunks = 4 } = settings;
  return new SnapshotSender({
    ...dependencies,
    from,
    to: 2,
    term,
    stream,
    position: { index, term: 2 },
    view: (records instanceof RecordTree ? records : new RecordTree(records)).view(),
    chunkBytes,
    windowChunks,
    retryTicks: 3,
  });
}

function withoutSizes(request: SnapshotRequest): SnapshotRequest {
  const chunk = decodeChunk(msgpackCodec, request.data);
  if (chunk?.kind !== 'range') return request;
  return { ...request, data: encodeChunk(msgpackCodec, { ...chunk, sizes: undefined }) };
}

/** A follower with a disk that stores everything immediately. */
class Follower {
  readonly staged = new Map<string, unknown>();
  readonly #receiver: SnapshotReceiver;
  complete: Received['complete'];
  /** Whether it ignores the sizes in a chunk, and computes its own. */
  dropsSizes = false;

  constructor(bytesMax = 1_000_000) {
    this.#receiver = new SnapshotReceiver({ ...dependencies, packing: PACKING, bytesMax });
  }

  get progress(): SnapshotReceiver['progress'] {
    return this.#receiver.progress;
  }

  get refusal(): SnapshotReceiver['refusal'] {
    return this.#receiver.refusal;
  }

  take(request: SnapshotRequest): SnapshotResponse[] {
    const { response, steps, complete } = this.#receiver.receive(
      this.dropsSizes ? withoutSizes(request) : request,
    );
    this.complete = complete ?? this.complete;
    const responses = response === undefined ? [] : [response];
    for (const step of steps) {
      this.#store(step);
      const stored = step.kind === 'write' ? this.#receiver.stored(step.id) : undefined;
      if (stored !== undefined) responses.push(stored);
    }
    return responses;
  }

  #store(step: StageStep): void {
    if (step.kind === 'discard') return this.staged.clear();
    for (const { key, encoded } of step.changes) {
      if (encoded === undefined) this.staged.delete(key);
      else this.staged.set(key, msgpackCodec.decode(encoded));
    }
  }
}

/** Delivers all chunks and acknowledgements until there are none left. Returns the chunks that were sent. */
function stream(from: SnapshotSender, to: Follower, chunksMax = Infinity): SnapshotRequest[] {
  const sent: SnapshotRequest[] = [];
  for (let next = from.next(); next !== undefined && sent.length < chunksMax; next = from.next()) {
    sent.push(next.message);
    for (const response of to.take(next.message)) from.onResponse(response);
  }
  return sent;
}

function expectWhole(to: Follower, records: readonly RecordEntry<unknown>[]): void {
  expect(to.complete && [...to.complete.tree.range('', undefined)]).toEqual(records);
  expect([...to.staged].sort(([a], [b]) => (a < b ? -1 : 1))).toEqual(records);
}

function loaded(requests: readonly SnapshotRequest[]): number {
  return requests.filter(({ data }) => {
    const chunk = decodeChunk(msgpackCodec, data);
    return chunk?.kind === 'range' && chunk.data !== undefined;
  }).length;
}

function numbered(count: number, value: (at: number) => unknown = (at) => at): RecordEntry<unknown>[] {
  return Array.from({ length: count }, (_, at) => [`m/${String(at).padStart(4, '0')}`, value(at)]);
}

const recordsOf = fc
  .uniqueArray(fc.string({ unit: 'binary-ascii', minLength: 1, maxLength: 4 }), { maxLength: 60 })
  .chain((keys) => fc.tuple(fc.constant(keys.sort()), fc.array(fc.nat(3), { minLength: 60, maxLength: 60 })))
  .map(([keys, values]) => keys.map((key, at) => [`m/${key}`, values[at]] as RecordEntry<unknown>));

test('a snapshot arrives intact despite lost, duplicate and late messages and leader changes', async () => {
  await fc.assert(
    fc.property(
      fc.array(recordsOf, { minLength: 1, maxLength: 4 }),
      fc.iterator(fc.integer({ min: 0, max: 11 }), { minLength: Infinity }),
      fc.constantFrom(10, 40, 200),
      (states, luck, chunkBytes) => {
        const to = new Follower();
        let turn = 0;
        const requests: SnapshotRequest[] = [];
        const responses: SnapshotResponse[] = [];
        const begin = (): SnapshotSender =>
          sender(states[turn % states.length]!, {
            from: (turn % 2) * 2 + 1,
            term: 3 + turn,
            index: 7 + turn++,
            chunkBytes,
          });
        let from = begin();
        let sinceBegin = 0;
        for (const roll of luck) {
          const next = from.next();
          if (next !== undefined) requests.push(next.message);
          if (roll === 0) from.tick();
          if (from.failed || (roll === 1 && turn < states.length && sinceBegin > 10)) {
            from = begin();
            sinceBegin = 0;
          }
          sinceBegin++;
          const request = roll < 4 ? requests[roll] : requests.shift();
          // Raft ignores messages of an older term.
          if (request?.term === 2 + turn) responses.push(...to.take(request));
          if (to.complete !== undefined) break;
          const response = roll < 6 ? responses[0] : responses.pop();
          if (response?.term === 2 + turn) from.onResponse(response);
          if (next === undefined && roll > 8) for (let tick = 0; tick < 3; tick++) from.tick();
        }
        expectWhole(to, states[(to.complete!.position.index - 7) % states.length]!);
      },
    ),
  );
});

test('an empty state needs an offer and one chunk', () => {
  const to = new Follower();
  expect(stream(sender([]), to).map(({ chunk, last }) => [chunk, last])).toEqual([
    [0, false],
    [1, true],
  ]);
  expectWhole(to, []);
});

test('several chunks are sent before the first acknowledgement, up to the send window', () => {
  const from = sender(numbered(100), { windowChunks: 4 });
  const offer = from.next()!;
  expect(from.next()).toBeUndefined();
  const [taken] = new Follower().take(offer.message);
  from.onResponse(taken!);
  const sent = [1, 2, 3, 4].map(() => from.next()!.message.chunk);
  expect([sent, from.next()]).toEqual([[1, 2, 3, 4], undefined]);
});

test('a chunk is acknowledged after it is stored, so a slow disk slows the leader down', () => {
  const receiver = new SnapshotReceiver({ ...dependencies, packing: PACKING, bytesMax: 1e6 });
  const from = sender(numbered(100), { windowChunks: 3 });
  from.onResponse(receiver.receive(from.next()!.message).response!);
  const sent = [1, 2, 3].map(() => receiver.receive(from.next()!.message));
  expect([sent.map(({ response }) => response), from.next()]).toEqual([
    [undefined, undefined, undefined],
    undefined,
  ]);
  from.onResponse(receiver.stored(2)!);
  expect([from.next()?.message.chunk, from.next()?.message.chunk]).toEqual([4, 5]);
});

test('a lost chunk is requested again, and resent with all later chunks', () => {
  const to = new Follower();
  const records = numbered(60);
  const from = sender(records);
  from.onResponse(to.take(from.next()!.message)[0]!);
  from.next();
  for (const response of to.take(from.next()!.message)) from.onResponse(response);
  expect(
    stream(from, to)
      .map(({ chunk }) => chunk)
      .slice(0, 3),
  ).toEqual([1, 2, 3]);
  expectWhole(to, records);
});

test('a snapshot resumes where it stopped when the connection is restored', () => {
  const to = new Follower();
  const records = numbered(100);
  const from = sender(records);
  expect(stream(from, to, 6)).toHaveLength(6);
  const lost = [];
  for (let tick = 0; tick < 30; tick++) {
    from.tick();
    for (let next = from.next(); next !== undefined; next = from.next()) lost.push(next.message.chunk);
  }
  expect(new Set(lost.slice(4))).toEqual(new Set([lost[4]]));
  for (let tick = 0; tick < 3; tick++) from.tick();
  const rest = stream(from, to);
  expect(rest[0]!.chunk).toBe(lost[4]);
  expect(rest.length).toBeLessThan(from.progress.total.records / 2);
  expectWhole(to, records);
});

test('one stall of a thin link repeats at most one window', () => {
  const records = numbered(400);
  const from = sender(records, { windowChunks: 8 });
  const to = new Follower();
  const link: SnapshotRequest[] = [];
  const sent: number[] = [];
  for (let tick = 0; to.complete === undefined && !from.failed; tick++) {
    for (let next = from.next(); next !== undefined; next = from.next()) {
      link.push(next.message);
      sent.push(next.message.chunk);
    }
    from.tick();
    const isStalled = tick >= 10 && tick < 13;
    const request = isStalled ? undefined : link.shift();
    if (request !== undefined) for (const response of to.take(request)) from.onResponse(response);
  }
  expectWhole(to, records);
  expect(sent.length - new Set(sent).size).toBeLessThanOrEqual(8);
});

test('the sender gives up after too many retries without a response', () => {
  const from = sender(numbered(3));
  for (let tick = 0; tick < 100; tick++) {
    from.next();
    from.tick();
  }
  expect([from.failed, from.next()]).toEqual([true, undefined]);
});

test('a new leader resumes the snapshot, and resends only changed records', () => {
  const to = new Follower();
  const before = numbered(200);
  expect(stream(sender(before), to, 20)).toHaveLength(20);
  const after = before.map(([key, value]): RecordEntry<unknown> => [
    key,
    key === 'm/0010' ? 'changed' : value,
  ]);
  const all = loaded(stream(sender(after), new Follower()));
  const sent = stream(sender(after, { from: 3, term: 4, index: 9 }), to);
  expect([all - loaded(sent), to.complete?.position]).toEqual([18, { index: 9, term: 2 }]);
  expectWhole(to, after);
});

test('a resumed snapshot includes later additions and deletions', () => {
  const to = new Follower();
  stream(sender(numbered(200)), to, 30);
  const after = numbered(200)
    .filter((_, at) => at < 20 || at > 40)
    .concat([
      ['m/0050+', 'new'],
      ['n/1', 1],
    ])
    .sort(([a], [b]) => (a < b ? -1 : 1));
  const all = loaded(stream(sender(after), new Follower()));
  const sent = stream(sender(after, { from: 3, term: 4 }), to);
  expect(loaded(sent)).toBeLessThan(all - 10);
  expectWhole(to, after);
});

test('a snapshot resumes even if the follower has more ranges than one message can list', () => {
  const to = new Follower();
  const records = numbered(2000);
  stream(sender(records), to, 200);
  const sent = stream(sender(records, { stream: 2 }), to);
  const all = loaded(stream(sender(records), new Follower()));
  expect(all - loaded(sent)).toBe(199);
  expectWhole(to, records);
});

test('a damaged chunk is rejected and resent', () => {
  const to = new Follower();
  const records = numbered(30);
  const from = sender(records);
  from.onResponse(to.take(from.next()!.message)[0]!);
  const { message } = from.next()!;
  const chunk = decodeChunk(msgpackCodec, message.data)!;
  if (chunk.kind !== 'range' || chunk.data === undefined) throw new TypeError('it bears records');
  const damaged = chunk.data.map((byte, at) => (at === 12 ? byte ^ 1 : byte));
  const [refusal] = to.take({ ...message, data: encodeChunk(msgpackCodec, { ...chunk, data: damaged }) });
  expect(decodeAck(msgpackCodec, refusal!.data)).toMatchObject({ status: 'again' });
  expect([refusal!.nextChunk, to.staged.size]).toEqual([1, 0]);
  from.onResponse(refusal!);
  expect(from.next()?.message).toEqual(message);
  to.take(message).forEach((response) => from.onResponse(response));
  stream(from, to);
  expectWhole(to, records);
});

test('a snapshot with a wrong checksum is not installed, but fetched again', () => {
  const to = new Follower();
  const records = numbered(30);
  const from = sender(records);
  const requests: SnapshotRequest[] = [];
  stream(from, new Follower()).forEach((message) => requests.push(message));
  const last = requests.pop()!;
  for (const message of requests) to.take(message);
  const chunk = decodeChunk(msgpackCodec, last.data)!;
  if (chunk.kind !== 'range') throw new TypeError('it is a range');
  const [refusal] = to.take({
    ...last,
    data: encodeChunk(msgpackCodec, { ...chunk, totalDigest: new Uint8Array(16) }),
  });
  expect(decodeAck(msgpackCodec, refusal!.data)).toMatchObject({ status: 'unusable' });
  expect([to.complete, to.staged.size]).toEqual([undefined, 0]);
  const again = sender(records, { stream: 2 });
  expect(loaded(stream(again, to))).toBe(requests.length);
  expectWhole(to, records);
});

test("a state beyond the follower's limit is refused before its first chunk", () => {
  const from = sender(numbered(100));
  const to = new Follower(100);
  expect(stream(from, to)).toHaveLength(1);
  expect([from.failed, to.staged.size]).toEqual([true, 0]);
  expect(to.refusal).toMatchObject({ count: 1, reason: expect.stringContaining('accepts at most 100') });
});

test("a follower takes the leader's sizes, also of a record that has lost a byte order mark", () => {
  const tree = new RecordTree(numbered(5), PACKING);
  tree.space('m').putSized('text', 'abc', sizeOf('\ufeffabc'));
  const to = new Follower();
  to.dropsSizes = true;
  for (const number of [1, 2]) stream(sender(tree, { stream: number }), to);
  to.dropsSizes = false;
  expect(to.refusal).toEqual({
    index: 7,
    count: 2,
    reason: 'the leader counts 6 records of 90 bytes, and this node 6 of 89',
  });
  stream(sender(tree, { stream: 3 }), to);
  expect([to.complete?.tree.bytes, to.refusal]).toEqual([tree.bytes, undefined]);
});

test('the sender gives up if the follower has lost its received chunks', () => {
  const from = sender(numbered(100));
  stream(from, new Follower(), 5);
  stream(from, new Follower());
  expect(from.failed).toBe(true);
});

test('late chunks of an earlier snapshot are ignored', () => {
  const to = new Follower();
  const records = numbered(50);
  const early = stream(sender(numbered(50, () => 'old')), to, 5);
  const from = sender(records, { stream: 2, index: 8 });
  const first = stream(from, to, 3);
  expect(early.flatMap((request) => to.take(request))).toEqual([]);
  for (const request of first) to.take(request);
  stream(from, to);
  expectWhole(to, records);
});

test('a newer snapshot replaces one in progress', () => {
  const to = new Follower();
  stream(sender(numbered(50)), to, 5);
  const records = numbered(60, (at) => at + 1);
  stream(sender(records, { stream: 2, index: 11 }), to);
  expect(to.complete?.position).toEqual({ index: 11, term: 2 });
  expectWhole(to, records);
});

test('malformed and unexpected chunks add no records', async () => {
  await fc.assert(
    fc.property(
      fc.oneof(
        fc.uint8Array({ maxLength: 60 }),
        fc.anything({ maxDepth: 2, withBigInt: false, withDate: false }).map((value) => {
          try {
            return msgpackCodec.encode([2, 1, '', 'm/9', new Uint8Array(16), value, null]);
          } catch {
            return new Uint8Array();
          }
        }),
      ),
      (data) => {
        const to = new Follower();
        to.take(sender(numbered(30)).next()!.message);
        to.take({ ...sender([]).next()!.message, chunk: 1, data });
        expect([to.staged.size, to.complete]).toEqual([0, undefined]);
      },
    ),
  );
});

test('both ends report the progress of a snapshot', () => {
  const to = new Follower();
  const from = sender(numbered(100));
  const sent = stream(from, to, 10);
  const { records } = to.progress!.done;
  expect(records).toBeGreaterThan(sent.length);
  expect(from.progress.done.records).toBeGreaterThanOrEqual(records);
  expect(to.progress!.total).toEqual(from.progress.total);
});
