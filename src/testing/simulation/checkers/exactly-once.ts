import type { Command } from '../../../core/machine/framework/command.ts';
import { unpackBatch } from '../../../core/machine/root/batch/batch-requests.ts';
import { isBatch } from '../../../core/machine/root/built-in-requests.ts';
import { isObject } from '../../../lib/base/is-object.ts';
import type { CallRecord } from '../calls.ts';
import { deepEqual } from '../deep-equal.ts';
import type { CommittedHistory } from '../monitors/reference.ts';
import { claim } from '../violation.ts';

const NAME = 'exactly once';

/**
 * Checks that commands took effect exactly once, as clients see it. An acknowledged command must have taken effect
 * at the log index in its reply, with the reply's result. A rejected command must never have taken effect.
 *
 * `Reference` also checks that no command took effect twice. Together, these checks show that retries are safe.
 *
 * @throws Violation
 */
export function checkExactlyOnce(calls: readonly CallRecord[], reference: CommittedHistory): void {
  for (const { call, stamp, answer, client } of calls) {
    if (call.kind !== 'command') continue;
    const what = (): string => `${call.machine} ${JSON.stringify(call.body)} of client ${client}`;
    if (answer.kind === 'refused' && stamp !== undefined) {
      const effect = reference.effectOf(stamp.id, stamp.sequence);
      claim(
        effect === undefined,
        NAME,
        () => `${what()} was refused and yet took effect in entry ${effect?.index}`,
      );
    }
    if (answer.kind !== 'ok') continue;
    const entry = reference.entries.get(answer.index);
    claim(
      entry !== undefined,
      NAME,
      () => `${what()} was acknowledged in entry ${answer.index}, which is not committed`,
    );
    const { logged, outcome, effective } = entry;
    claim(
      effective && outcome.kind === 'applied',
      NAME,
      () => `${what()} took no effect in entry ${answer.index}`,
    );
    const same =
      logged.machine === call.machine &&
      isAsSent(logged, call.body) &&
      logged.session?.id === stamp?.id &&
      logged.session?.sequence === stamp?.sequence;
    claim(
      same,
      NAME,
      () => `${what()} was acknowledged in entry ${answer.index}, which holds another command`,
    );
    claim(
      deepEqual(outcome.result, answer.result) && outcome.revision === answer.revision,
      NAME,
      () => `${what()} got ${JSON.stringify(answer)}, where the log says ${JSON.stringify(outcome)}`,
    );
  }
}

/** Whether the log has the command that the client sent. The leader may have replaced writes of a batch by refusals. */
function isAsSent({ machine, body }: Command, sent: unknown): boolean {
  if (!isBatch(machine, body) || !isBatch(machine, sent)) return deepEqual(asSent(body), sent);
  const writes = unpackBatch(sent);
  const isKept = (item: { readonly kind: string }, at: number): boolean =>
    item.kind === 'refused' || deepEqual(item, writes[at]);
  return body.count === sent.count && unpackBatch(body).every(isKept);
}

/** Body of a command as its client sent it, without the id and the user that the leader may have added. */
function asSent(body: unknown): unknown {
  if (!isObject(body) || !('drawnId' in body || 'grantee' in body)) return body;
  const { drawnId: _, by: __, grantee: ___, ...sent } = body;
  return sent;
}
