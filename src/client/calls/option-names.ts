/**
 * An argument is honoured or reported. Each public method begins with `checkArguments`, which refuses what would be
 * harmful to ignore. Other unknown options only cause a warning, since programs share their options among calls.
 *
 * A `ClusterChannel` honours the options of `WRITE_OPTIONS`, `READ_OPTIONS` and `WATCH_OPTIONS`, and warns about any
 * other. So a method with more options declares them, and passes on only the channel's: with `pickOptions`, or by
 * destructuring.
 */

import { inspect, types } from 'node:util';
import { StoreError } from '../../lib/base/errors.ts';
import { isObject } from '../../lib/base/is-object.ts';
import { describeType } from '../../lib/base/require-argument.ts';
import { tryOr } from '../../lib/base/try-or.ts';
import { nearestWord } from '../../lib/config/nearest-word.ts';
import { warnOnce } from '../../lib/process/warn-once.ts';
import { kindOfBody } from './call.ts';
import { countOwnArguments } from './count-own-arguments.ts';
import { type CallScope, isHarmfulToIgnore } from './is-harmful-to-ignore.ts';
import { isList, isOptions } from './is-options.ts';

export const CALL_OPTIONS: Known<'signal' | 'timeoutMs'> = { signal: true, timeoutMs: true };
export const WRITE_OPTIONS: Known<'signal' | 'timeoutMs' | 'fence'> = { ...CALL_OPTIONS, fence: true };
export const READ_OPTIONS: Known<'signal' | 'timeoutMs' | 'consistency' | 'maxStaleMs' | 'from'> = {
  ...CALL_OPTIONS,
  consistency: true,
  maxStaleMs: true,
  from: true,
};
export const ADMIN_QUERY_OPTIONS: Known<'signal' | 'timeoutMs' | 'consistency'> = {
  ...CALL_OPTIONS,
  consistency: true,
};
export const WATCH_OPTIONS: Known<'signal' | 'fromRevision' | 'isBackground'> = {
  signal: true,
  fromRevision: true,
  isBackground: true,
};

/** The options that are true or false. Most methods take any other value for false. */
const FLAGS: ReadonlySet<string> = new Set([
  'previous',
  'keepTtl',
  'inParts',
  'reverse',
  'keysOnly',
  'snapshot',
  'withState',
  'isBackground',
  'replace',
  'omitBodies',
  'force',
  'newest',
  'carts',
]);

/** The options that methods convert to a number or to text, which would throw for a value such as a symbol. */
const NUMBERS: ReadonlySet<string> = new Set([
  'timeoutMs',
  'waitMs',
  'ttlMs',
  'at',
  'limit',
  'offset',
  'concurrency',
  'prefetch',
  'fromRevision',
]);
const TEXTS: ReadonlySet<string> = new Set(['reason', 'service']);

/** The option that takes a schema has another name in each kind of definition. */
const SCHEMA_OPTIONS: readonly string[] = ['schema', 'fields', 'input'];

const REMOVE_ADVICE = 'Remove it, or use a method that takes it.';

type Known<Name extends PropertyKey> = Readonly<Record<Name, true>>;

/** Declares the arguments of a method. */
export type Signature = CallScope & {
  /** Name of the call, such as `put()`. */
  readonly call: string;
  /** The options, or at least the conditions and bounds among them. By default, a write honours only `fence`. */
  readonly known?: object;
  /**
   * What the check does about any option that `known` lacks. It refuses where ignoring one does harm: a job with `delay`
   * instead of `delayMs` would run at once. If this is absent, the method's channel or helper reports such options.
   */
  readonly unknown?: 'warn' | 'refuse';
  /** Whether the method needs no argument and often serves as a listener, which gets an exit code or a result. */
  readonly isListener?: boolean;
  /** What to do instead of passing a refused callback or field. */
  readonly advice?: string;
} & (
    | { /** Position of the options, which are the last argument. */ readonly optionsAt: number }
    | { /** Number of arguments of a method without options. */ readonly count: number }
  );

/** Declares the options of a method. */
export interface OptionSpec<Options> {
  /** Name of the call that takes the options, such as `receive()`. */
  readonly call: string;
  /** Names of all options. The compiler requires every new option to be listed here. */
  readonly known: Known<keyof Options>;
}

/**
 * Checks the options of a call, and any arguments after them. A falsy value counts as absent, as in `isTemporary && { ttlMs }`.
 *
 * | Ignored argument          | read   | write  | destructive |
 * |---------------------------|--------|--------|-------------|
 * | a function                | refuse | refuse | refuse      |
 * | a number or a date        | warn   | refuse | refuse      |
 * | a condition's name        | warn   | refuse | refuse      |
 * | a string, list or pattern | warn   | warn   | refuse      |
 * | a bound's name            | warn   | warn   | refuse      |
 *
 * @typeParam Options - makes the compiler require each of its options in `known`
 * @throws StoreError BAD_REQUEST
 */
export function checkArguments<Options = object>(
  args: ArrayLike<unknown>,
  signature: Signature & { readonly known?: Known<keyof NonNullable<Options>> },
): void {
  const first = 'optionsAt' in signature ? signature.optionsAt : signature.count;
  if (args.length <= first) return;
  checkFrom(first, args, signature);
  if (signature.unknown === 'refuse')
    refuseUnknownOptions(args[first] ?? {}, { call: signature.call, known: signature.known ?? {} });
}

function checkFrom(first: number, args: ArrayLike<unknown>, signature: Signature): void {
  const hasOptions = 'optionsAt' in signature;
  const count = countOwnArguments(args, first, signature);
  for (let at = first; at < count; at++) {
    const value: unknown = args[at];
    if (!value) continue;
    if (!isOptions(value)) reportValue(value, at, signature);
    else if (hasOptions && at === first) checkOptions(value, args, signature);
    else
      checkIgnoredFields(
        value,
        `argument ${at + 1}`,
        { call: signature.call, effect: signature.effect },
        argumentsBefore(args, value),
      );
  }
}

/** Like `checkArguments`, for a method that returns a promise, but is too frequent to be `async`. */
export function rejectArguments(
  args: ArrayLike<unknown>,
  signature: Signature & { readonly optionsAt: number },
): Promise<never> | undefined {
  // This check is small enough for V8 to inline, so that a call without options does not allocate its `arguments`.
  return args.length <= signature.optionsAt ? undefined : rejectionOf(args, signature);
}

function rejectionOf(args: ArrayLike<unknown>, signature: Signature): Promise<never> | undefined {
  try {
    checkArguments(args, signature);
    return undefined;
  } catch (error) {
    return Promise.reject(error);
  }
}

/**
 * Reports the fields of an argument that a call ignores: it refuses a condition or a bound as `checkArguments` does,
 * and warns about any other.
 *
 * @param argument - names the argument in messages
 * @param others - other arguments of the call. A field that repeats one of them takes effect there, and is not refused
 * @throws StoreError BAD_REQUEST
 */
export function checkIgnoredFields(
  fields: object,
  argument: string,
  signature: Omit<Signature, 'optionsAt' | 'count'>,
  others: readonly unknown[] = [],
): void {
  const { call, known = {}, advice } = signature;
  for (const name in fields) {
    if (!isUnknown(fields, name, known)) continue;
    const what = `${JSON.stringify(name)} in ${argument}`;
    if (isHarmfulToIgnore(fields, name, signature, others))
      throw wouldIgnore(call, what, advice ?? REMOVE_ADVICE);
    warnOfIgnored(call, what);
  }
}

/**
 * Checks an argument that replaces or changes stored settings. Without a known field, the call would remove the settings
 * or change nothing, so only an empty object may ask for that.
 *
 * @param readOnly - further fields that the settings have when they are read, which are ignored
 * @throws StoreError BAD_REQUEST
 */
export function checkSettings(
  settings: unknown,
  { call, known }: { readonly call: string; readonly known: object },
  readOnly: readonly string[] = [],
): void {
  const advice = `Its fields are ${Object.keys(known).join(', ')}.`;
  // `false` means no settings, as in `isLimited && { keysMax }`.
  if (settings === false) return;
  if (!isOptions(settings)) throw invalid(`${call} must be an object, not ${describeType(settings)}`, advice);
  const unknown = Object.keys(settings).filter(
    (name) => isUnknown(settings, name, known) && !readOnly.includes(name),
  );
  const [first] = unknown;
  if (first !== undefined && Object.keys(known).every((name) => settings[name] === undefined))
    throw invalid(
      `${call} has no field ${JSON.stringify(first)}${suggestion(first, Object.keys(known))}`,
      advice,
    );
  refuseConditionsIn(settings, call);
  for (const name of unknown) warn(name, call, known);
}

/**
 * Refuses a condition in an argument of a write that may have any other fields, such as a whole message.
 *
 * @throws StoreError BAD_REQUEST
 */
export function refuseConditionsIn(fields: object, call: string): void {
  for (const name in fields)
    if (isUnknown(fields, name, {}) && isHarmfulToIgnore(fields, name, { effect: 'write' }, []))
      throw wouldIgnore(
        call,
        `the field ${JSON.stringify(name)}`,
        'Remove it, or pass it among the options.',
      );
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

/** Returns only these of the options, also if they are getters of a class. With a `spec`, it first warns about unknown ones. */
export function pickOptions<Options extends object, Name extends string>(
  options: Options,
  names: Known<Name>,
  spec?: OptionSpec<Options>,
): Pick<Options, Name & keyof Options> {
  if (spec !== undefined) checkOptionNames(options, spec);
  const picked: Record<string, unknown> = {};
  for (const name in names) {
    const value = (options as Record<string, unknown> | undefined)?.[name];
    // A getter of a class may return null for an absent value.
    if (value !== undefined && (value !== null || Object.hasOwn(options, name))) picked[name] = value;
  }
  return picked as Options;
}

/**
 * Prepares options for a spread or a rest pattern, which would lose a `fence`, a `signal` or a timeout that is inherited,
 * or a getter of a class. Absent options become an empty object.
 */
export function spreadable<Options extends object>(options: Options | undefined): Options {
  if (!isObject(options) || Object.getPrototypeOf(options) === Object.prototype)
    return options ?? ({} as Options);
  const copy = { ...options, ...pickOptions(options, WRITE_OPTIONS) };
  // Any other option is still read from the caller's object, whose getters may use its private fields.
  return Object.setPrototypeOf(
    copy,
    new Proxy({}, { get: (_, name) => Reflect.get(options, name) }),
  ) as Options;
}

/**
 * Rejects unknown options, for a function that has no `Signature`.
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
    const actual =
      typeof timeoutMs === 'number' || timeoutMs === null ? timeoutMs : `of type ${typeof timeoutMs}`;
    return invalid(
      `timeoutMs must be a number of milliseconds, or Infinity for no timeout, but is ${actual}`,
    );
  }
  return signalError(signal);
}

/**
 * Refuses an invalid signal, for a call that listens to it before any channel has checked it.
 *
 * @throws StoreError BAD_REQUEST
 */
export function checkSignal(signal: AbortSignal | undefined): void {
  const error = signalError(signal);
  if (error !== undefined) throw error;
}

function signalError(signal: Partial<AbortSignal> | null | undefined): StoreError | undefined {
  // This avoids `instanceof`, which would reject polyfills and the signals of other realms.
  if (signal !== undefined && typeof signal?.addEventListener !== 'function')
    return invalid('signal must be an AbortSignal, such as `controller.signal` of an AbortController');
  return undefined;
}

/** Refuses the harmful ones among a method's unknown options. */
function checkOptions(
  options: Readonly<Record<string, unknown>>,
  args: ArrayLike<unknown>,
  signature: Signature,
): void {
  const { call, effect, known = WRITE_OPTIONS } = signature;
  // The loop below does not see a getter of a class.
  if (
    effect !== 'read' &&
    options['fence'] &&
    isUnknown(options, 'fence', known) &&
    isHarmfulToIgnore(options, 'fence', signature, argumentsBefore(args, options))
  )
    throw wouldIgnore(call, 'the option "fence"', REMOVE_ADVICE);
  for (const name in options) {
    const value = options[name];
    if (value && value !== true && FLAGS.has(name)) checkChoice(name, value, [true, false]);
    if (typeof value !== 'number' && typeof value !== 'boolean') checkConvertible(name, value);
    if (!isUnknown(options, name, known)) continue;
    if (isHarmfulToIgnore(options, name, signature, argumentsBefore(args, options)))
      throw wouldIgnore(call, `the option ${JSON.stringify(name)}`, REMOVE_ADVICE);
    if (signature.unknown === 'warn') warn(name, call, known);
  }
}

function checkConvertible(name: string, value: unknown): void {
  // The `limit` of a message is an object with a key.
  const isNumber = NUMBERS.has(name) && !(isObject(value) && 'key' in value);
  if (!isNumber && !TEXTS.has(name)) return;
  const converted = tryOr(
    () => (isNumber ? Math.abs(value as number) : ''.concat(value as string)),
    undefined,
  );
  if (converted === undefined)
    throw invalid(
      `the option ${name} cannot be ${describeType(value)}`,
      `Pass ${isNumber ? 'a number' : 'a string'}.`,
    );
}

function argumentsBefore(args: ArrayLike<unknown>, argument: unknown): readonly unknown[] {
  const all: readonly unknown[] = Array.from(args);
  return all.slice(0, all.lastIndexOf(argument));
}

/** Reports an ignored argument that is no object of options. */
function reportValue(value: unknown, at: number, signature: Signature): void {
  const { call, effect } = signature;
  const isOptionsPosition = 'optionsAt' in signature && at === signature.optionsAt;
  const what = `argument ${at + 1}, which is ${describeType(value)}${isOptionsPosition ? ' instead of an object of options' : ''}`;
  if (typeof value === 'function')
    throw wouldIgnore(call, what, signature.advice ?? 'It takes no callback: use its result.');
  // A number is tolerated as the second argument: `Array.from` passes an index there, and `process.on` a signal number.
  const isNumber =
    typeof value === 'bigint' || types.isDate(value) || (typeof value === 'number' && at !== 1);
  const isSelection = typeof value === 'string' || isList(value) || types.isRegExp(value);
  if (
    (isNumber && effect !== 'read' && signature.isListener !== true) ||
    (isSelection && effect === 'destructive')
  )
    throw wouldIgnore(call, what, 'Pass it as a named option, or use a method that takes it.');
  warnOfIgnored(call, what);
}

function wouldIgnore(call: string, what: string, advice: string | undefined): StoreError {
  return invalid(`${call} would ignore ${what}`, advice);
}

function warnOfIgnored(call: string, what: string): void {
  warnOnce(`${call} ignores ${what}`, { code: 'KVORUM_UNKNOWN_OPTION' });
}

function invalid(message: string, advice?: string): StoreError {
  return new StoreError('BAD_REQUEST', message, { outcome: 'not-applied', advice });
}

function isUnknown(options: object, name: string, known: object): boolean {
  if (isListed(known, name) || (options as Record<string, unknown>)[name] === undefined) return false;
  return !((name === 'name' || name === 'token') && isHeldLock(options));
}

/** `Object.hasOwn` would cost a put with options a tenth more. */
function isListed(known: object, name: string): boolean {
  return (known as Record<string, unknown>)[name] === true;
}

/** Whether the options are a held lock or a copy of one, whose other fields only describe its `fence`. */
function isHeldLock({ fence, token }: { readonly fence?: unknown; readonly token?: unknown }): boolean {
  return token !== undefined && isObject(fence) && fence['token'] === token;
}

function nameOf(machine: string, body: () => unknown): string {
  // An error in building the request is ignored here, because the call itself reports it.
  return tryOr(() => `${machine} ${kindOfBody(body()) ?? 'request'}`, machine);
}

function warn(name: string, call: string, known: object): void {
  const advice = suggestion(name, Object.keys(known));
  warnOnce(`${call} has no option ${JSON.stringify(name)}, so it has no effect${advice}`, {
    code: 'KVORUM_UNKNOWN_OPTION',
  });
}

function suggestion(name: string, knownNames: readonly string[]): string {
  const stem = name.toLowerCase().replace(/(?:ms|millis|milliseconds|sec|secs|seconds|s)$/, '');
  const longer = stem === '' ? undefined : knownNames.find((each) => each.toLowerCase().startsWith(stem));
  const synonym = SCHEMA_OPTIONS.includes(name)
    ? knownNames.find((each) => SCHEMA_OPTIONS.includes(each))
    : undefined;
  const meant = synonym ?? longer ?? nearestWord(name, knownNames);
  return meant === undefined ? '' : `: did you mean ${JSON.stringify(meant)}?`;
}
