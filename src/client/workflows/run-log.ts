import { QUEUE_REQUESTS } from '../../core/machine/features/queue/queue-requests.ts';
import type {
  RecordedTurn,
  RunIdentity,
  SettledCall,
} from '../../core/machine/features/queue/workflow/workflow-types.ts';
import { setImmediate } from '../../lib/process/node-globals.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { builtInMachineClient, expectKind } from '../machine-client.ts';
import type { CallOptions } from '../options.ts';
import type { Execution } from './execution.ts';
import { Refusal } from './refusal.ts';

/** A replay lets timers and I/O callbacks run after this many turns. */
const TURNS_PER_MACROTASK = 500;

/** Reads what a run has recorded. */
export class RunLog {
  readonly #machine;
  readonly #address: { readonly queue: string; readonly id: number };
  readonly #options: CallOptions;

  /** @param queue - queue name as a binary string */
  constructor(channel: ClusterChannel, queue: string, id: number, options: CallOptions) {
    this.#machine = builtInMachineClient(channel, QUEUE_REQUESTS);
    this.#address = { queue, id };
    this.#options = options;
  }

  /** Reads the turns from an index on. Returns undefined if the run has ended, or its log was rewritten meanwhile. */
  async turns(
    from: number,
    options: { readonly withSent?: true } = {},
  ): Promise<{ readonly run: RunIdentity; readonly turns: readonly RecordedTurn[] } | undefined> {
    const turns: RecordedTurn[] = [];
    for (let next = from, epoch; ;) {
      const { result } = await this.#machine.query(
        { kind: 'turns', ...this.#address, from: next, ...options },
        this.#options,
      );
      const page = expectKind(result, 'turns');
      if (page.run === undefined || page.run.epoch !== (epoch ??= page.run.epoch)) return undefined;
      turns.push(...page.turns);
      if (page.next === undefined) return { run: page.run, turns };
      ({ next } = page);
    }
  }

  /** Reads the steps and children that have an outcome, in the order in which their outcomes were recorded. */
  async settledCalls(): Promise<readonly SettledCall[]> {
    const calls: SettledCall[] = [];
    for (let from: number | undefined = 0; from !== undefined;) {
      const query = { kind: 'calls', ...this.#address, from } as const;
      const page: { readonly calls: readonly SettledCall[]; readonly next?: number } = expectKind(
        (await this.#machine.query(query, this.#options)).result,
        'calls',
      );
      calls.push(...page.calls);
      from = page.next;
    }
    return calls.sort((left, right) => left.order - right.order);
  }
}

/**
 * Replays recorded turns in order.
 *
 * @param amend - returns what to replay instead of a turn, once the earlier ones have run
 * @throws Refusal if the handler does not make the recorded calls
 */
export async function replayTurns(
  execution: Execution,
  turns: readonly RecordedTurn[],
  amend?: (turn: RecordedTurn) => RecordedTurn,
): Promise<void> {
  for (const [at, turn] of turns.entries()) {
    if (at % TURNS_PER_MACROTASK === 0) await nextMacrotask();
    await execution.replay(amend?.(turn) ?? turn);
  }
}

/** Resolves to whether a replay ends without a refusal. */
export async function tryReplay(replay: () => Promise<void>): Promise<boolean> {
  try {
    await replay();
    return true;
  } catch (error) {
    if (error instanceof Refusal) return false;
    throw error;
  }
}

/** Waits for a new macrotask. A turn starts in one, so that no pending microtask of an action runs during the turn. */
export function nextMacrotask(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}
