import { buffer } from 'node:stream/consumers';
import { expectOk } from '../../../client/access/request-node.ts';
import type { Client } from '../../../client/client.ts';
import { atEndpoint } from '../../../client/connections/refused-client.ts';
import { errorMessage, StoreError } from '../../../lib/base/errors.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { decodeLogChunks, type LogChunk } from '../../../node/backup/log-chunk.ts';
import { Watchdog } from '../plan/watchdog.ts';

/** Time in ms for a node to report its status. A node that needs longer is asked for its log last. */
const STATUS_TIMEOUT_MS = 1_000;
/** Timeout in ms for a node to send a chunk. It doubles whenever all nodes have failed, to allow for slow links. */
const CHUNK_TIMEOUT_MS = { min: 2_000, max: 60_000 } as const;

/**
 * Reads applied log entries from the nodes. It prefers the leader, because a partitioned follower would report no new
 * entries.
 */
export class LogReader {
  readonly #client: Client;
  #leader: string | undefined;
  #timeoutMs: number = CHUNK_TIMEOUT_MS.min;

  constructor(client: Client) {
    this.#client = client;
  }

  /**
   * Returns the next entries after an index, possibly none. Without an index, returns an empty chunk at the end of the log.
   *
   * @throws StoreError REVISION_COMPACTED if no node that responds still has the entries; DENIED; UNREACHABLE
   */
  async read(after: Index | undefined, signal: AbortSignal): Promise<LogChunk> {
    const failures: StoreError[] = [];
    const compacted = (): StoreError | undefined =>
      failures.find(({ code }) => code === 'REVISION_COMPACTED');
    for await (const address of this.#addresses()) {
      const chunk = await this.#request(address, after, signal);
      // If a node has compacted the entries, they must exist. An empty chunk then comes from a node that lags, and
      // would hide the gap.
      if (chunk instanceof StoreError) failures.push(chunk);
      else if (compacted() === undefined || chunk.header.lastIndex > chunk.header.afterIndex) {
        this.#leader = chunk.header.isLeader ? address : undefined;
        return chunk;
      }
    }
    this.#timeoutMs = Math.min(2 * this.#timeoutMs, CHUNK_TIMEOUT_MS.max);
    throw compacted() ?? failures[0] ?? new StoreError('UNREACHABLE', 'no node responds');
  }

  /** Yields the last known leader, and then the other nodes, the most advanced first. */
  async *#addresses(): AsyncGenerator<string> {
    const leader = this.#leader;
    this.#leader = undefined;
    if (leader !== undefined) yield leader;
    const reports = await this.#client.statusAll({ timeoutMs: STATUS_TIMEOUT_MS });
    const ranked = reports.map((report) => {
      const status = 'status' in report ? report.status : undefined;
      const rank = status?.role === 'leader' ? Number.MAX_SAFE_INTEGER : (status?.appliedIndex ?? -1);
      return { address: report.endpoint, rank };
    });
    for (const { address } of ranked.toSorted((one, other) => other.rank - one.rank))
      if (address !== leader) yield address;
  }

  async #request(
    address: string,
    after: Index | undefined,
    stop: AbortSignal,
  ): Promise<LogChunk | StoreError> {
    const watchdog = new Watchdog(this.#timeoutMs, stop);
    const { signal } = watchdog;
    try {
      const path = after === undefined ? '/backup/log' : `/backup/log?after=${after}`;
      const response = await this.#client.requestNode(address, { method: 'POST', path, signal });
      const [chunk] = decodeLogChunks(await buffer(await expectOk(response)));
      if (chunk === undefined || chunk.header.afterIndex !== (after ?? chunk.header.afterIndex))
        throw new StoreError('UNREACHABLE', 'it did not send the requested log entries');
      return chunk;
    } catch (error) {
      stop.throwIfAborted();
      const cause: unknown = signal.aborted ? signal.reason : error;
      const failure =
        cause instanceof StoreError ? cause : new StoreError('UNREACHABLE', errorMessage(cause));
      return atEndpoint(address, failure);
    } finally {
      watchdog.stop();
    }
  }
}
