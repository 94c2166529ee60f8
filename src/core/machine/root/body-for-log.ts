import type { Random } from '../../../lib/base/random.ts';
import type { Command } from '../framework/command.ts';
import type { Principal } from '../framework/requests.ts';
import { type LeaseCommand, LEASES } from '../store/keys/lease-requests.ts';
import { withGrantee, withRandomLeaseId } from '../store/lease/lease.ts';
import { sessions, type SessionsCommand, withRandomSessionId } from '../store/sessions/sessions.ts';
import { type Txn, TXN } from './txn/txn-requests.ts';
import { mapCommands } from './txn/txn.ts';

/**
 * Returns the body of a parsed command as it enters the log. The leader adds any random ids here, because state
 * machines must be deterministic. For a command that opens a session or grants a lease, it also adds the user.
 */
export function bodyForLog(
  { machine, body }: Pick<Command, 'machine' | 'body'>,
  random: Random,
  by?: Principal,
): unknown {
  switch (machine) {
    case sessions.name:
      return withRandomSessionId(body as SessionsCommand, random, by);
    case LEASES:
      return withGrantee(withRandomLeaseId(body as LeaseCommand, random), by);
    case TXN:
      return mapCommands(body as Txn, (part) => ({ ...part, body: bodyForLog(part, random, by) }));
    default:
      return body;
  }
}
