import { InvariantError, present } from '../../../../lib/base/assert.ts';
import { isObject } from '../../../../lib/base/is-object.ts';
import type { RecordTree } from '../../../records/record-tree.ts';
import { AppliedAt } from '../../framework/applied-at.ts';
import { CLOCK, type Command, type LoggedCommand } from '../../framework/command.ts';
import type { MachineMonitor } from '../../framework/machine-monitor.ts';
import type { AnyMachine, Parsed } from '../../framework/machine.ts';
import { readRootState } from '../../framework/root-records.ts';
import type { EventHistoryLimits } from '../../store/history/history.ts';
import type { EntryPosition } from '../applied-entry.ts';
import { isBuiltIn } from '../built-in-requests.ts';
import { recordLimits } from '../custom-value-limits.ts';
import { createRoot, type Root, type UnknownMachine } from '../root.ts';
import { isDue } from '../run-machine.ts';
import { TXN } from '../txn/txn-requests.ts';
import { commandsIn } from '../txn/txn.ts';
import { activeMachine } from '../versions/active-machine.ts';
import { chainOf } from '../versions/definitions.ts';
import { isExpirySuspended } from './entry-progress.ts';
import { kindOf, type Overrun, StateInterruptedError, type TimeLimit } from './time-limit.ts';
import { trackerOf } from './tracked-machine.ts';

/** What a replica needs to run custom state machines under a time limit. */
export interface TimedMachines {
  readonly limit: TimeLimit;
  /** Returns whether applying an entry may call a custom function. It calls none itself. */
  mayCall(tree: RecordTree, logged: LoggedCommand): boolean;
  /** Returns whether an entry is one custom command, before which no built-in state machine has anything to expire. */
  isOnlyCustom(tree: RecordTree, logged: LoggedCommand): boolean;
  /** Parses the requests that need the watchdog in one run of it. The next `parseCommand` and `parseQuery` calls use that. */
  parseAhead(requests: readonly UnparsedRequest[]): void;
  /** Runs a command on the current records, and rolls it back. Only its duration matters. */
  dryRun(tree: RecordTree, logged: LoggedCommand, position: EntryPosition): void;
}

interface UnparsedRequest {
  readonly kind: 'command' | 'query';
  readonly machine: string;
  readonly body: unknown;
}

/** A root whose custom state machines have a time limit. */
export interface TimedRoot extends Root {
  /** Absent if there is no time limit, or no custom state machine. */
  readonly timed?: TimedMachines;
}

type ParseResult = Parsed<unknown> | UnknownMachine;

/**
 * Like `createRoot`, with a time limit for the custom state machines. Parsing and `nextDeadlineMs` enforce it themselves.
 * The replica enforces it for entries and queries, so that a whole batch shares one run of the watchdog.
 *
 * @param createLimit - called only if there is a custom state machine
 */
export function createTimedRoot(
  machines: readonly AnyMachine[],
  createLimit: () => TimeLimit,
  monitor?: MachineMonitor,
  history?: EventHistoryLimits,
): TimedRoot {
  if (machines.every(({ name }) => isBuiltIn(name))) return createRoot(machines, history);
  const limit = createLimit();
  const root = createRoot(machines, history, monitor, trackerOf(limit));
  const expiring = root.customMachines.filter((each) =>
    chainOf(each).some(({ expire }) => expire !== undefined),
  );
  const withDeadlines = expiring.filter((each) =>
    chainOf(each).some(({ nextDeadlineMs }) => nextDeadlineMs !== undefined),
  );
  const builtInExpiring = [...root.builtIn.values()].filter(({ expire }) => expire !== undefined);
  let ahead: WeakMap<object, ParseResult> | undefined;
  const parse = (name: string, body: unknown, read: Root['parseCommand']): ParseResult =>
    isParseBounded(root, name, body, 0)
      ? read(name, body)
      : (ahead?.get(body as object) ?? parseInTime(limit, name, body, read));
  return {
    ...root,
    parseCommand: (name, body) => parse(name, body, root.parseCommand),
    parseQuery: (name, body) => parse(name, body, root.parseQuery),
    nextDeadlineMs: (tree, wallMs, options) => {
      if (!withDeadlines.some((machine) => isDeadlineUnknown(machine, tree)))
        return root.nextDeadlineMs(tree, wallMs, options);
      // If `nextDeadlineMs` exceeds the time limit, this initial value makes a clock command due at once. Applying that
      // command then identifies the function that overran.
      let deadlineMs: number | undefined = readRootState(tree).timeMs;
      limit.runCalls(limit.limitMs, () => (deadlineMs = root.nextDeadlineMs(tree, wallMs, options)));
      return deadlineMs;
    },
    timed: {
      limit,
      mayCall: (tree, logged) =>
        logged.machine === CLOCK ||
        hasCustomCommand(logged) ||
        expiring.some((machine) => mayExpire(activeMachine(machine, tree), tree, logged)),
      isOnlyCustom: (tree, logged) =>
        logged.machine !== CLOCK &&
        !isBuiltIn(logged.machine) &&
        (logged.timeMs === readRootState(tree).timeMs ||
          !builtInExpiring.some((machine) => isDue(machine, tree, logged))),
      parseAhead: (requests) => {
        ahead = parseTogether(root, limit, requests);
      },
      dryRun: (tree, logged, position) => dryRun(root, tree, logged, position),
    },
  };
}

/** Whether a command is for a custom state machine, or is a transaction that contains such a command. */
export function hasCustomCommand(command: Command): boolean {
  if (command.machine === TXN) return commandsIn(command).some(({ machine }) => !isBuiltIn(machine));
  return !isBuiltIn(command.machine) && command.machine !== CLOCK;
}

function isDeadlineUnknown({ name }: AnyMachine, tree: RecordTree): boolean {
  return tree.space(name).derived === undefined && !isExpirySuspended(tree, name);
}

function mayExpire(machine: AnyMachine, tree: RecordTree, logged: LoggedCommand): boolean {
  if (logged.timeMs === readRootState(tree).timeMs) return false;
  const isPossible = tree.space(machine.name).derived === undefined || isDue(machine, tree, logged);
  return isPossible && !isExpirySuspended(tree, machine.name);
}

function dryRun(root: Root, tree: RecordTree, logged: LoggedCommand, position: EntryPosition): void {
  const machine = activeMachine(
    present(root.machine(logged.machine), 'a parsed command has a machine'),
    tree,
  );
  const at = new AppliedAt(tree, readRootState(tree), logged, position);
  const records = tree.space(machine.name);
  records.settle();
  tree.savepoint(recordLimits(machine, at));
  try {
    machine.apply(records, logged.body, at);
  } catch (error) {
    // Any other error is reported when the command is applied.
    if (error instanceof InvariantError && isBuiltIn(machine.name)) throw error;
  }
  tree.rollback();
}

/** Transactions that are nested deeper than this are parsed under the watchdog, without looking further. */
const INSPECTED_DEPTH_MAX = 4;

/** Returns whether parsing a request certainly runs no custom code, and so needs no watchdog. */
function isParseBounded(root: Root, name: unknown, body: unknown, depth: number): boolean {
  if (typeof name !== 'string') return true;
  if (name !== TXN) return isBuiltIn(name) || (root.machine(name)?.boundedKinds?.has(kindOf(body)) ?? false);
  if (depth > INSPECTED_DEPTH_MAX) return false;
  const { success, failure } = (body ?? {}) as Readonly<Record<string, unknown>>;
  return [success, failure].flat().every((operation) => {
    const { kind, machine, body: inner } = (operation ?? {}) as Readonly<Record<string, unknown>>;
    if (kind === 'txn') return isParseBounded(root, TXN, operation, depth + 1);
    return kind !== 'command' || isParseBounded(root, machine, inner, depth + 1);
  });
}

/** Returns the results by body. Requests after an interruption have none, and are parsed one by one. */
function parseTogether(
  root: Root,
  limit: TimeLimit,
  requests: readonly UnparsedRequest[],
): WeakMap<object, ParseResult> | undefined {
  const unbounded = requests.filter(
    ({ machine, body }) => isObject(body) && !isParseBounded(root, machine, body, 0),
  );
  if (unbounded.length < 2) return undefined;
  const results = new WeakMap<object, ParseResult>();
  try {
    const failed = limit.runEach(unbounded, {
      run: ({ kind, machine, body }) =>
        results.set(
          body as object,
          kind === 'command' ? root.parseCommand(machine, body) : root.parseQuery(machine, body),
        ),
      limitMs: ({ machine, body }) => limit.limitFor(machine, body),
    });
    if (failed !== undefined)
      results.set(unbounded[failed.at]?.body as object, overran(limit, failed.overrun));
  } catch (error) {
    if (!(error instanceof StateInterruptedError)) throw error;
  }
  return results;
}

function overran(limit: TimeLimit, overrun: Overrun): ParseResult {
  return { kind: 'malformed', ...limit.refuse(overrun) };
}

function parseInTime(limit: TimeLimit, name: string, body: unknown, read: Root['parseCommand']): ParseResult {
  let parsed: ParseResult | undefined;
  let overrun: Overrun | undefined;
  try {
    overrun = limit.runEach([body], {
      run: () => (parsed = read(name, body)),
      limitMs: () => limit.limitFor(name, body),
    })?.overrun;
  } catch (error) {
    // Parsing does not touch the records, so they are intact.
    if (!(error instanceof StateInterruptedError)) throw error;
    return {
      kind: 'malformed',
      code: 'TOO_BUSY',
      message: 'this node was paused while it parsed the request',
    };
  }
  if (overrun === undefined) return present(parsed, 'a parser that returns has a result');
  return overran(limit, overrun);
}
