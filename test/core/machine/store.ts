import { Packr } from 'msgpackr';
import type { CommandOutcome, SessionStamp } from '../../../src/core/machine/framework/command.ts';
import type { MachineMonitor } from '../../../src/core/machine/framework/machine-monitor.ts';
import type { AnyMachine } from '../../../src/core/machine/framework/machine.ts';
import { readRootState } from '../../../src/core/machine/framework/root-records.ts';
import type { ChangeObserver } from '../../../src/core/machine/root/applied-change.ts';
import { isBuiltIn } from '../../../src/core/machine/root/built-in-requests.ts';
import type { QueryOutcome } from '../../../src/core/machine/root/execute-query.ts';
import { createRoot, type Root } from '../../../src/core/machine/root/root.ts';
import type { EntryProgress } from '../../../src/core/machine/root/time-limit/entry-progress.ts';
import type { EventHistoryLimits } from '../../../src/core/machine/store/history/history.ts';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import type { RecordEntry } from '../../../src/core/records/records.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';

const packr = new Packr({ useRecords: false });

/** Runs the state machines without Raft: a root over one tree, applying commands sequentially. */
export class Store {
  readonly root: Root;
  tree: RecordTree = new RecordTree();
  timeMs = 1000;
  /** Time by which the hosts' wall clocks are ahead of log time. */
  aheadMs = 5_000_000;
  observer: ChangeObserver | undefined;
  progress: EntryProgress | undefined;
  #index = 0;
  #sequence = 0;
  #session: number | undefined;

  /** @param history - history retention limits */
  constructor(machines: readonly AnyMachine[], history?: EventHistoryLimits, monitor?: MachineMonitor) {
    this.root = createRoot(machines, history, monitor);
  }

  /** Raises the store to the latest cluster version. */
  upgrade(): this {
    this.tick({ raiseTo: PROTOCOL_VERSION });
    return this;
  }

  /** Applies a clock command, as the leader does when a deadline is due. */
  tick(body: unknown = null): void {
    this.applyRaw('clock', body, undefined);
  }

  get index(): number {
    return this.#index;
  }

  get revision(): number {
    return readRootState(this.tree).revision;
  }

  /** Applies a command without parsing it. */
  applyRaw(machine: string, body: unknown, session: SessionStamp | undefined): CommandOutcome {
    this.#index++;
    const logged = { machine, body, session, timeMs: this.timeMs, wallMs: this.aheadMs + this.timeMs };
    return this.root.apply(
      this.tree,
      reload(logged),
      { index: this.#index, term: 1 },
      this.observer,
      this.progress,
    );
  }

  /** Parses a command, applies it in this store's default session, and returns its result. */
  run<Result>(machine: string, body: unknown): Result {
    const outcome = this.outcome(machine, body);
    if (outcome.kind !== 'applied') throw new Error(`${outcome.code}: ${outcome.message}`);
    return outcome.result as Result;
  }

  outcome(machine: string, body: unknown): CommandOutcome {
    const parsed = this.root.parseCommand(machine, body);
    if (parsed.kind !== 'parsed') throw new Error(parsed.message);
    if (machine === 'sessions') return this.applyRaw(machine, parsed.value, undefined);
    this.#session ??= this.open();
    this.#sequence++;
    const stamp = { id: this.#session, sequence: this.#sequence, ackedBelow: this.#sequence };
    const outcome = this.applyRaw(machine, parsed.value, stamp);
    if (outcome.kind === 'refused' && outcome.code === 'SESSION_EXPIRED') {
      this.#session = undefined;
      return this.outcome(machine, body);
    }
    return outcome;
  }

  open(ttlMs = 3_600_000): number {
    const outcome = this.applyRaw('sessions', { kind: 'open', ttlMs }, undefined);
    if (outcome.kind !== 'applied') throw new Error(outcome.message);
    return (outcome.result as { id: number }).id;
  }

  ask<Answer>(machine: string, body: unknown): Answer {
    const parsed = this.root.parseQuery(machine, body);
    if (parsed.kind !== 'parsed') throw new Error(parsed.message);
    const outcome = isBuiltIn(machine)
      ? this.#askSnapshot(machine, parsed.value)
      : this.root.query(this.tree, machine, parsed.value);
    if (outcome.kind !== 'answered') throw new Error(outcome.message);
    return outcome.result as Answer;
  }

  /** A busy node postpones any query, and then runs it on a snapshot of the spaces that it names. */
  #askSnapshot(machine: string, body: unknown): QueryOutcome {
    const open = this.root.openQuery(this.tree, machine, body);
    const outcome = open.advance(Infinity)!;
    open.close();
    return outcome;
  }

  /** Restarts the store: all records are encoded and decoded again. */
  restart(): void {
    const { bytes } = this.tree;
    this.tree = new RecordTree(reload(all(this.tree)));
    if (this.tree.bytes !== bytes) throw new Error('the size changed by a reload');
  }
}

/** Lists all records in order. */
export function all(records: Pick<RecordTree, 'range'>): RecordEntry<unknown>[] {
  return [...records.range('', undefined)];
}

/** Copies a plain value by encoding and decoding it. */
export function reload<T>(value: T): T {
  return plain(packr.decode(packr.encode(value))) as T;
}

/** Converts the buffers in a value to plain byte arrays. */
function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return Uint8Array.from(value);
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, plain(field)]));
}
