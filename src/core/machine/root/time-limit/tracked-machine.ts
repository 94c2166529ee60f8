import type { ReadRecords, RecordEntry, RecordRangeOptions, Records } from '../../../records/records.ts';
import type { AnyMachine, Tracker } from '../../framework/machine.ts';
import { isSteps } from '../../framework/steps.ts';
import { type AdmissionCheck, describeOverrun, type TimeLimit } from './time-limit.ts';

export function trackerOf(limit: TimeLimit): Tracker {
  return {
    machine: (machine) => trackedMachine(machine, limit),
    guarded: (machine) => guardedMachine(machine, limit),
    records: (records) => new TrackedRecords(records, limit),
    inTime: (work) => {
      const failed = limit.runEach([work], { run: (each) => each() });
      return failed && describeOverrun(failed.overrun);
    },
  };
}

/** Limits the functions that a log entry can call. It wraps the isolation, whose copies run the getters of a result. */
function guardedMachine(machine: AnyMachine, limit: TimeLimit): AnyMachine {
  const { name, expire, nextDeadlineMs } = machine;
  return {
    ...machine,
    apply: (records, command, at) =>
      limit.guarded(name, 'command', command, () => machine.apply(records, command, at)),
    query: (records, query) => limit.guarded(name, 'query', query, () => machine.query(records, query)),
    ...(expire && {
      expire: (records, at) => limit.guarded(name, 'expire', null, () => expire(records, at)),
    }),
    ...(nextDeadlineMs && {
      nextDeadlineMs: (records, at) =>
        limit.guarded(name, 'nextDeadlineMs', null, () => nextDeadlineMs(records, at)),
    }),
  };
}

/** Returns the machine with its other functions, and each access to records, reported to the time limit. */
function trackedMachine(machine: AnyMachine, limit: TimeLimit): AnyMachine {
  const { name } = machine;
  const tracked = (records: ReadRecords): Records => new TrackedRecords(records as Records, limit);
  const checked = <Result>(what: AdmissionCheck, command: unknown): Result => {
    // The admission checks that `defineMachine` generates only look up a flag, so they need no time limit.
    if (machine.boundedKinds !== undefined) return machine[what]?.(command) as Result;
    let result: unknown;
    const failed = limit.runEach([command], {
      run: () => (result = limit.call(name, what, command, () => machine[what]?.(command))),
      limitMs: () => limit.limitFor(name, command),
    });
    // `isolateMachine` catches and reports this error, and uses the check's default result.
    if (failed !== undefined) throw new Error(limit.refuse(failed.overrun).message);
    return result as Result;
  };
  // The prototype provides the other members, also those of a machine that is an instance of a class.
  return Object.create(
    machine,
    Object.getOwnPropertyDescriptors({
      ...machine,
      // Disables prefetching, which saves less time than it costs to run `keyOf` under the watchdog.
      keyOf: undefined as never,
      ...(machine.mayGrow && { mayGrow: (command) => checked('mayGrow', command) }),
      ...(machine.usesReserve && { usesReserve: (command) => checked('usesReserve', command) }),
      ...(machine.since && { since: (command) => checked('since', command) }),
      name,
      parseCommand: (value) => limit.call(name, 'parse', value, () => machine.parseCommand(value)),
      parseQuery: (value) => limit.call(name, 'parse', value, () => machine.parseQuery(value)),
      apply: (records, command, at) => machine.apply(tracked(records), command, at),
      query: (records, query) => {
        const result = machine.query(tracked(records), query);
        return isSteps(result)
          ? { next: () => limit.call(name, 'query', query, () => result.next()) }
          : result;
      },
      ...(machine.expire !== undefined && {
        expire: (records, at) => machine.expire?.(tracked(records), at) as never,
      }),
      ...(machine.nextDeadlineMs !== undefined && {
        // Without `expire` no entry calls this, so an overrun could never be skipped. The deadline has no effect anyway.
        nextDeadlineMs: (records) => machine.expire && machine.nextDeadlineMs?.(tracked(records)),
      }),
    } satisfies AnyMachine),
  ) as AnyMachine;
}

class TrackedRecords implements Records {
  readonly #records: Records;
  readonly #limit: TimeLimit;

  constructor(records: Records, limit: TimeLimit) {
    this.#records = records;
    this.#limit = limit;
  }

  get<T>(key: string): T | undefined {
    return this.#limit.access(() => this.#records.get<T>(key));
  }

  head<T extends readonly unknown[]>(key: string, itemsMax: T['length']): T | undefined {
    return this.#limit.access(() => this.#records.head<T>(key, itemsMax));
  }

  range<T>(from: string, to: string | undefined, options?: RecordRangeOptions): Iterable<RecordEntry<T>> {
    const entries = this.#limit.access(() => this.#records.range<T>(from, to, options));
    return Array.isArray(entries) ? entries : this.#walk(entries[Symbol.iterator]());
  }

  put(key: string, value: unknown): void {
    this.#limit.access(() => this.#records.put(key, value));
  }

  delete(key: string): boolean {
    return this.#limit.access(() => this.#records.delete(key));
  }

  *#walk<T>(entries: Iterator<T>): Generator<T, void, undefined> {
    const next = (): IteratorResult<T> => entries.next();
    for (let step = this.#limit.access(next); step.done !== true; step = this.#limit.access(next))
      yield step.value;
  }
}
