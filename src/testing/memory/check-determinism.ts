/**
 * Finds state that a custom state machine keeps outside its records, such as a counter in a module variable. Each `apply`
 * and `expire` is called a second time, on a recording of what the first call has read, and must do the same.
 */

import { isDeepStrictEqual } from 'node:util';
import { MachineRuleError } from '../../core/machine/framework/machine-monitor.ts';
import type { AnyMachine, At } from '../../core/machine/framework/machine.ts';
import { copyPlain } from '../../core/machine/root/isolation/copy-plain.ts';
import { kindOf } from '../../core/machine/root/time-limit/time-limit.ts';
import type { RecordEntry, Records } from '../../core/records/records.ts';
import type { MemoryMonitor } from './memory-monitor.ts';

/** Performs, records or replays one access to the records. `request` names the method and its arguments. */
type Access = <Result>(request: readonly unknown[], perform: (records: Records) => Result) => Result;

const CONSEQUENCE =
  'so nodes would store different records than the caller is told. Keep all state in `records`, not in outside variables';

/** Returns the machine, and its earlier definitions, with the check. Without an active `version`, a difference only warns. */
export function checkDeterminism(machine: AnyMachine, monitor: Pick<MemoryMonitor, 'warn'>): AnyMachine {
  const warned = new Set<string>();
  const twice = <Result>(
    what: string,
    records: Records,
    at: At,
    call: (records: Records) => Result,
  ): Result => {
    const { result, isRepeatable } = callTwice(records, call);
    if (isRepeatable) return result;
    const error = new MachineRuleError(`${what} did something else when it was repeated, ${CONSEQUENCE}`);
    if ('version' in at && at.version !== 0) throw error;
    if (!warned.has(what)) monitor.warn(machine.name, error.message, undefined);
    warned.add(what);
    return result;
  };
  const checked: Partial<AnyMachine> = {
    apply: (records, command, at) =>
      twice(`the command ${kindOf(command)}`.trim(), records, at, (own) =>
        machine.apply(own, copyPlain(command), at),
      ),
    ...(machine.expire && {
      expire: (records, at) => twice('expire', records, at, (own) => machine.expire?.(own, at) as never),
    }),
    ...(machine.previous && { previous: checkDeterminism(machine.previous, monitor) }),
  };
  // The machine may be an instance of a class, whose methods need the original as `this`.
  return new Proxy(
    { ...machine },
    {
      get: (_, name) => {
        const value: unknown = Reflect.get(Object.hasOwn(checked, name) ? checked : machine, name);
        return typeof value === 'function' ? (value.bind(machine) as unknown) : value;
      },
    },
  );
}

/** Runs `call`, and again on a replay of its accesses. A call that cannot be replayed counts as repeatable. */
function callTwice<Result>(
  records: Records,
  call: (records: Records) => Result,
): { readonly result: Result; readonly isRepeatable: boolean } {
  const recording: { readonly request: unknown; readonly response: unknown }[] = [];
  const pass = { isComplete: true, at: 0, isSame: true };
  const result = call(
    recordsWith((request, perform) => {
      const wasComplete = pass.isComplete;
      // If the access throws, the recording stays marked as incomplete, since a failed access cannot be replayed.
      pass.isComplete = false;
      const response = perform(records);
      recording.push({ request: request.map(copyPlain), response: copyPlain(response) });
      pass.isComplete = wasComplete;
      return response;
    }),
  );
  if (!pass.isComplete || result instanceof Promise) return { result, isRepeatable: true };
  const expected = copyPlain(result);
  const replay = recordsWith((request) => {
    const recorded = recording[pass.at++];
    pass.isSame &&= isDeepStrictEqual(recorded?.request, request.map(copyPlain));
    if (!pass.isSame) throw new MachineRuleError('the first call made another access');
    return recorded?.response as never;
  });
  try {
    const isSameResult = isDeepStrictEqual(copyPlain(call(replay)), expected);
    return { result, isRepeatable: isSameResult && pass.isSame && pass.at === recording.length };
  } catch {
    return { result, isRepeatable: false };
  }
}

function recordsWith(access: Access): Records {
  return {
    get: (key) => access(['get', key], (records) => records.get(key)),
    head: (key, itemsMax) => access(['head', key, itemsMax], (records) => records.head(key, itemsMax)),
    put: (key, value) => access(['put', key, value], (records) => records.put(key, value)),
    delete: (key) => access(['delete', key], (records) => records.delete(key)),
    range: <T>(...range: Parameters<Records['range']>) => {
      let entries: Iterator<RecordEntry<T>> | undefined;
      access(
        ['range', ...range],
        (records) => void (entries = records.range<T>(...range)[Symbol.iterator]()),
      );
      return walk(() => access(['next'], () => entries?.next().value as RecordEntry<T> | undefined));
    },
  };
}

function* walk<Item>(next: () => Item | undefined): Generator<Item, void, undefined> {
  for (let item = next(); item !== undefined; item = next()) yield item;
}
