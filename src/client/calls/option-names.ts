/**
 * An option is honoured or reported. A `ClusterChannel` honours those of `WRITE_OPTIONS`, `READ_OPTIONS` and
 * `WATCH_OPTIONS`, and warns about any other. So a method with more options declares them, and passes on only the
 * channel's: with `pickOptions`, or by destructuring.
 */

import { inspect } from 'node:util';
import { StoreError } from '../../lib/base/errors.ts';
import { tryOr } from '../../lib/base/try-or.ts';
import { nearestWord } from '../../lib/config/nearest-word.ts';
import { warnOnce } from '../../lib/process/warn-once.ts';
import { kindOfBody } from './call.ts';

export const CALL_OPTIONS: Known<'signal' | 'timeoutMs'> = { signal: true, timeoutMs: true };
export const WRITE_OPTIONS: Known<'signal' | 'timeoutMs' | 'fence'> = { ...CALL_OPTIONS, fence: true };
export const READ_OPTIONS: Known<'signal' | 'timeoutMs' | 'consistency' | 'maxStaleMs' | 'from'> = {
  ...CALL_OPTIONS,
  consistency: true,
  maxStaleMs: true,
  from: true,
};
export const WATCH_OPTIONS: Known<'signal' | 'fromRevision' | 'isBackground'> = {
  signal: true,
  fromRevision: true,
  isBackground: true,
};

type Known<Name extends PropertyKey> = Readonly<Record<Name, true>>;

/** Declares the options of a method. */
export interface OptionSpec<Options> {
  /** Name of the call that takes the options, such as `receive()`. */
  readonly call: string;
  /** Names of all options. The compiler requires every new option to be listed here. */
  readonly known: Known<keyof Options>;
}

/**
 * Warns once about each unknown option. The call would work, but not as the caller expects: a key with `ttl` instead of
 * `ttlMs` would never expire.
 */
export function checkOptionNames<Options extends object>(options: Options, spec: OptionSpec<Options>): void {
  for (const name in options) if (isUnknown(options, name, spec.known)) warn(name, spec.call, spec.known);
}

/** Warns once about a value that is accepted, although it is none of an option's choices. */
export function checkChoice(name: string, value: unknown, choices: readonly unknown[]): void {
  if (value === undefined || value === null || choices.includes(value)) return;
  warnOnce(`the option ${name} has no value ${inspect(value)}: use one of ${choices.join(', ')}`, {
    code: 'KVORUM_UNKNOWN_OPTION',
  });
}

/** Like `checkOptionNames`, for the options that reach a channel. The warning names the request. */
export function checkRequestOptions(
  options: object,
  known: object,
  machine: string,
  body: () => unknown,
): void {
  for (const name in options) if (isUnknown(options, name, known)) warn(name, nameOf(machine, body), known);
}

/** Returns only these of the options. With a `spec`, it first warns about unknown ones. */
export function pickOptions<Options extends object, Name extends string>(
  options: Options,
  names: Known<Name>,
  spec?: OptionSpec<Options>,
): Pick<Options, Name & keyof Options> {
  if (spec !== undefined) checkOptionNames(options, spec);
  const picked: Partial<Options> = {};
  for (const name in options) if (Object.hasOwn(names, name)) picked[name] = options[name];
  return picked as Options;
}

/**
 * Rejects unknown options, for calls where ignoring one does harm: a job with `delay` instead of `delayMs` would run at once.
 *
 * @throws StoreError BAD_REQUEST
 */
export function refuseUnknownOptions<Options extends object>(
  options: Options,
  spec: OptionSpec<Options>,
): void {
  for (const name in options) {
    if (!isUnknown(options, name, spec.known)) continue;
    const known = Object.keys(spec.known);
    const message = `${spec.call} has no option ${JSON.stringify(name)}${suggestion(name, known)}`;
    throw new StoreError('BAD_REQUEST', message, { advice: `The options are ${known.join(', ')}.` });
  }
}

/** Returns a BAD_REQUEST error if the timeout or the signal of a call or a watch is invalid. */
export function checkCallOptions(options: {
  readonly timeoutMs?: unknown;
  readonly signal?: Partial<AbortSignal> | null | undefined;
}): StoreError | undefined {
  const { timeoutMs, signal } = options;
  if (timeoutMs !== undefined && (typeof timeoutMs !== 'number' || Number.isNaN(timeoutMs))) {
    const given =
      typeof timeoutMs === 'number' || timeoutMs === null ? timeoutMs : `of type ${typeof timeoutMs}`;
    return invalid(`timeoutMs must be a number of milliseconds, or Infinity for no timeout, but is ${given}`);
  }
  // Not `instanceof`, so that polyfills and the signals of other realms work.
  if (signal !== undefined && typeof signal?.addEventListener !== 'function')
    return invalid('signal must be an AbortSignal, such as `controller.signal` of an AbortController');
  return undefined;
}

function invalid(message: string): StoreError {
  return new StoreError('BAD_REQUEST', message, { outcome: 'not-applied' });
}

function isUnknown(options: object, name: string, known: object): boolean {
  return !Object.hasOwn(known, name) && (options as Record<string, unknown>)[name] !== undefined;
}

function nameOf(machine: string, body: () => unknown): string {
  // The call itself reports why its request cannot be built.
  return tryOr(() => `${machine} ${kindOfBody(body()) ?? 'request'}`, machine);
}

function warn(name: string, call: string, known: object): void {
  const advice = suggestion(name, Object.keys(known));
  warnOnce(`${call} has no option ${JSON.stringify(name)}, so it has no effect${advice}`, {
    code: 'KVORUM_UNKNOWN_OPTION',
  });
}

function suggestion(name: string, known: readonly string[]): string {
  const stem = name.toLowerCase().replace(/(?:ms|millis|milliseconds|sec|secs|seconds|s)$/, '');
  const longer = stem === '' ? undefined : known.find((each) => each.toLowerCase().startsWith(stem));
  const meant = longer ?? nearestWord(name, known);
  return meant === undefined ? '' : `: did you mean ${JSON.stringify(meant)}?`;
}
