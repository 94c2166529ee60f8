import type { Index, Term } from '../../../lib/base/flavor.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { BuiltInMachines } from '../framework/built-in-machine.ts';
import type { LoggedCommand } from '../framework/command.ts';
import type { AnyMachine } from '../framework/machine.ts';
import type { EventHistoryLimits } from '../store/history/history.ts';
import type { ChangeObserver } from './applied-change.ts';
import type { EntryProgress } from './time-limit/entry-progress.ts';

/** Configuration that is identical on all nodes of a cluster. */
export interface Rules {
  readonly machines: ReadonlyMap<string, AnyMachine>;
  readonly builtIn: BuiltInMachines;
  /** State machines with deadlines, which are checked before every command. */
  readonly expiring: readonly ExpiringMachine[];
  readonly history: EventHistoryLimits;
}

interface ExpiringMachine {
  readonly machine: AnyMachine;
  /** Its space, if the deadline cached there alone decides whether it is due: it has no versions and no backoff. */
  readonly cachedIn: string | undefined;
}

/** The position of a command in the log. */
export interface EntryPosition {
  readonly index: Index;
  readonly term: Term;
}

/** A committed command while the root applies it: the arguments of `Root.apply`. */
export interface AppliedEntry {
  readonly rules: Rules;
  readonly tree: RecordTree;
  readonly logged: LoggedCommand;
  readonly position: EntryPosition;
  readonly observer: ChangeObserver | undefined;
  readonly progress: EntryProgress | undefined;
}
