import { type CommandOutcome, type LoggedCommand } from '../../../core/machine/framework/command.ts';
import { EVENT_KIND_LENGTH_MAX } from '../../../core/machine/framework/limits.ts';
import { TXN, type Txn, type TxnResult } from '../../../core/machine/root/txn/txn-requests.ts';
import type { Random } from '../../../lib/base/random.ts';
import type { CommittedHistory } from '../monitors/reference.ts';
import { claim } from '../violation.ts';
import { type BankTransfer, checkBankRecords, checkGained, OPENING_BALANCE } from './bank.ts';
import { drawReadKind, type Submit, type Workload } from './workload.ts';

const ACCOUNTS = ['a', 'b', 'c', '\xef\xbb\xbf\0'] as const;
const NAME = 'bank model';

/**
 * Clients that transfer money. If an account has insufficient funds, the state machine throws and nothing may change.
 * A transfer whose event is too large fails in the same way, if the cluster version limits event sizes.
 */
export class BankWorkload implements Workload {
  readonly name = 'bank';

  next(random: Random, submit: Submit): void {
    const from = random.pick(ACCOUNTS);
    if (random.chance(0.3)) {
      submit({
        kind: 'query',
        machine: 'bank',
        body: { kind: 'balance', account: from },
        ...drawReadKind(random),
      });
      return;
    }
    if (random.chance(0.2)) {
      const body = { kind: 'gained' };
      submit({ kind: 'query', machine: 'bank', body, ...drawReadKind(random) }, (response) => {
        if (response.kind === 'ok') checkGained(response.result);
      });
      return;
    }
    const amount = random.integer(1, 2 * OPENING_BALANCE);
    const purpose = 'p'.repeat(random.pick([1, 1, 1, EVENT_KIND_LENGTH_MAX, EVENT_KIND_LENGTH_MAX + 1]));
    const body = { kind: 'transfer', from, to: random.pick(ACCOUNTS), amount, purpose };
    submit({ kind: 'command', machine: 'bank', body });
  }

  /** Replays the transfers in an independent model. */
  check({ reference }: { readonly reference: Pick<CommittedHistory, 'entries' | 'tree'> }): void {
    checkBankRecords(reference.tree);
    const model = new Map<string, number>();
    const failed = new Set<string>();
    const balanceOf = (account: string): number => model.get(account) ?? OPENING_BALANCE;
    for (const { index, logged, outcome: given, effective } of reference.entries.values()) {
      const applied = transferIn(logged, given);
      if (applied === undefined) continue;
      const { outcome } = applied;
      const { from, to, amount, purpose = '' } = applied.transfer;
      const hasFailed = outcome.kind === 'refused' && outcome.code === 'MACHINE_FAILED';
      if (!effective && !hasFailed) continue;
      const stamp = `${logged.session?.id}/${logged.session?.sequence}`;
      // Skips the retry of a failed command: it returns the original failure, even if the account now has enough money.
      if (hasFailed && failed.has(stamp)) continue;
      if (hasFailed) failed.add(stamp);
      const left = balanceOf(from) - amount;
      const isTooLarge = purpose.length > EVENT_KIND_LENGTH_MAX;
      claim(
        hasFailed === (left < 0 || isTooLarge),
        NAME,
        () => `entry ${index}: ${amount} from ${from}, which held ${balanceOf(from)}, gave ${outcome.kind}`,
      );
      if (hasFailed) continue;
      model.set(from, left);
      model.set(to, balanceOf(to) + amount);
      claim(
        outcome.kind === 'applied' && outcome.result === balanceOf(from),
        NAME,
        () => `entry ${index} gave ${JSON.stringify(outcome)}, where ${from} held ${balanceOf(from)}`,
      );
    }
  }
}

/** Returns the transfer that an entry applied or rejected, alone or as part of a transaction. */
function transferIn(
  { machine, body }: LoggedCommand,
  outcome: CommandOutcome,
): { readonly transfer: BankTransfer; readonly outcome: CommandOutcome } | undefined {
  if (machine === 'bank') return { transfer: body as BankTransfer, outcome };
  if (machine !== TXN) return undefined;
  const at = (body as Txn).success.findIndex(
    (operation) => operation.kind === 'command' && operation.machine === 'bank',
  );
  const part = (body as Txn).success[at];
  if (part?.kind !== 'command') return undefined;
  const transfer = part.body as BankTransfer;
  if (outcome.kind === 'refused') return { transfer, outcome };
  const result = outcome.result as TxnResult;
  if (result.kind === 'refused' || !result.succeeded) return undefined;
  return { transfer, outcome: { ...outcome, result: result.results[at] } };
}
