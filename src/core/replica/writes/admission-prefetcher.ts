import type { Command } from '../../machine/framework/command.ts';
import { planCommand } from '../../machine/root/plan-reads.ts';
import { hasCustomCommand } from '../../machine/root/time-limit/timed-root.ts';
import { TXN } from '../../machine/root/txn/txn-requests.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { WriteContext } from './command-checks.ts';

/** Number of commands after which the prefetches of clients that never retried are forgotten. */
const REMEMBERED_MAX = 1_024;

/**
 * The leader reads a transaction's documents before it proposes it, if space is short or the transaction gets a dry run.
 * If many of them are cold, it prefetches them, and has the client retry.
 */
export class AdmissionPrefetcher {
  readonly #context: WriteContext;
  /** Whether the prefetch is done, by session and sequence number. */
  readonly #prefetches = new Map<string, boolean>();

  constructor(context: WriteContext) {
    this.#context = context;
  }

  isReady(command: Command, tree: RecordTree): boolean {
    if (tree.coldBytes === 0 || command.machine !== TXN) return true;
    const { config, root, maintenance } = this.#context;
    if (!(maintenance.lacksSpace(tree) && root.mayGrow(command)) && !hasCustomCommand(command)) return true;
    const id = `${command.session?.id} ${command.session?.sequence}`;
    const isDone = this.#prefetches.get(id);
    if (isDone !== undefined) return isDone;
    const plan = tree.planReads();
    planCommand({ plan, builtIn: root.builtIn, tree }, command);
    if (plan.size <= config.blockingReadsMax) return true;
    if (this.#prefetches.size >= REMEMBERED_MAX) this.#prefetches.clear();
    this.#prefetches.set(id, false);
    return !plan.prefetch(() => this.#prefetches.set(id, true));
  }
}
