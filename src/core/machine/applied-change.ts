import type { Index, Revision } from '../../lib/base/flavor.ts';
import type { Principal } from './auth/auth-types.ts';
import { isBuiltIn } from './built-in-requests.ts';
import type { LoggedCommand } from './command.ts';
import type { RevisionRecord } from './history/revision-record.ts';
import { MVCC } from './mvcc/mvcc-requests.ts';
import type { MachineStep } from './run-machine.ts';
import { SHOP } from './shop/shop-fields.ts';

/** A command that changed state, and who sent it. */
export interface AppliedChange {
  readonly by: Principal;
  /** Person or application on whose behalf the sender claims to have acted. Absent if the sender named none. */
  readonly actor?: string;
  readonly index: Index;
  readonly revision: Revision;
  /** The leader's wall clock, ms since 1970. */
  readonly wallMs: number;
  /** State machine that ran the command. */
  readonly machine: string;
  /** Kind of the command, if it has one. */
  readonly kind: string | undefined;
  /** Machines, kinds and keys of the events, in the history's format. Values may be absent. Undefined without events. */
  readonly record: RevisionRecord | undefined;
}

/** Called for each change while a command is applied. It must not modify any state. */
export type ChangeObserver = (change: AppliedChange) => void;

/**
 * Notifies the observer of a command that may have changed state. This includes every accepted command of a custom
 * state machine, which may change state without emitting an event.
 */
export function notifyChange(
  observer: ChangeObserver,
  by: Principal,
  { machine, body, wallMs }: Pick<LoggedCommand, 'machine' | 'body' | 'wallMs'>,
  { outcome, added }: MachineStep,
): void {
  if (outcome.kind === 'refused') return;
  if (added === undefined && isBuiltIn(machine) && machine !== MVCC) return;
  const { index, revision } = outcome;
  const { kind, actor } = (body ?? {}) as { readonly kind?: unknown; readonly actor?: unknown };
  const change = {
    by,
    index,
    revision,
    wallMs,
    machine,
    kind: typeof kind === 'string' ? kind : undefined,
    record: added?.record,
  };
  observer(machine === SHOP && typeof actor === 'string' ? { ...change, actor } : change);
}
