import { orderedKey } from '../../../../../lib/base/binary-string.ts';
import type { Records } from '../../../../records/records.ts';
import type { At, MachineEvent } from '../../../framework/machine.ts';
import { makeReady } from '../message-states.ts';
import { HELD_MS } from '../queue-records.ts';
import { type RunAddress, StoredWorkflow, type StoredCall } from './stored-workflow.ts';

/** A parent, and its call that has started a child. */
export interface ParentCall {
  readonly parent: StoredWorkflow;
  readonly call: StoredCall;
}

/** The runs that one command changes, and its events. A parent and its child may change each other, so each is opened once. */
export class RunChanges {
  readonly records: Records;
  readonly at: At;
  readonly events: MachineEvent[] = [];
  readonly #runs = new Map<string, StoredWorkflow>();

  constructor(records: Records, at: At) {
    this.records = records;
    this.at = at;
  }

  /** Returns undefined if there is no such run. */
  open(address: RunAddress | undefined): StoredWorkflow | undefined {
    if (address === undefined) return undefined;
    const key = orderedKey(address.id) + address.queue;
    const run = this.#runs.get(key) ?? StoredWorkflow.open(this.records, address);
    if (run === undefined || run.isDeleted) return undefined;
    this.#runs.set(key, run);
    return run;
  }

  /** Returns undefined if the run has no parent, or that has ended or deleted its call. */
  parentOf({ head, queue, id }: StoredWorkflow): ParentCall | undefined {
    const parent = this.open(head.parent);
    const call = parent?.call(head.parent?.call ?? 0);
    return parent !== undefined && call?.run?.id === id && call.run.queue === queue
      ? { parent, call }
      : undefined;
  }

  /** Returns the ancestors of a run, its parent first. */
  ancestorsOf(run: StoredWorkflow): readonly ParentCall[] {
    const ancestors: ParentCall[] = [];
    for (let link = this.parentOf(run); link !== undefined; link = this.parentOf(link.parent))
      ancestors.push(link);
    return ancestors;
  }

  emit(events: readonly MachineEvent[]): void {
    for (const event of events) this.events.push(event);
  }

  /** Makes a suspended run ready, or notifies the worker that has it. */
  wake(run: StoredWorkflow): void {
    const { message, queue, id } = run;
    if (message.state === 'received') this.events.push({ kind: 'wake', key: `n${queue}`, value: { id } });
    else if (message.state === 'delayed' && message.dueMs !== HELD_MS)
      this.emit(
        makeReady(this.records, message, { ...message, state: 'ready', dueMs: this.at.timeMs }, this.at),
      );
  }

  /** Stores the heads of the runs, and returns the events. */
  save(): readonly MachineEvent[] {
    for (const run of this.#runs.values()) run.save();
    return this.events;
  }
}
