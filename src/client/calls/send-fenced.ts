import { TXN, type TxnRequest, type TxnResult } from '../../core/machine/root/txn/txn-requests.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { pickFields } from '../../lib/base/read-fields.ts';
import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { refusal } from '../kv/key-results.ts';
import type { WriteOptions } from '../options.ts';
import { builtBody, type Reply } from './call.ts';
import { CALL_OPTIONS } from './option-rules.ts';
import { withOwnFields } from './with-own-fields.ts';

/**
 * Sends any command under a fencing token: as the one operation of a transaction that compares the token. `shape` gets
 * the reply that the command would have had alone.
 *
 * @throws StoreError LOCK_GONE
 */
export function sendFenced<T>(
  channel: ClusterChannel,
  machine: string,
  body: () => unknown,
  options: WriteOptions,
  shape: (reply: Reply) => T,
): Promise<T> {
  const request = (): object => {
    const command = builtBody(body());
    const fenced = { kind: 'txn', compare: [withOwnFields({ target: 'fence' }, { ...options.fence })] };
    if (machine !== TXN)
      return {
        ...fenced,
        success: [machine === 'kv' ? command : { kind: 'command', machine, body: command }],
      };
    // Only the outermost transaction may have a note.
    const { message, rollbackTo, ...inner } = { ...(command as TxnRequest) };
    return { ...fenced, success: [inner], ...withoutUndefined({ message, rollbackTo }) };
  };
  return channel.command(TXN, request, pickFields(options, CALL_OPTIONS), (reply) =>
    shape({ ...reply, result: resultOf(machine, reply.result as TxnResult) }),
  );
}

function resultOf(machine: string, outcome: TxnResult): unknown {
  if (outcome.kind === 'txn') {
    if (outcome.succeeded) return outcome.results[0];
    throw refusal('fenced');
  }
  const { reason, part, message, result } = outcome;
  if (machine === TXN) return { ...outcome, part: withoutOuter(part), message: withoutOuter(message) };
  if (reason === 'part-refused') return result;
  if (reason === 'too-many-keys' && machine === 'kv') return { kind: 'refused', reason };
  throw new StoreError('BAD_REQUEST', withoutOuter(message));
}

/** Removes the added transaction from the path of an operation. */
function withoutOuter(text: string): string {
  return text.replace(/^success\[0\]\./, '');
}
