import type { CommandOutcome, CommandRefusal } from '../../../core/machine/framework/command.ts';
import {
  type BatchResult,
  unpackBatch,
  unpackOutcomes,
} from '../../../core/machine/root/batch/batch-requests.ts';
import { isBatch } from '../../../core/machine/root/built-in-requests.ts';
import type { ReferenceEntry } from '../monitors/reference.ts';
import { claim } from '../violation.ts';

const NAME = 'batches';

/**
 * Returns the commands of a log entry for a model to replay. Each write of a batch that took effect is returned as if it
 * had an entry of its own, except those that the leader refused before the batch entered the log.
 *
 * @throws Violation unless each write has one outcome, and each write that the leader refused is reported as refused
 */
export function commandsOf(entry: ReferenceEntry): readonly ReferenceEntry[] {
  const { index, logged, outcome, effective } = entry;
  if (!isBatch(logged.machine, logged.body)) return [entry];
  if (!effective || outcome.kind !== 'applied') return [];
  const items = unpackBatch(logged.body);
  const outcomes = unpackOutcomes(outcome.result as BatchResult);
  claim(
    outcomes.length === items.length,
    NAME,
    () => `entry ${index} has ${items.length} writes, but ${outcomes.length} outcomes`,
  );
  return outcomes.flatMap((writeOutcome, at) => {
    const body = items[at];
    if (body?.kind === 'refused') {
      claim(
        writeOutcome.kind === 'refused',
        NAME,
        () => `write ${at} of entry ${index} was both refused and applied`,
      );
      return [];
    }
    const given: CommandOutcome =
      writeOutcome.kind === 'applied'
        ? { ...writeOutcome, index }
        : { ...writeOutcome, code: writeOutcome.code as CommandRefusal };
    return { index, logged: { ...logged, body }, outcome: given, effective: writeOutcome.kind === 'applied' };
  });
}
