import type { Digest } from '../../../lib/base/digest.ts';
import { equalBytes } from '../../../lib/base/equal-bytes.ts';
import { MVCC_BYTES_MAX } from '../../machine/framework/limits.ts';
import type { Position } from '../../raft/entry.ts';
import type { Envelope, SnapshotRequest, SnapshotResponse } from '../../raft/message.ts';
import type { Packing } from '../../records/record-packer.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { ReplicaConfig } from '../shared/config.ts';
import type { StagedChange, StageStep } from '../shared/output.ts';
import type { SnapshotProgress, SnapshotRefusal, StateSize } from '../shared/status.ts';
import {
  chainDigest,
  decodeChunk,
  decodeRecords,
  digestRange,
  EMPTY_CHAIN,
  encodeAck,
  type SnapshotAck,
  type SnapshotChunk,
} from './snapshot-chunk.ts';
import { StagedState } from './staged-state.ts';

export interface SnapshotReceiverOptions {
  /** How the received records are stored in memory (packed). `packing.codec` also decodes the chunks. */
  readonly packing: Packing;
  readonly digest: Digest;
  /** Maximum size of a snapshot, in bytes of records. A larger snapshot is refused. */
  readonly bytesMax: number;
}

/** Result of receiving a chunk: what to send, to store and to install. */
export interface Received {
  /** Response to the leader. */
  readonly response: SnapshotResponse | undefined;
  readonly steps: readonly StageStep[];
  /** The whole state, once its last chunk has arrived. The staged state may then replace the current one. */
  readonly complete: { readonly tree: RecordTree; readonly position: Position } | undefined;
}

type Offer = Extract<SnapshotChunk, { kind: 'offer' }>;
type Range = Extract<SnapshotChunk, { kind: 'range' }>;

/** A snapshot stream: one attempt by one leader to transfer its state. */
interface Stream extends Envelope {
  readonly number: number;
  readonly position: Position;
  readonly total: StateSize;
  /** Number of the next chunk to accept. All earlier chunks were accepted. */
  nextChunk: number;
  /** All chunks before this one are stored. */
  storedChunk: number;
  /** Digest over the ranges accepted so far. */
  chain: Uint8Array;
  /** Whether this stream cannot succeed. */
  isDead: boolean;
}

/** A disk write of incoming snapshot data (a `StageStep`) that has not completed yet. */
interface Storing {
  readonly id: number;
  readonly stream: Stream;
  readonly chunk: number;
}

const NOTHING: Received = { response: undefined, steps: [], complete: undefined };

/**
 * Assembles a leader's snapshot, chunk by chunk and in order (Raft paper, section 7). The old state stays in use until
 * the last chunk has arrived and the overall digest is correct.
 *
 * If a transfer (stream) is interrupted, the received ranges are retained. The sender of the next stream, even another
 * leader, learns of them and sends only what has changed (see `SnapshotChunk`).
 *
 * Backpressure: a chunk is acknowledged only once it is stored, so the leader's send window also limits the number of
 * chunks that wait for the disk.
 */
export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions;
  #stream: Stream | undefined;
  #staged: StagedState | undefined;
  readonly #storing: Storing[] = [];
  #lastWrite = 0;
  #refusal: SnapshotRefusal | undefined;

  constructor(options: SnapshotReceiverOptions) {
    this.#options = options;
  }

  /** Progress of the snapshot that is being received, if there is one. */
  get progress(): SnapshotProgress | undefined {
    if (this.#staged === undefined || this.#stream === undefined) return undefined;
    const { tree } = this.#staged;
    const { position, total } = this.#stream;
    return { position, total, done: { records: tree.size, bytes: tree.bytes } };
  }

  /** The latest refusal; undefined once this node has a snapshot, or no longer needs one. */
  get refusal(): SnapshotRefusal | undefined {
    return this.#refusal;
  }

  receive(request: SnapshotRequest): Received {
    const chunk = decodeChunk(this.#options.packing.codec, request.data);
    // Treat an undecodable chunk as lost: the leader will resend it.
    if (chunk === undefined) {
      this.#refused(request.snapshot, `chunk ${request.chunk} cannot be decoded`);
      return NOTHING;
    }
    const age = this.#ageOf(request, chunk.stream);
    if (age === 'older') return NOTHING;
    if (chunk.kind === 'offer') {
      if (age === 'newer') this.#begin(request, chunk);
      return this.#respond(request, chunk.stream, 'taken', this.#stream?.storedChunk ?? 0);
    }
    const stream = this.#stream;
    if (stream === undefined || age === 'newer') return this.#respond(request, chunk.stream, 'unusable', 0);
    if (stream.isDead || request.chunk < stream.nextChunk) {
      return this.#respond(request, chunk.stream, 'taken', stream.storedChunk);
    }
    if (request.chunk > stream.nextChunk) {
      return this.#respond(request, chunk.stream, 'again', stream.nextChunk);
    }
    return this.#take(request, stream, chunk);
  }

  /**
   * Handles a completed disk write of snapshot data. Returns the acknowledgement for the leader, if the write belongs to the
   * current transfer.
   */
  stored(id: number): SnapshotResponse | undefined {
    let last: Storing | undefined;
    while (this.#storing[0] !== undefined && this.#storing[0].id <= id) last = this.#storing.shift();
    if (last === undefined) return undefined;
    const { stream, chunk } = last;
    stream.storedChunk = chunk + 1;
    return stream === this.#stream ? this.#response(stream, 'taken', stream.storedChunk) : undefined;
  }

  /** Discards the partly received (staged) snapshot. Call when it is no longer needed. */
  drop(): readonly StageStep[] {
    this.#stream = undefined;
    this.#refusal = undefined;
    return this.#discardStaged();
  }

  #discardStaged(): readonly StageStep[] {
    if (this.#staged === undefined) return [];
    this.#staged.tree.discard();
    this.#staged = undefined;
    return [{ kind: 'discard' }];
  }

  /** Log position of the incoming snapshot; undefined until some of its records have arrived. */
  get arriving(): Position | undefined {
    const hasRecords = this.#staged !== undefined && this.#staged.reached !== '';
    return hasRecords && this.#stream?.isDead === false ? this.#stream.position : undefined;
  }

  /** Log position of the partly received (staged) snapshot; undefined if there is none. */
  get position(): Position | undefined {
    return this.#staged === undefined ? undefined : this.#stream?.position;
  }

  #ageOf({ from, term }: SnapshotRequest, number: number): 'older' | 'same' | 'newer' {
    const stream = this.#stream;
    if (stream === undefined || stream.from !== from || stream.term !== term) return 'newer';
    if (stream.number === number) return 'same';
    return number < stream.number ? 'older' : 'newer';
  }

  #begin(request: SnapshotRequest, { stream: number, total }: Offer): void {
    const { from, to, term, snapshot: position } = request;
    const isDead = total.bytes > this.#options.bytesMax;
    if (isDead) this.#refused(position, this.#tooLarge(total.bytes));
    const start = { nextChunk: 1, storedChunk: 1, chain: EMPTY_CHAIN, isDead };
    this.#stream = { from, to, term, number, position, total, ...start };
    this.#staged ??= new StagedState(this.#options.packing);
    this.#staged.rewind();
  }

  #take(request: SnapshotRequest, stream: Stream, { range, data, sizes, totalDigest }: Range): Received {
    const { packing, digest, bytesMax } = this.#options;
    const { codec } = packing;
    const staged = this.#staged;
    if (staged === undefined || range.after !== staged.reached)
      return this.#abort(stream, `chunk ${request.chunk} does not continue the previous one`);
    let changes: readonly StagedChange[] | undefined = [];
    if (data === undefined) {
      if (!staged.holds(range)) return this.#abort(stream, `chunk ${request.chunk} lacks its records`);
      staged.reuse(range);
    } else {
      if (!equalBytes(digestRange(codec, digest, range, data), range.digest)) {
        this.#refused(stream.position, `chunk ${request.chunk} does not match its digest`);
        return { ...NOTHING, response: this.#response(stream, 'again', stream.nextChunk) };
      }
      const records = decodeRecords(codec, range, data);
      changes = records && staged.replace(range, records, sizes);
      if (changes === undefined) return this.#abort(stream, `chunk ${request.chunk} has an invalid record`);
      if (staged.tree.bytes > bytesMax) return this.#abort(stream, this.#tooLarge(staged.tree.bytes));
    }
    stream.chain = chainDigest(digest, stream.chain, range);
    stream.nextChunk++;
    const id = ++this.#lastWrite;
    this.#storing.push({ id, stream, chunk: request.chunk });
    const steps: readonly StageStep[] = [{ kind: 'write', id, changes }];
    if (totalDigest === undefined) return { ...NOTHING, steps };
    return this.#finish(stream, staged, totalDigest, steps);
  }

  /** Completes the snapshot, but only if it matches the leader's state exactly. */
  #finish(
    stream: Stream,
    staged: StagedState,
    totalDigest: Uint8Array,
    steps: readonly StageStep[],
  ): Received {
    const { tree } = staged;
    const { total, position } = stream;
    if (tree.size !== total.records || tree.bytes !== total.bytes) {
      const counted = `the leader counts ${total.records} records of ${total.bytes} bytes`;
      return this.#abort(stream, `${counted}, and this node ${tree.size} of ${tree.bytes}`);
    }
    if (!equalBytes(stream.chain, totalDigest))
      return this.#abort(stream, 'its chunks do not match its digest');
    this.#staged = undefined;
    this.#refusal = undefined;
    return { response: undefined, steps, complete: { tree, position } };
  }

  /** Aborts an inconsistent stream, and discards the staged state, which may be wrong too. */
  #abort(stream: Stream, reason: string): Received {
    this.#refused(stream.position, reason);
    stream.isDead = true;
    const steps = this.#discardStaged();
    return { response: this.#response(stream, 'unusable', 0), steps, complete: undefined };
  }

  #refused({ index }: Position, reason: string): void {
    this.#refusal = { index, reason, count: (this.#refusal?.count ?? 0) + 1 };
  }

  #tooLarge(bytes: number): string {
    const advice = "give this node the other members' memory and stateBytesMax";
    return `it has ${bytes} bytes, and this node accepts at most ${this.#options.bytesMax}: ${advice}`;
  }

  #respond(
    request: SnapshotRequest,
    number: number,
    status: SnapshotAck['status'],
    nextChunk: number,
  ): Received {
    const stream = this.#stream;
    if (stream?.number === number && stream.from === request.from && stream.term === request.term) {
      return { ...NOTHING, response: this.#response(stream, status, nextChunk) };
    }
    const response = { stream: number, status, held: [], holdsMore: false };
    return { ...NOTHING, response: this.#message(request, request.snapshot, nextChunk, response) };
  }

  #response(stream: Stream, status: SnapshotAck['status'], nextChunk: number): SnapshotResponse {
    const { number, position, isDead } = stream;
    const behind = this.#staged?.remainingRanges ?? { held: [], holdsMore: false };
    const response: SnapshotAck = isDead
      ? { stream: number, status: 'unusable', held: [], holdsMore: false }
      : { stream: number, status, ...behind };
    return this.#message(stream, position, nextChunk, response);
  }

  /** Builds the response to the sender of a request or stream. */
  #message(
    request: Envelope,
    snapshot: Position,
    nextChunk: number,
    response: SnapshotAck,
  ): SnapshotResponse {
    const { from: to, to: from, term } = request;
    const data = encodeAck(this.#options.packing.codec, response);
    return { kind: 'snapshot-response', from, to, term, snapshot, nextChunk, data };
  }
}

/**
 * Safety factor in `receivedBytesMax`. A leader's state may exceed `stateBytesMax` plus a full history, because
 * commands that were accepted before the limit was reached still make the state grow.
 */
const RECEIVED_TIMES_MAX = 2;

/** Size of the largest state that a leader may send, in bytes of records. */
export function receivedBytesMax({
  stateBytesMax,
  memoryBytes = 0,
  valuesOnDisk,
  diskValueBytesMax = 0,
}: Pick<ReplicaConfig, 'stateBytesMax' | 'memoryBytes' | 'valuesOnDisk'> &
  Partial<Pick<ReplicaConfig, 'diskValueBytesMax'>>): number {
  const diskBytes = valuesOnDisk === true ? diskValueBytesMax : 0;
  return RECEIVED_TIMES_MAX * (Math.max(stateBytesMax, memoryBytes) + diskBytes + MVCC_BYTES_MAX);
}
