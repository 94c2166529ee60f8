import {
  CLOCK,
  type CommandOutcome,
  type StoreEvent,
} from '../../../../src/core/machine/framework/command.ts';
import type { AnyMachine } from '../../../../src/core/machine/framework/machine.ts';
import { readVersion, readRootState } from '../../../../src/core/machine/framework/root-records.ts';
import { createRoot, type Root } from '../../../../src/core/machine/root/root.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import { PROTOCOL_VERSION } from '../../../../src/lib/base/version.ts';
import type {
  SimulatedResponse,
  SimulatedCall,
  CallRecord,
} from '../../../../src/testing/simulation/calls.ts';
import type {
  CommittedHistory,
  ReferenceEntry,
} from '../../../../src/testing/simulation/monitors/reference.ts';
import type { Changed } from '../../../../src/testing/simulation/properties/state-follows-log.ts';
import { eventsFrom } from '../../../support/events-from.ts';

/** Applies calls directly to state machines, without Raft, and records the history that the checkers read. */
export class PlainLog implements CommittedHistory {
  readonly tree: RecordTree = new RecordTree();
  readonly entries: Map<number, ReferenceEntry> = new Map<number, ReferenceEntry>();
  readonly calls: CallRecord[] = [];
  timeMs = 0;
  readonly #root: Root;
  readonly #changes: (readonly Changed[])[] = [];
  readonly #events: (readonly StoreEvent[])[] = [];
  readonly #values = new Map<string, unknown>();
  readonly #session: number;
  #index = 0;

  constructor(machines: readonly AnyMachine[]) {
    this.#root = createRoot(machines);
    const opened = this.#apply('sessions', { kind: 'open', ttlMs: 3_600_000 });
    this.#session = opened.kind === 'applied' ? (opened.result as { readonly id: number }).id : 0;
    this.#apply(CLOCK, { raiseTo: PROTOCOL_VERSION });
  }

  /** Advances log time. */
  pass(timeMs: number): void {
    this.timeMs += timeMs;
    this.#apply(CLOCK, null);
  }

  submit(call: SimulatedCall): SimulatedResponse {
    const response = call.kind === 'command' ? this.#run(call.machine, call.body) : this.#query(call);
    this.calls.push({ client: 1, call, stamp: undefined, callUs: 0, returnUs: 0, answer: response });
    return response;
  }

  effectOf(_: number, sequence: number): ReferenceEntry | undefined {
    return this.entries.get(sequence);
  }

  changesOf(index: number): readonly Changed[] {
    return this.#changes[index] ?? [];
  }

  eventsOf(index: number): readonly StoreEvent[] {
    return this.#events[index] ?? [];
  }

  #run(machine: string, body: unknown): SimulatedResponse {
    const version = this.#root.versionNeeded({ machine, body, session: undefined });
    if (version > readVersion(this.tree)) return { kind: 'refused', code: 'BAD_REQUEST' };
    const outcome = this.#apply(machine, body);
    if (outcome.kind === 'refused') throw new Error(outcome.message);
    return { ...outcome, kind: 'ok' };
  }

  #query({ machine, body }: SimulatedCall): SimulatedResponse {
    const outcome = this.#root.query(this.tree, machine, body);
    if (outcome.kind !== 'answered') throw new Error(outcome.message);
    const revision = readRootState(this.tree).revision;
    return { kind: 'ok', result: outcome.result, revision, index: this.#index };
  }

  #apply(machine: string, body: unknown): CommandOutcome {
    const index = ++this.#index;
    const isBare = machine === CLOCK || machine === 'sessions';
    const session = isBare ? undefined : { id: this.#session, sequence: index, ackedBelow: index };
    const logged = { machine, body, session, timeMs: this.timeMs, wallMs: 5_000_000 + this.timeMs };
    const revision = readRootState(this.tree).revision;
    const outcome = this.#root.apply(this.tree, logged, { index, term: 1 });
    const taken = this.tree.takeChanges();
    this.#changes[index] = Array.from(taken, ({ key, value }) => {
      const before = this.#values.get(key);
      this.#values.set(key, value);
      return { key, before, after: value };
    });
    taken.close();
    this.#events[index] = eventsFrom(this.tree, revision + 1, Infinity);
    this.entries.set(index, { index, logged, outcome, effective: outcome.kind === 'applied' });
    return outcome;
  }
}
