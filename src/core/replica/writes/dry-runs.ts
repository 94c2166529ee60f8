import type { Codec } from '../../../lib/base/codec.ts';
import type { Command, LoggedCommand } from '../../machine/framework/command.ts';
import { decodeLogged } from '../../machine/framework/logged-command.ts';
import type { EntryPosition } from '../../machine/root/applied-entry.ts';
import type { RequestRefusal } from '../../machine/root/batch/batch-requests.ts';
import { isBuiltIn } from '../../machine/root/built-in-requests.ts';
import { hasCustomCommand, type TimedMachines } from '../../machine/root/time-limit/timed-root.ts';
import { sessionDraft } from '../../machine/store/sessions/session-draft.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { ReplicaConfig } from '../shared/config.ts';
import type { Proposal } from './pending-commands.ts';

/** A larger batch counts as several dry runs. */
const COMMANDS_PER_RUN = 4;
/** Time after which the rest of a batch gets no dry run, so that the leader sends its heartbeats in time. */
const BATCH_MS_MAX = 100;
/** After an overrun, every batch gets a dry run for this long, because the client may well send the command again. */
const VIGILANT_MS = 600_000;

/**
 * Keeps endless commands out of the log: the leader runs each custom command on its current records, and rolls it back.
 * This cannot catch a command that is endless only after an entry that is not applied yet. The watchdog is expensive,
 * so a busy leader also checks only `machineDryRunsPerSecond` batches.
 */
export class DryRuns {
  readonly #timed: TimedMachines;
  readonly #codec: Codec;
  readonly #perSecond: number;
  readonly #tickMs: number;
  /** Token bucket: number of batches that may be checked now. */
  #tokens: number;
  #vigilantMs = 0;

  constructor(timed: TimedMachines, codec: Codec, config: ReplicaConfig) {
    this.#timed = timed;
    this.#codec = codec;
    this.#perSecond = config.machineDryRunsPerSecond;
    this.#tickMs = config.raft.tickMs;
    this.#tokens = this.#perSecond;
  }

  tick(): void {
    this.#tokens = Math.min(this.#perSecond, this.#tokens + (this.#perSecond * this.#tickMs) / 1_000);
    this.#vigilantMs -= this.#tickMs;
  }

  /** Checks every batch for a while. */
  overran(): void {
    this.#vigilantMs = VIGILANT_MS;
  }

  /** Whether a command is to get a dry run. */
  wants(tree: RecordTree, command: Command): boolean {
    return (this.#tokens >= 1 || this.#vigilantMs > 0) && hasCustomCommand(command) && isNew(tree, command);
  }

  /**
   * Returns the proposals of a batch that are refused; undefined if there are none.
   *
   * @param first - log position that the first proposal would get
   * @throws StateInterruptedError
   */
  check(
    tree: RecordTree,
    proposals: readonly Proposal[],
    first: EntryPosition,
  ): ReadonlyMap<Proposal, RequestRefusal> | undefined {
    const custom: { readonly at: number; readonly proposal: Proposal; readonly logged: LoggedCommand }[] = [];
    proposals.forEach((proposal, at) => {
      // Decodes a copy, because custom code could change the bytes that go into the log.
      if (proposal.dryRun)
        custom.push({ at, proposal, logged: decodeLogged(this.#codec, new Uint8Array(proposal.dryRun)) });
    });
    if (custom.length === 0) return undefined;
    this.#tokens = Math.max(-this.#perSecond, this.#tokens - Math.max(1, custom.length / COMMANDS_PER_RUN));
    const { limit } = this.#timed;
    const endMs = limit.nowMs() + BATCH_MS_MAX;
    const late = new Set<Proposal>();
    const failed = limit.runEach(custom, {
      run: ({ at, proposal, logged }) => {
        if (proposal !== custom[0]?.proposal && limit.nowMs() > endMs) late.add(proposal);
        else this.#timed.dryRun(tree, logged, { index: first.index + at, term: first.term });
      },
      limitMs: ({ logged }) => limit.limitFor(logged.machine, logged.body),
      hasBuiltInWork: ({ logged }) => isBuiltIn(logged.machine),
      undo: () => tree.rollback(),
    });
    // Clients resend the commands that are refused unchecked, and the node can serve other clients in between.
    const unchecked = { code: 'TOO_BUSY', message: 'another command exceeded the time limit' } as const;
    const refused = new Map<Proposal, RequestRefusal>();
    if (this.#vigilantMs > 0) for (const proposal of late) refused.set(proposal, unchecked);
    if (failed === undefined) {
      // Suspends the dry runs for a while. A burst of slow commands would otherwise double the leader's work.
      if (late.size > COMMANDS_PER_RUN) this.#tokens = -this.#perSecond;
      return refused.size === 0 ? undefined : refused;
    }
    const refusal = limit.refuse(failed.overrun);
    if (refusal.code === 'MACHINE_FAILED') this.overran();
    for (const [nth, { proposal }] of custom.slice(failed.at).entries())
      refused.set(proposal, nth === 0 ? refusal : unchecked);
    return refused;
  }
}

/** Whether a command would run. A retry of an applied command only gets its stored outcome. */
function isNew(tree: RecordTree, { session: stamp }: Command): boolean {
  const session = stamp && sessionDraft(tree.space('sessions')).session(stamp.id);
  return stamp !== undefined && session !== undefined && !session.hasOutcome(stamp.sequence);
}
