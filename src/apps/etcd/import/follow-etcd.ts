import { setTimeout } from 'node:timers/promises';
import { toBinary } from '../../../client/bytes.ts';
import { ERROR_FACTS, errorMessage, StoreError } from '../../../lib/base/errors.ts';
import type { ImportedLeases } from './imported-leases.ts';
import { batchesOf, type KeyChange, type KeyWriter } from './key-writer.ts';
import type { EtcdChange, RunningEtcd } from './running-etcd.ts';

/** Delay before a retry after etcd or the cluster was unavailable, and between checks for lost leases, in ms. */
const RETRY_DELAY_MS = 500;
/** Time for which etcd may send nothing after the stop, before the remaining changes are given up, in ms. */
const SILENCE_MS = 3_000;

/** Replicates the changes of a running etcd, in order. */
export class EtcdFollower {
  readonly #etcd: RunningEtcd;
  readonly #writer: KeyWriter;
  readonly #leases: ImportedLeases;
  readonly #onProblem: (message: string) => void;
  /** etcd revision up to which all changes have been written. */
  revision: number;
  /** Number of received changes that have not been written yet. */
  pending = 0;

  /** @param onProblem - called with each failure that is retried */
  constructor(
    etcd: RunningEtcd,
    writer: KeyWriter,
    leases: ImportedLeases,
    onProblem: (message: string) => void,
  ) {
    this.#etcd = etcd;
    this.#writer = writer;
    this.#leases = leases;
    this.#onProblem = onProblem;
    this.revision = etcd.revision;
  }

  /**
   * Follows until the signal is aborted, and then up to the revision that etcd has at that time. Returns a warning if
   * changes may be missing.
   *
   * @throws any error that a retry cannot fix
   */
  async run(stop: AbortSignal): Promise<string | undefined> {
    const over = new AbortController();
    const following = this.#follow(over.signal);
    const stopping = this.#untilCaughtUp(stop, over.signal);
    try {
      await Promise.race([following, stopping]);
    } finally {
      over.abort();
      await following;
    }
    return stopping;
  }

  async #untilCaughtUp(stop: AbortSignal, over: AbortSignal): Promise<string | undefined> {
    while (!stop.aborted) {
      await this.#leases.check(this.#etcd);
      await setTimeout(RETRY_DELAY_MS, undefined, { signal: over });
    }
    const missing = (why: string): string =>
      `changes after etcd revision ${this.revision} may be missing: ${why}`;
    const latest = await this.#etcd.readState(AbortSignal.timeout(10 * SILENCE_MS)).catch(errorMessage);
    if (typeof latest === 'string') return missing(latest);
    for (let silentMs = 0; this.revision < latest.revision; silentMs += RETRY_DELAY_MS) {
      if (silentMs >= SILENCE_MS) return missing(`etcd has reached revision ${latest.revision}`);
      const { revision } = this;
      await setTimeout(RETRY_DELAY_MS, undefined, { signal: over });
      if (this.pending > 0 || this.revision > revision) silentMs = 0;
    }
    // Add leases from etcd's list, because a lease without keys appears in no watch event.
    for (const [id, seconds] of latest.leases) if (!this.#leases.has(id)) await this.#leases.add(id, seconds);
    await this.#leases.check(this.#etcd);
    return undefined;
  }

  async #follow(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        for await (const change of this.#etcd.changes(this.revision, signal))
          await this.#write(change, signal);
      } catch (error) {
        if (signal.aborted) return;
        await this.#pause(error);
      }
    }
  }

  async #write({ revision, events }: EtcdChange, signal: AbortSignal): Promise<void> {
    const latest = new Map<string, KeyChange>();
    for (const { type, kv } of events) {
      if (kv === undefined) continue;
      // Deleting the entry first keeps the changes in the order of their revisions.
      latest.delete(toBinary(kv.key));
      latest.set(toBinary(kv.key), { kv, isDeleted: type === 'DELETE' });
    }
    this.pending = latest.size;
    try {
      for await (const batch of batchesOf(latest.values())) {
        // A batch is retried on its own, because repeating earlier ones could write older values over newer ones.
        while (!(await this.#tryBatch(batch))) signal.throwIfAborted();
        this.pending -= batch.length;
      }
    } finally {
      this.pending = 0;
    }
    this.revision = revision;
  }

  async #tryBatch(batch: readonly KeyChange[]): Promise<boolean> {
    try {
      for (const { kv } of batch)
        if (kv.lease !== 0n && !this.#leases.has(kv.lease))
          await this.#leases.add(kv.lease, await this.#etcd.leaseTtlOf(kv.lease));
      await this.#writer.write(batch);
      return true;
    } catch (error) {
      await this.#pause(error);
      return false;
    }
  }

  /** Reports a temporary failure and waits. Throws any other error. */
  async #pause(error: unknown): Promise<void> {
    const isTemporary =
      error instanceof StoreError &&
      error.code !== 'NO_SPACE' &&
      (error.retryable || error.code === 'UNREACHABLE' || ERROR_FACTS[error.code].outcome === 'unknown');
    if (!isTemporary) throw error;
    this.#onProblem(error.message);
    await setTimeout(RETRY_DELAY_MS);
  }
}
