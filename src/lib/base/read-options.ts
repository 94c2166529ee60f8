/**
 * A call uses all of its arguments, or is refused. Each public method begins with `readOptions`, or with `checkArguments`
 * if it has no options. Nothing behind that entry checks names again, so a method may pass on more than a channel reads.
 */

import { isObject } from './is-object.ts';
import { badRequest, type ExactRules, type FieldsSpec, NO_FIELDS, readUntypedFields } from './read-fields.ts';
import { describeType } from './require-argument.ts';

/** Marks the options of a method that changes nothing. Given a held lock, such a method uses only its signal. */
export const IS_PURE_READ: unique symbol = Symbol('is pure read');

/** Declares the arguments of a method. */
export interface Signature<Known = object> extends FieldsSpec<Known> {
  /** Position of the options, which are the last argument. */
  readonly at: number;
}

/**
 * Returns a method's options as a plain object without `undefined`. Assign the result to the method's parameter: the
 * compiler then compares `known` with that parameter's type.
 *
 * @throws StoreError BAD_REQUEST if the method would ignore an argument or an option
 */
export function readOptions<Options extends object, const Known extends object>(
  args: ArrayLike<unknown>,
  signature: Signature<ExactRules<Options, Known>>,
): Options {
  return readUntypedOptions(args, signature);
}

/** Like `readOptions`, for options whose type is a union or generic. */
export function readUntypedOptions<Options = object>(
  args: ArrayLike<unknown>,
  signature: Signature,
): Options {
  const { at } = signature;
  if (args.length <= at) return NO_FIELDS as Options;
  const count = countOwnArguments(args, at);
  const given = count > at ? args[at] : undefined;
  const options = readUntypedFields(isHeldLock(given) ? optionsOfLock(given, signature) : given, signature);
  for (let position = at + 1; position < count; position++)
    if (args[position]) throw surplusArgument(args[position], position, signature);
  return options as Options;
}

/**
 * Refuses any argument after those of a method without options.
 *
 * @throws StoreError BAD_REQUEST
 */
export function checkArguments(
  args: ArrayLike<unknown>,
  signature: Pick<Signature, 'call' | 'advice' | 'fail'> & { readonly count: number },
): void {
  if (args.length > signature.count)
    readUntypedOptions(args, { ...signature, at: signature.count, known: NO_FIELDS });
}

/**
 * Returns how many of the arguments the caller has chosen. If a method serves as a callback, the others come from `map`,
 * `forEach`, `catch` or a signal. They are the last ones, since `bind` may have put the caller's before them.
 *
 * @param at - position of the first argument that may be dropped
 */
export function countOwnArguments(args: ArrayLike<unknown>, at: number): number {
  const { length } = args;
  const last = args[length - 1];
  if (length >= at + 2 && (isIteration(args) || isSignal(args[length - 2], last))) return length - 2;
  return length > at && last instanceof Error ? length - 1 : length;
}

/** Whether the arguments end with an item, its position, and a list, set or map that has that position. */
function isIteration(args: ArrayLike<unknown>): boolean {
  if (args.length < 3) return false;
  const all = args[args.length - 1];
  // Options return early, since they are the usual last argument.
  if (!isObject(all) || !(Symbol.iterator in all)) return false;
  const item = args[args.length - 3];
  const position = args[args.length - 2];
  if (typeof all['has'] === 'function') return all['has'](position) === true;
  return typeof position === 'number' && Object.is(all[position], item);
}

function isSignal(name: unknown, number: unknown): boolean {
  return typeof name === 'string' && /^SIG[A-Z\d]+$/.test(name) && Number.isInteger(number);
}

/** Whether the options are a held lock, a lock's scope or a copy of one, whose `token` only repeats the `fence`. */
function isHeldLock(given: unknown): given is Readonly<Record<string, unknown>> {
  if (!isObject(given) || given['token'] === undefined) return false;
  return isObject(given['fence']) && given['fence']['token'] === given['token'];
}

/** A lock supplies its fence, and its signal where the method takes one. A pure read needs no fence. */
function optionsOfLock(lock: Readonly<Record<string, unknown>>, { known }: Signature): object {
  const { name, token: _, fence, signal, ...others } = lock;
  return {
    ...others,
    ...('name' in known && { name }),
    ...('signal' in known && { signal }),
    ...(('fence' in known || !(IS_PURE_READ in known)) && { fence }),
  };
}

function surplusArgument(
  value: unknown,
  position: number,
  { call, advice, fail = badRequest }: Signature,
): Error {
  const message = `${call} has no argument ${position + 1}, but got ${describeType(value)}`;
  const remedy =
    advice ?? (typeof value === 'function' ? 'It takes no callback: use its result.' : 'Remove it.');
  return fail(message, remedy);
}
