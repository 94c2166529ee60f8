/**
 * The boundary between the store and the code of a custom state machine. Every call of that code passes through here.
 *
 * - Values are copied in both directions, so the code holds no reference into the state or the log.
 * - Clocks and random sources fail. Before cluster version 22, they did so only while a `version` was active.
 * - Whatever the code returns is validated here, where an exception only fails the call.
 *
 * These rules change results, so `apply` and `expire` follow them from cluster version 13.
 */

import { describeThrown } from '../../../../lib/base/describe-thrown.ts';
import { FIRST_VERSION } from '../../../../lib/base/version.ts';
import type { RecordSpace } from '../../../records/record-space.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { type MachineMonitor, MachineRuleError } from '../../framework/machine-monitor.ts';
import type { AnyMachine, Applied, At, MachineEvent, Parsed } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { isSteps, type Steps } from '../../framework/steps.ts';
import { discardPromise, synchronous } from '../../framework/synchronous.ts';
import { type Copy, copyCanonical, copyPlain } from './copy-plain.ts';
import { IsolatedRecords } from './isolated-records.ts';

type SourceHandler = (source: string) => void;

const NAME_LENGTH_MAX = 64;
const NO_EVENTS: readonly MachineEvent[] = [];

/** Returns the custom state machine as the store calls it. */
export function isolateMachine(machine: AnyMachine, monitor: MachineMonitor): AnyMachine {
  const calls = new MachineCalls(machine, monitor);
  const { expire, nextDeadlineMs, nextWallDeadlineMs, upgrade, mayGrow, usesReserve, keyOf, since } = machine;
  return {
    ...machine,
    name: machine.name,
    ...(machine.version !== undefined && { version: machine.version }),
    onFailure: (error, action, body, at) => calls.report(error, action, body, at),
    parseCommand: (value) => calls.parse(value, () => machine.parseCommand(value)),
    parseQuery: (value) => calls.parse(value, () => machine.parseQuery(value)),
    apply: (records, command, at) =>
      calls.change(records, at, (isolated, copy) => {
        if (copy) return copyApplied(synchronous(machine.apply(isolated, copyPlain(command), at)), copy);
        const applied = machine.apply(isolated, command, at);
        discardPromise(applied);
        return applied;
      }),
    query: (records, query) => calls.query(records, query),
    ...(expire && {
      expire: (records, at) =>
        calls.change(records, at, (isolated, copy) => {
          const events = synchronous(expire.call(machine, isolated, at));
          return copy ? copyEvents(events, copy) : events;
        }),
    }),
    ...(nextDeadlineMs && { nextDeadlineMs: (records, at) => calls.deadline(records, nextDeadlineMs, at) }),
    ...(nextWallDeadlineMs && {
      nextWallDeadlineMs: (records) => calls.deadline(records, nextWallDeadlineMs),
    }),
    ...(upgrade && {
      upgrade: (records, before, at) =>
        calls.or('upgrade', undefined, () =>
          calls.change(records, at, (isolated) => synchronous(upgrade.call(machine, isolated, before, at))),
        ),
    }),
    ...(mayGrow && { mayGrow: (body) => calls.or('mayGrow', true, () => mayGrow.call(machine, body)) }),
    ...(usesReserve && {
      usesReserve: (body) => calls.or('usesReserve', false, () => usesReserve.call(machine, body)),
    }),
    ...(keyOf && {
      keyOf: (body) => calls.or('keyOf', undefined, () => keyOf.call(machine, body)?.toString()),
    }),
    ...(since && {
      since: (body) => calls.or('since', FIRST_VERSION, () => Math.trunc(since.call(machine, body))),
    }),
  };
}

class MachineCalls {
  readonly #machine: AnyMachine;
  readonly #monitor: MachineMonitor;

  constructor(machine: AnyMachine, monitor: MachineMonitor) {
    this.#machine = machine;
    this.#monitor = monitor;
  }

  report(error: unknown, action: string, body?: unknown, at?: At): void {
    const { kind } = (body ?? {}) as { readonly kind?: unknown };
    this.#monitor.failed(
      {
        machine: this.#machine.name,
        action: typeof kind === 'string' ? `${action} ${kind.slice(0, NAME_LENGTH_MAX)}` : action,
        index: at?.index,
        ...describeThrown(error),
      },
      error,
    );
  }

  /** Returns the result of `call`, or `fallback` if it throws. */
  or<T>(action: string, fallback: T, call: () => T): T {
    try {
      return synchronous(call());
    } catch (error) {
      this.report(error, action);
      return fallback;
    }
  }

  /** Runs a parser. It may use clocks and random sources, since it runs once, before the command enters the log. */
  parse(value: unknown, read: () => Parsed<unknown>): Parsed<unknown> {
    try {
      const parsed = synchronous(read());
      if (parsed.kind === 'parsed' || parsed.kind === 'malformed') return parsed;
      throw new MachineRuleError('a parser must return the kind `parsed` or `malformed`');
    } catch (error) {
      this.report(error, 'parse', value);
      const message = `${this.#machine.name}: ${describeThrown(error).message.toWellFormed()}`;
      return { kind: 'malformed', code: 'BAD_REQUEST', message };
    }
  }

  /**
   * Runs code of the state machine that may change the records while a log entry is applied. From the cluster version
   * that isolates state machines, `call` gets records that copy each value, and a `copy` function for its own output.
   * So the state machine keeps no reference through which it could change stored data later.
   */
  change<T>(records: Records, at: At, call: (records: Records, copy?: Copy) => T): T {
    if (at.clusterVersion < SINCE.machineIsolation)
      return this.#run(undefined, undefined, () => call(records));
    const copy = at.clusterVersion < SINCE.canonicalNaN ? copyPlain : copyCanonical;
    const isolated = new IsolatedRecords(records, records as RecordSpace, copy);
    return this.#run(isolated, this.#sourceHandlerAt(at), () => call(isolated, copy));
  }

  query(records: ReadRecords, query: unknown): unknown {
    const isolated = new IsolatedRecords(records);
    return this.#run(isolated, forbidSource, () => {
      const result = synchronous(this.#machine.query(isolated, copyPlain(query)));
      return isSteps(result) ? this.#steps(isolated, result) : copyPlain(result);
    });
  }

  deadline(
    records: ReadRecords,
    nextMs: (records: ReadRecords) => number | undefined,
    at?: Pick<At, 'clusterVersion'>,
  ): number | undefined {
    const isolated = new IsolatedRecords(records);
    return this.#run(isolated, at === undefined ? forbidSource : this.#sourceHandlerAt(at), () => {
      const given: unknown = synchronous(nextMs.call(this.#machine, isolated));
      if (given === undefined) return undefined;
      const deadlineMs = Number(given);
      // NaN would hide the deadlines of all other state machines.
      if (Number.isNaN(deadlineMs)) throw new MachineRuleError('a deadline must be a number or undefined');
      return deadlineMs;
    });
  }

  /** Runs each step of a query that takes several turns in isolation, like a whole query, and copies its result. */
  *#steps(isolated: IsolatedRecords, steps: Steps<unknown>): Steps<unknown> {
    const next = (): { readonly value: unknown } | undefined => {
      const step = synchronous(steps.next());
      return step.done === true ? { value: copyPlain(step.value) } : undefined;
    };
    for (;;) {
      const last = this.#run(isolated, forbidSource, next);
      if (last !== undefined) return last.value;
      yield;
    }
  }

  /** A caller that interrupts this without running `finally` must call `watchSources(undefined)`. */
  #run<T>(isolated: IsolatedRecords | undefined, onSource: SourceHandler | undefined, call: () => T): T {
    if (isolated !== undefined) IsolatedRecords.setOpen(isolated, true);
    this.#monitor.watchSources(onSource);
    try {
      return call();
    } finally {
      this.#monitor.watchSources(undefined);
      if (isolated !== undefined) IsolatedRecords.setOpen(isolated, false);
    }
  }

  /** Returns undefined for the earlier log entries that may use clocks and random sources, so that they replay as before. */
  #sourceHandlerAt({ clusterVersion }: Pick<At, 'clusterVersion'>): SourceHandler | undefined {
    const isAllowed = clusterVersion < SINCE.deterministicMachines && this.#machine.version === undefined;
    return isAllowed ? undefined : forbidSource;
  }
}

function forbidSource(source: string): never {
  throw sourceError(source);
}

function sourceError(source: string): MachineRuleError {
  const instead = /random|generate/i.test(source)
    ? 'let the caller send a random value, or use at.revision'
    : 'use at.timeMs or at.wallMs';
  return new MachineRuleError(`${source} differs between nodes: ${instead}`);
}

function copyApplied({ result, events, refused }: Applied<unknown>, copy: Copy): Applied<unknown> {
  if (refused === true) return { result: copy(result), events: NO_EVENTS, refused };
  return { result: copy(result), events: copyEvents(events, copy) };
}

function copyEvents(events: readonly MachineEvent[], copy: Copy): readonly MachineEvent[] {
  if (!Array.isArray(events)) throw new MachineRuleError('the events must be an array, which may be empty');
  if (events.length === 0) return NO_EVENTS;
  const checked: MachineEvent[] = [];
  for (const { kind, key, value } of events as readonly MachineEvent[]) {
    if (typeof kind !== 'string' || typeof key !== 'string')
      throw new MachineRuleError('the kind and the key of an event must be strings');
    checked.push({ kind, key, value: Number.isNaN(value) ? copy(value) : value });
  }
  return checked.some(({ value }) => typeof value === 'object') ? copy(checked) : checked;
}
