import { present } from '../../../lib/base/assert.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { Queue } from '../../../lib/base/queue.ts';
import type { TxnChunk } from '../../machine/framework/internal-command.ts';
import { commandCount } from '../../machine/root/built-in-requests.ts';
import { TXN } from '../../machine/root/txn/txn-requests.ts';
import { mayContainSecret } from '../../machine/store/auth/may-contain-secret.ts';
import { sessions, type SessionsCommand } from '../../machine/store/sessions/sessions.ts';
import type { CommandInput } from '../shared/input.ts';

/** A large transaction whose last chunk is not in the log yet. */
interface WaitingTxn {
  readonly input: CommandInput;
  /** The encoded command. */
  readonly payload: Uint8Array;
  /** Number of bytes of `payload` that are in the log. */
  offset: number;
  /** Later commands of the same session, in order. */
  readonly later: CommandInput[];
}

/** A transaction that only needs its last chunk. */
export interface StagedTxn {
  /** The encoded command. */
  readonly payload: Uint8Array;
  readonly last: TxnChunk;
}

/** Commands that no longer wait for staging. */
export interface Released {
  /** In the order in which to propose them. */
  readonly inputs: readonly CommandInput[];
  readonly staged: ReadonlyMap<CommandInput, StagedTxn>;
}

export const NOTHING_RELEASED: Released = { inputs: [], staged: new Map() };

/**
 * After this many ms, the rest of a transaction enters the log at once. Otherwise transactions that arrive faster than one
 * chunk per commit would wait ever longer.
 */
const WAIT_MS_MAX = 500;
/** A leader stages transactions for this long after it has seen commands of two different sessions, in ms. */
const SHARED_MS = 60_000;

/**
 * On the leader, feeds large transactions into the log chunk by chunk (see `txn-chunks.ts`), one transaction at a time.
 * Every command waits until all earlier entries are replicated and synced, so a single large entry would delay all clients.
 *
 * The next chunk follows once the previous one is committed, or at the next tick, so that a slow link adds no round trips.
 * Later commands of the transaction's session wait, because a client's calls keep their order. So a client that is the only
 * writer would gain nothing, and its transactions are not staged.
 */
export class TxnStaging {
  readonly #chunkBytes: number;
  readonly #waiting = new Queue<WaitingTxn>();
  readonly #bySession = new Map<number | undefined, WaitingTxn>();
  /** Number of commands that wait here, including each write of a batch. */
  #count = 0;
  /** Index of the latest chunk that this leader has proposed. */
  #lastIndex: Index = 0;
  /** When the wait of each transaction ends. It includes the wait behind earlier transactions of its session. */
  readonly #waitEnds = new WeakMap<CommandInput, number>();
  #lastSession: number | undefined;
  #sharedUntilMs = -Infinity;

  constructor(chunkBytes: number) {
    this.#chunkBytes = chunkBytes;
  }

  /** Number of commands that wait here, including each write of a batch. */
  get count(): number {
    return this.#count;
  }

  /** Whether a transaction waits, and all chunks so far are committed. */
  isDue(commitIndex: Index): boolean {
    return this.#count > 0 && commitIndex >= this.#lastIndex;
  }

  /** Whether no transaction waits and all chunks are applied, so that the staged records are no longer needed. */
  isIdle(applied: Index): boolean {
    return this.#count === 0 && applied >= this.#lastIndex;
  }

  /** Keeps a command if an earlier one of its session waits here. Returns whether it did. */
  hold(input: CommandInput, nowMs: number): boolean {
    const earlier = this.#count === 0 ? undefined : this.#bySession.get(orderedSession(input));
    if (earlier === undefined) return false;
    if (input.command.machine === TXN) this.#waitEndMs(input, nowMs);
    earlier.later.push(input);
    this.#count += commandCount(input.command);
    return true;
  }

  /** Keeps a command if it is a transaction of more than one chunk, and other clients write too. Returns whether it did. */
  add(input: CommandInput, payload: Uint8Array, nowMs: number): boolean {
    const { machine, session } = input.command;
    if (session === undefined) return false;
    if (session.id !== (this.#lastSession ?? session.id)) this.#sharedUntilMs = nowMs + SHARED_MS;
    this.#lastSession = session.id;
    if (payload.length <= this.#chunkBytes || machine !== TXN || nowMs >= this.#sharedUntilMs) return false;
    if (nowMs >= this.#waitEndMs(input, nowMs)) return false;
    // Continuous backup removes secrets from each entry by itself, so it could not find them in a chunk.
    if (mayContainSecret(payload)) return false;
    const txn = { input, payload, offset: 0, later: [] };
    this.#waiting.push(txn);
    this.#bySession.set(session.id, txn);
    this.#count++;
    return true;
  }

  /**
   * Releases the first transactions, as far as they have only one chunk left or have waited too long. The later commands
   * of a session follow its transaction.
   */
  release(nowMs: number): Released {
    if (this.#count === 0) return NOTHING_RELEASED;
    const inputs: CommandInput[] = [];
    const staged = new Map<CommandInput, StagedTxn>();
    for (let txn = this.#waiting.peek(); txn !== undefined; txn = this.#waiting.peek()) {
      const { input, payload, offset } = txn;
      if (nowMs < this.#waitEndMs(input, nowMs) && payload.length - offset > this.#chunkBytes) break;
      this.#shift(inputs);
      staged.set(input, { payload, last: { chunk: payload.subarray(offset), offset } });
    }
    return { inputs, staged };
  }

  /** Returns the chunk to propose after the released commands; undefined if no transaction waits. */
  nextChunk(): TxnChunk | undefined {
    const txn = this.#waiting.peek();
    return (
      txn && { chunk: txn.payload.subarray(txn.offset, txn.offset + this.#chunkBytes), offset: txn.offset }
    );
  }

  /** Records that a chunk is in the log, at or before `index`. */
  proposed({ chunk }: TxnChunk, index: Index): void {
    const txn = this.#waiting.peek();
    if (txn !== undefined) txn.offset += chunk.length;
    this.#lastIndex = index;
  }

  /** Releases all commands, because this node no longer leads. None of them has taken effect. */
  abort(): readonly CommandInput[] {
    const inputs: CommandInput[] = [];
    while (this.#count > 0) this.#shift(inputs);
    this.#lastIndex = 0;
    return inputs;
  }

  /** Returns when a transaction's wait ends. The first call starts the wait, which leaves half of the time to commit. */
  #waitEndMs(input: CommandInput, nowMs: number): number {
    const leftMs = (input.deadlineMs ?? Infinity) - nowMs;
    const endMs = this.#waitEnds.get(input) ?? nowMs + Math.min(WAIT_MS_MAX, leftMs / 2);
    this.#waitEnds.set(input, endMs);
    return endMs;
  }

  /** Moves the first transaction and the later commands of its session to `inputs`. */
  #shift(inputs: CommandInput[]): void {
    const txn = present(this.#waiting.shift(), 'a transaction waits');
    for (const input of [txn.input, ...txn.later]) {
      inputs.push(input);
      this.#count -= commandCount(input.command);
    }
    this.#bySession.delete(orderedSession(txn.input));
  }
}

/** Returns the session whose earlier commands must precede this one. A keep-alive has none, so that it is never late. */
function orderedSession({ command: { machine, session, body } }: CommandInput): number | undefined {
  const command = body as SessionsCommand;
  return machine === sessions.name && command.kind === 'close' ? command.id : session?.id;
}
