/** The leader's checks of a command before it enters the log. Each returns the command, or why it is refused. */

import type { ErrorCode } from '../../lib/base/errors.ts';
import { authMode } from '../machine/auth/authorize.ts';
import { refuseWrites, wholeRefusal } from '../machine/batch/admit-batch.ts';
import type { RequestRefusal, WriteRefusal } from '../machine/batch/batch-requests.ts';
import { isBatch } from '../machine/built-in-requests.ts';
import type { Command } from '../machine/command.ts';
import type { Principal } from '../machine/requests.ts';
import { isSessionOwner } from '../machine/sessions/exactly-once.ts';
import { sessions, type SessionsCommand } from '../machine/sessions/sessions.ts';
import type { RecordTree } from '../records/record-tree.ts';
import type { CommandInput } from './input.ts';
import type { Permissions } from './permissions.ts';

const SESSIONS = sessions.name;
const TOO_LATE = 'the command waited until its deadline';

/** Returns the command, without the writes whose deadlines have passed; or its refusal if its own deadline has passed. */
export function beforeDeadline(
  { command, deadlineMs = Infinity, writeDeadlinesMs }: CommandInput,
  nowMs: number,
): Command | RequestRefusal {
  if (deadlineMs <= nowMs) return { code: 'TOO_BUSY', message: TOO_LATE };
  if (writeDeadlinesMs?.some((ms) => ms <= nowMs) !== true) return command;
  return admitted(command, 'TOO_BUSY', (_, at) =>
    (writeDeadlinesMs[at] ?? Infinity) <= nowMs ? TOO_LATE : undefined,
  );
}

/**
 * Rejects a command that uses another user's session, or for which its user lacks permission. The check is up to date,
 * because a serving leader's state includes every acknowledged permission change.
 */
export function authorized(
  tree: RecordTree,
  command: Command,
  by: Principal,
  permissions: Permissions,
): Command | RequestRefusal {
  const { machine, session, body } = command;
  const id = session?.id ?? (machine === SESSIONS ? sessionIn(body as SessionsCommand) : undefined);
  const mode = authMode(tree);
  if (id !== undefined && !isSessionOwner(tree.space(SESSIONS), id, by.user, mode))
    return { code: 'SESSION_EXPIRED', message: `session ${id} does not belong to ${by.user}` };
  if (mode === 'off') return command;
  return admitted(command, 'DENIED', (each) =>
    permissions.refuse(tree, by, { kind: 'command', machine, body: each.body }),
  );
}

/**
 * Returns the command if it passes a check, and otherwise its refusal. Each write of a batch is checked separately, and
 * the batch is refused only if none passes.
 *
 * @param check - returns why a command, or the write at a position of a batch, is refused; undefined if it passes
 */
export function admitted(
  command: Command,
  code: ErrorCode,
  check: (command: Command, at: number) => string | undefined,
): Command | RequestRefusal {
  const { machine, session, body } = command;
  const refuse = (each: Command, at: number): WriteRefusal | undefined => {
    const message = check(each, at);
    return message === undefined ? undefined : { kind: 'refused', code, message };
  };
  if (!isBatch(machine, body)) return refuse(command, 0) ?? command;
  const rest = refuseWrites(body, (write, at) => refuse({ machine, session, body: write }, at));
  return wholeRefusal(rest) ?? { machine, session, body: rest };
}

/** Returns the session id in a `keep-alive` or `close` command; undefined for `open`. */
function sessionIn(command: SessionsCommand): number | undefined {
  return command.kind === 'open' ? undefined : command.id;
}
