import type { StoreError } from '../../lib/base/errors.ts';
import type { RequestId } from '../../wire/client-frames.ts';
import type { ServerFrame } from '../../wire/frames.ts';
import { type NodeDirectory, ReadConnection, type ReadTarget } from '../connections/read-connection.ts';
import type { CallOptions, ClientSettings } from '../options.ts';
import type { Reply } from './call.ts';
import { Calls } from './calls.ts';
import type { SeenRevision } from './seen-revision.ts';
import type { WatchBarrier } from './watch-barrier.ts';

interface FollowerReader {
  readonly connection: ReadConnection;
  readonly calls: Calls;
}

/**
 * Follower reads: reads that a specific node, or any node, serves instead of the leader. The first read for each
 * target opens a separate connection.
 */
export class FollowerReads {
  readonly #settings: ClientSettings;
  readonly #directory: NodeDirectory;
  readonly #nextRequest: () => RequestId;
  readonly #seen: SeenRevision;
  readonly #barrier: WatchBarrier;
  readonly #readers = new Map<ReadTarget, FollowerReader>();
  #isUnreferenced = false;

  constructor(
    settings: ClientSettings,
    directory: NodeDirectory,
    nextRequest: () => RequestId,
    seen: SeenRevision,
    barrier: WatchBarrier,
  ) {
    this.#barrier = barrier;
    this.#seen = seen;
    this.#settings = settings;
    this.#directory = directory;
    this.#nextRequest = nextRequest;
  }

  /** Number of reads without a reply. */
  get size(): number {
    let size = 0;
    for (const { calls } of this.#readers.values()) size += calls.size;
    return size;
  }

  query<T>(
    target: ReadTarget,
    machine: string,
    query: () => unknown,
    options: CallOptions,
    shape: (reply: Reply) => T,
  ): Promise<T> {
    const { connection, calls } = this.#readerOf(target);
    connection.measureIfDue();
    return calls.submit('query', machine, query, options, shape);
  }

  onMembersKnown(): void {
    this.#readers.get('nearest')?.connection.onMembersKnown();
  }

  /** Fails the reads that wait for the members, since the nodes that would name them cannot serve this client. */
  onForeign(error: StoreError): void {
    for (const { calls, connection } of this.#readers.values())
      if (connection.awaitsMembers) calls.onForeign(error);
  }

  unref(): void {
    this.#isUnreferenced = true;
    for (const { calls, connection } of this.#readers.values()) {
      calls.unref();
      connection.unref();
    }
  }

  async close(): Promise<void> {
    const readers = [...this.#readers.values()];
    await Promise.all(readers.map(({ calls }) => calls.close()));
    await Promise.all(readers.map(({ connection }) => connection.close()));
  }

  #readerOf(target: ReadTarget): FollowerReader {
    const known = this.#readers.get(target);
    if (known !== undefined) return known;
    const connection = new ReadConnection(target, this.#directory, this.#settings, {
      onSwitch: () => calls.onSwitch(),
      onFrames: (frames) => onFrames(calls, frames),
      hasCalls: () => calls.size > 0,
      hasResentCall: () => calls.hasResentCall,
      onDrain: () => calls.pump(),
      onRefused: (frame, error) => calls.onRefused(frame, error),
      onForeign: (error) => calls.onForeign(error),
    });
    const calls = new Calls(this.#settings, connection, this.#nextRequest, this.#seen, this.#barrier);
    const reader = { connection, calls };
    this.#readers.set(target, reader);
    if (this.#isUnreferenced) this.unref();
    return reader;
  }
}

function onFrames(calls: Calls, frames: readonly ServerFrame[]): void {
  for (const frame of frames) {
    if (frame.kind === 'result') calls.onResult(frame);
    else if (frame.kind === 'error') calls.onError(frame);
    else if (frame.kind === 'load') calls.onLoad(frame);
  }
  calls.pump();
}
