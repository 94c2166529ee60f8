import { constants } from 'node:os';
import { types } from 'node:util';
import { isObject } from '../../lib/base/is-object.ts';

/**
 * Returns how many of a method's arguments its user has chosen. If the method serves as a callback, the others come from
 * `forEach`, `catch` or an event, and refusing them would break programs that work.
 *
 * @param first - position of the options, or of the first argument that the method does not take
 * @param isListener - whether the method needs no argument, and often serves as a listener
 */
export function countOwnArguments(
  args: ArrayLike<unknown>,
  first: number,
  { isListener = false }: { readonly isListener?: boolean },
): number {
  const hasTwoMore = args.length >= first + 2;
  if (hasTwoMore && isSignalListener(args)) return args.length - 2;
  if (isIterationCallback(args) || (hasTwoMore && isFieldCallback(args))) {
    const itemAt = args.length - 3;
    // An item in the position of the options is the user's choice of them.
    return itemAt === first && !isListener ? itemAt + 1 : itemAt;
  }
  const value = args[first];
  if (!isObject(value)) return args.length;
  // A `catch` passes an error, and a `then` an instance of a class, such as an entry.
  if (value instanceof Error || (isListener && isClassInstance(value))) return first;
  // A framework's hook passes its server and a `done` function, which a returned promise replaces.
  return isListener && typeof args[first + 1] === 'function' ? first + 1 : args.length;
}

/**
 * Whether `forEach` or `map` has called a method, with an item, its position and the whole collection. These are the
 * last three arguments, since `bind` may have put others before them.
 */
export function isIterationCallback(args: ArrayLike<unknown>): boolean {
  if (args.length < 3) return false;
  const all = args[args.length - 1];
  // Plain objects return early, because calling `util.types` for the options of every put would be slow.
  if (!isObject(all) || all.constructor === Object) return false;
  const item = args[args.length - 3];
  const position = args[args.length - 2];
  if (Array.isArray(all) || types.isTypedArray(all))
    return typeof position === 'number' && Object.is(all[position], item);
  if (all instanceof URLSearchParams) return typeof position === 'string' && all.has(position);
  return (types.isSet(all) || types.isMap(all)) && all.has(position);
}

/** Whether a value is an instance of an application's or a library's class, as opposed to a date or a list. */
function isClassInstance(value: object): boolean {
  const { constructor } = value;
  return (
    typeof constructor === 'function' &&
    constructor !== Object &&
    Object.prototype.toString.call(value) === '[object Object]'
  );
}

/** Whether `process.on` has called a method, with a signal's name and number. */
function isSignalListener(args: ArrayLike<unknown>): boolean {
  const name = args[args.length - 2];
  const number = args[args.length - 1];
  return (
    typeof name === 'string' && typeof number === 'number' && Reflect.get(constants.signals, name) === number
  );
}

/** Whether a library such as lodash has called a method, with a field's value, its name and the whole object. */
function isFieldCallback(args: ArrayLike<unknown>): boolean {
  const [value, name, all] = Array.from(args).slice(-3);
  return typeof name === 'string' && isObject(all) && Object.hasOwn(all, name) && all[name] === value;
}
