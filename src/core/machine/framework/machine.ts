import type { Index, Revision, Term } from '../../../lib/base/flavor.ts';
import type { ReadRecords, Records } from '../../records/records.ts';
import type { ReadSpaces } from '../../records/spaces.ts';

/** The log position and time at which a command is applied. They are the same on every node. */
export interface At {
  readonly index: Index;
  readonly term: Term;
  /**
   * Log time in ms. It is monotonic, advances only while there is a leader, and is independent of any wall clock. Use
   * it for deadlines, so that a clock jump expires nothing.
   */
  readonly timeMs: number;
  /** The leader's wall clock in ms since 1970. It is only for display, and for deciding when a scheduled message is due. */
  readonly wallMs: number;
  /** Revision that this command's changes get, if it emits an event. */
  readonly revision: Revision;
  /**
   * The active cluster version. A release may change the result of an existing command only from a new cluster version,
   * so that all nodes, and every later replay of the log, switch behaviour at the same entry.
   */
  readonly clusterVersion: number;
}

/** What the functions of a custom state machine get as `at`. */
export interface VersionedAt extends At {
  /** The machine's active version, which may be lower than its `version`; 0 until one is activated. */
  readonly version: number;
}

/** Converts the value of one record to its new shape. It must be deterministic, and cannot read other records. */
export type Migration = (value: never, key: string) => unknown;

/** A change that watchers are notified of. All events of one command share one revision. */
export interface MachineEvent {
  /** Kind of change, such as `put` or `delete`. Each state machine documents its kinds. */
  readonly kind: string;
  /** The changed key, which watches filter on: a binary string with one character per byte. */
  readonly key: string;
  /** A plain value. Each state machine documents its shape. */
  readonly value: unknown;
}

/** Outcome of a command. A business-rule rejection, such as "out of stock", is an ordinary result. */
export interface Applied<Result> {
  readonly result: Result;
  readonly events: readonly MachineEvent[];
  /**
   * Whether the state machine rejected the command. Its changes are then rolled back, along with those of any enclosing
   * transaction.
   */
  readonly refused?: boolean;
}

/** A well-formed command or query, or the reason why it is rejected before it enters the log. */
export type Parsed<T> =
  | { readonly kind: 'parsed'; readonly value: T }
  | { readonly kind: 'malformed'; readonly code: ParseCode; readonly message: string };

/**
 * Error codes of parsing. `UNKNOWN_MACHINE` is for a transaction that contains a command of an unknown state machine.
 * The last two are for a parser that the time limit has interrupted.
 */
export type ParseCode =
  | 'BAD_REQUEST'
  | 'KEY_INVALID'
  | 'VALUE_TOO_LARGE'
  | 'UNKNOWN_MACHINE'
  | 'MACHINE_FAILED'
  | 'TOO_BUSY';

/**
 * A replicated state machine: functions over an ordered space of records. It has no state of its own, so snapshots,
 * storage and repair are implemented once for all machines.
 *
 * `apply`, `query` and `expire` are deterministic: no clock, no randomness, no state outside of `records`. Commands,
 * queries, results and records are plain values: null, booleans, numbers, strings, `Uint8Array`, and arrays and objects
 * of them. Changing a value has no effect until it is put.
 */
export interface Machine<Command, Result, Query, Answer> {
  /** Lower-case letters, digits and dashes. Records are stored under `name/`, and clients address the machine by it. */
  readonly name: string;
  /**
   * Version of a custom state machine's code: an integer from 1. The cluster activates it once every member runs it. A
   * machine that declares none has version 0.
   */
  readonly version?: number;
  /**
   * Kinds of request whose parser runs no custom code and no pattern, and so needs no time limit.
   *
   * @internal
   */
  readonly boundedKinds?: ReadonlySet<string>;
  /** The machine's earlier definition. It runs instead of this one while its version, or a lower one, is active. */
  readonly previous?: AnyMachine;
  /** By version: the function that every record passes through once, when that version is activated. Needs `previous`. */
  readonly migrations?: Readonly<Record<number, Migration>>;
  /**
   * The kinds and fields of the commands; see `request-shape.ts`.
   *
   * @internal
   */
  readonly commandShape?: ReadonlySet<string>;
  /** @internal */
  readonly queryShape?: ReadonlySet<string>;
  /**
   * Set by `withVersions`, for a machine that declares a version.
   *
   * @internal
   */
  readonly versions?: {
    /** The machine as its module exports it. */
    readonly code: AnyMachine;
    readonly isolate: (machine: AnyMachine) => AnyMachine;
    readonly tracker: Tracker;
    /** Results of `activeMachine` by version, for use while no migration is running. */
    readonly cache: Map<number, AnyMachine>;
  };
  parseCommand(value: unknown): Parsed<Command>;
  parseQuery(value: unknown): Parsed<Query>;
  apply(records: Records, command: Command, at: At): Applied<Result>;
  /**
   * Returns the result, or `Steps` that produce it, such as a generator.
   *
   * @param spaces - the spaces named by `spacesFor`, in the same snapshot. Passed only to built-in machines.
   */
  query(records: ReadRecords, query: Query, spaces?: ReadSpaces): Answer;
  /**
   * Returns the names of all record spaces that a query reads; by default only the machine's own. Ignored for custom
   * machines, which are isolated from each other.
   */
  spacesFor?(query: Query): readonly string[];
  /** Processes everything that is due by `at.timeMs`. Called before every command of any state machine. */
  expire?(records: Records, at: At): readonly MachineEvent[];
  /**
   * Returns the log time at which `expire` next has work to do.
   *
   * @param at - used by the store itself. Custom machines do not get it.
   */
  nextDeadlineMs?(records: ReadRecords, at?: Pick<At, 'clusterVersion'>): number | undefined;
  /**
   * Returns the wall clock time, in ms since 1970, at which `expire` has work to do even if log time has not yet
   * reached `nextDeadlineMs`.
   *
   * @internal Only built-in machines implement it.
   */
  nextWallDeadlineMs?(records: ReadRecords): number | undefined;
  /**
   * Migrates the machine's records to a new cluster version. Called once, when the version rises from `before` to
   * `at.clusterVersion`. It must change only a few records; `expire` can do the rest. Nothing can skip it, so it must finish.
   */
  upgrade?(records: Records, before: number, at: At): void;
  /** Whether a command may grow the state; true by default. A full store still accepts a command if this is false. */
  mayGrow?(command: Command): boolean;
  /** Whether a command finishes or maintains existing work; false by default. A full store keeps a reserve for those. */
  usesReserve?(command: Command): boolean;
  /**
   * Returns the key of the first record that a command reads. This is only a prefetch hint: it lets the records of many
   * commands be fetched from memory together, which is faster than one at a time. Ignored for custom machines.
   */
  keyOf?(command: Command): string | undefined;
  /**
   * Returns the cluster version that a command requires, for a command added later than its state machine. See
   * `PROTOCOL_VERSION`.
   */
  since?(command: Command): number;
  /**
   * Reports that a call of a custom state machine failed.
   *
   * @param action - `command`, `query` or the name of the function
   * @internal Only `isolateMachine` implements it.
   */
  onFailure?(error: unknown, action: string, body?: unknown, at?: At): void;
}

/** Connects custom state machines to the time limit. */
export interface Tracker {
  /** Wraps the code itself. */
  machine(machine: AnyMachine): AnyMachine;
  /** Wraps the result of `machine` once it is isolated. */
  guarded(machine: AnyMachine): AnyMachine;
  /** Wraps records that the store uses in the middle of a machine's call. */
  records(records: Records): Records;
  /** Runs calls that change nothing under the limit. Returns a description of the overrun, if there is one. */
  inTime(work: () => void): string | undefined;
}

/** A state machine with erased types. This is safe, since it receives only values that its own parsers produced. */
export type AnyMachine = Machine<unknown, unknown, unknown, unknown>;
