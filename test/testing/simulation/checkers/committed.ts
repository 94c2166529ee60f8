import type { SessionStamp, StoreEvent } from '../../../../src/core/machine/framework/command.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import type { SimulatedResponse, CallRecord } from '../../../../src/testing/simulation/calls.ts';
import type {
  CommittedHistory,
  ReferenceEntry,
} from '../../../../src/testing/simulation/monitors/reference.ts';
import type { Changed } from '../../../../src/testing/simulation/properties/state-follows-log.ts';

export interface Applied {
  readonly machine: string;
  readonly body: unknown;
  readonly result: unknown;
  readonly revision?: number;
  readonly timeMs?: number;
  readonly events?: readonly StoreEvent[];
  readonly changes?: readonly Changed[];
}

/**
 * Builds a committed log with the entries 1, 2, 3, … All take effect. Each is the command with that sequence number in
 * session 1.
 */
export function committed(
  applied: readonly Applied[],
  tree: RecordTree = new RecordTree(),
): CommittedHistory {
  const entries = new Map<number, ReferenceEntry>();
  for (const [at, { machine, body, result, revision = at + 1, timeMs = at }] of applied.entries()) {
    const index = at + 1;
    entries.set(index, {
      index,
      logged: { machine, body, session: stamp(index), timeMs, wallMs: 0 },
      outcome: { kind: 'applied', result, revision, index },
      effective: true,
    });
  }
  const effectOf = (_: number, sequence: number): ReferenceEntry | undefined => entries.get(sequence);
  const eventsOf = (index: number): readonly StoreEvent[] => applied[index - 1]?.events ?? [];
  const changesOf = (index: number): readonly Changed[] => applied[index - 1]?.changes ?? [];
  return { entries, effectOf, eventsOf, changesOf, tree };
}

/** Returns the session stamp of a command of session 1. */
export function stamp(sequence: number): SessionStamp {
  return { id: 1, sequence, ackedBelow: 1 };
}

/** Returns the record of a client's command with its outcome. */
export function command(
  machine: string,
  body: unknown,
  sequence: number,
  response: SimulatedResponse,
): CallRecord {
  const call = { kind: 'command', machine, body } as const;
  return { client: 1, call, stamp: stamp(sequence), callUs: 0, returnUs: 1, answer: response };
}

/** Returns the record of a client's linearizable query with its result at this log index. */
export function query(machine: string, body: unknown, index: number, result: unknown): CallRecord {
  const call = { kind: 'query', machine, body, consistency: 'linearizable' } as const;
  return {
    client: 1,
    call,
    stamp: undefined,
    callUs: 0,
    returnUs: 1,
    answer: { kind: 'ok', result, revision: index, index },
  };
}
