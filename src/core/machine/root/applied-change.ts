import type { Index, Revision } from '../../../lib/base/flavor.ts';
import type { AnyBuiltInMachine } from '../framework/built-in-machine.ts';
import type { Principal } from '../framework/requests.ts';
import { MVCC } from '../store/history/mvcc-requests.ts';
import type { RevisionRecord } from '../store/history/revision-record.ts';
import { isBuiltIn } from './built-in-requests.ts';
import type { MachineStep } from './run-machine.ts';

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
  machine: AnyBuiltInMachine,
  body: unknown,
  wallMs: number,
  { outcome, added }: MachineStep,
): void {
  if (outcome.kind === 'refused') return;
  const { name } = machine;
  if (added === undefined && isBuiltIn(name) && name !== MVCC) return;
  const { index, revision } = outcome;
  const given = (body as { readonly kind?: unknown } | null | undefined)?.kind;
  const kind = typeof given === 'string' ? given : undefined;
  const change = { by, index, revision, wallMs, machine: name, kind, record: added?.record };
  const actor = isBuiltIn(name) ? machine.actorOf?.(body) : undefined;
  observer(actor === undefined ? change : { ...change, actor });
}
