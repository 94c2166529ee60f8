/** Checks an object that a caller has written, such as options, a range or a definition, against the declared fields. */

import { StoreError } from './errors.ts';
import { isObject } from './is-object.ts';
import { nearestWord } from './nearest-word.ts';
import { describeType } from './require-argument.ts';

/**
 * What a field accepts: a value of one type, one of some choices, or with `true` any value, which its user then checks.
 * A `selector` is text that narrows what a call selects, so it may be omitted, but not unset or empty. `notNull` is like
 * `true`, but explains the null that JSON and YAML give for an absent value.
 */
type Rule = true | 'notNull' | keyof typeof TYPE_NAMES | Readonly<Record<string, true>>;

type RuleOf<Value> = [Value] extends [boolean]
  ? 'boolean'
  : [Value] extends [number]
    ? 'number' | 'notNull' | true
    : [Value] extends [string]
      ? true | 'notNull' | (string extends Value ? 'string' | 'selector' : Readonly<Record<Value, true>>)
      : true | 'notNull' | 'signal';

/** The rule of each field of a type. */
export type Rules<Fields> = { readonly [Name in keyof Fields & string]: RuleOf<NonNullable<Fields[Name]>> };

/** Makes the compiler refuse a table that lacks a field of the type, or that has any other. */
export type ExactRules<Fields, Known> = Known &
  NoInfer<Rules<Fields> & Readonly<Record<Exclude<keyof Known & string, keyof Fields>, never>>>;

/** Declares an object for `readFields`. */
export interface FieldsSpec<Known = object> {
  /** Name of the call that takes the object, such as `put()`. */
  readonly call: string;
  /** Name of the object, such as `range`, unless it is the call's options. */
  readonly argument?: string;
  readonly known: Known;
  /** The known fields that only Kvorum itself sets, and that messages do not offer. */
  readonly internal?: readonly string[];
  /** What to do instead of passing a wrong value or field. */
  readonly advice?: string;
  /** Creates the error, if it is not BAD_REQUEST. */
  readonly fail?: (message: string, advice: string) => Error;
}

const TYPE_NAMES = {
  boolean: 'true or false',
  number: 'a number',
  string: 'a string',
  selector: 'a string',
  signal: 'an AbortSignal, such as `controller.signal` of an AbortController',
} as const;

/** The option that takes a schema has another name in each kind of definition. */
const SCHEMA_OPTIONS: readonly string[] = ['schema', 'fields', 'input'];

/** The fields of a falsy value. */
export const NO_FIELDS: Readonly<Record<string, never>> = Object.freeze({});

/**
 * Returns the caller's fields as a plain object without `undefined`, which may be the given one. A falsy value has no
 * fields, as in `isTemporary && { ttlMs }`.
 *
 * @throws StoreError BAD_REQUEST if the value is no plain object, or a field is unknown or has the wrong type
 */
export function readFields<Fields extends object, const Known extends object>(
  given: Fields | undefined,
  spec: FieldsSpec<ExactRules<Fields, Known>>,
): Fields {
  return readUntypedFields(given, spec) as Fields;
}

/** Like `readFields`, for an argument that replaces stored settings. An unset value would remove them, so it is refused. */
export function readSettings<Fields extends object, const Known extends object>(
  given: Fields,
  spec: FieldsSpec<ExactRules<Fields, Known>>,
): Fields {
  // `false` means no settings, as in `isLimited && { keysMax }`.
  if (!given && given !== false) throw notPlain(given, spec);
  return readUntypedFields(given, spec) as Fields;
}

/** Like `readFields`, for an object whose type is a union or generic, which a table cannot be compared with. */
export function readUntypedFields(given: unknown, spec: FieldsSpec): object {
  if (!given) return NO_FIELDS;
  let isNormal = Object.getPrototypeOf(given) === Object.prototype;
  if (!isNormal && !isPlainObject(given)) throw notPlain(given, spec);
  const fields = given as Readonly<Record<string, unknown>>;
  const rules = spec.known as Readonly<Record<string, Rule | undefined>>;
  for (const name in fields) {
    const value = fields[name];
    const rule = rules[name];
    if (isAbsent(value, rule)) isNormal = false;
    else if (rule !== true && !isAccepted(value, rule)) throw refusalOf(name, value, spec);
  }
  return isNormal ? fields : pickFields(fields, rules);
}

/** Returns those of the fields that a table names, without `undefined`. */
export function pickFields<Fields extends object, Known extends object>(
  fields: Fields,
  known: Known,
): Pick<Fields, keyof Known & keyof Fields> {
  const picked: Record<string, unknown> = {};
  for (const name in known) {
    const value = (fields as Readonly<Record<string, unknown>>)[name];
    if (value !== undefined && !isAbsent(value, known[name])) picked[name] = value;
  }
  return picked as Fields;
}

/** Whether a value is an object of any realm that is no instance of a class. It may inherit from such an object. */
export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (!isObject(value)) return false;
  let parent: object | null = Object.getPrototypeOf(value);
  while (parent !== null) {
    const next: object | null = Object.getPrototypeOf(parent);
    // The prototype of a class has properties that are not enumerable, at least its constructor.
    if (next !== null && Reflect.ownKeys(parent).length > Object.keys(parent).length) return false;
    parent = next;
  }
  return true;
}

/**
 * Refuses a value that an unset variable can have, where omitting the value would select all records.
 *
 * @param what - names the value, such as `the prefix of deletePrefix()`
 * @param advice - says how to select all records on purpose
 * @throws StoreError BAD_REQUEST
 */
export function requireSelector(value: unknown, what: string, advice: string): void {
  const isEmpty = value === '' || (ArrayBuffer.isView(value) && value.byteLength === 0);
  if (isEmpty || value === undefined || value === null)
    throw badRequest(
      `${what} is ${isEmpty ? 'empty' : describeType(value)}, which never means "all"`,
      advice,
    );
}

/** As for `fetch`, a signal may also be null. */
function isAbsent(value: unknown, rule: unknown): boolean {
  return value === undefined ? rule !== 'selector' : value === null && rule === 'signal';
}

function isAccepted(value: unknown, rule: Exclude<Rule, true> | undefined): boolean {
  if (rule === 'notNull') return value !== null;
  if (rule === typeof value) return !Number.isNaN(value);
  // `instanceof` would refuse polyfills, and the signals of other realms.
  if (rule === 'signal') return isObject(value) && typeof value['addEventListener'] === 'function';
  if (typeof value !== 'string') return false;
  return rule === 'selector' ? value !== '' : isObject(rule) && rule[value] === true;
}

function refusalOf(name: string, value: unknown, spec: FieldsSpec): Error {
  const { call, argument, known, advice, fail = badRequest } = spec;
  if (!Object.hasOwn(known, name)) {
    const names = publicNames(spec);
    const problem =
      argument === undefined ? `${call} has no option` : `the ${argument} of ${call} has no field`;
    const listed = `Its ${argument === undefined ? 'options' : 'fields'} are ${names.join(', ')}.`;
    return fail(
      `${problem} ${JSON.stringify(name)}${suggestion(name, names)}`,
      names.length === 0 ? (advice ?? 'Remove it.') : `${listed} ${advice ?? ''}`.trim(),
    );
  }
  const rule = Reflect.get(known, name) as Exclude<Rule, true>;
  const what =
    argument === undefined ? `the option ${name} of ${call}` : `${name} in the ${argument} of ${call}`;
  if (rule === 'notNull') return fail(`${what} must not be null`, 'Omit it, or pass undefined.');
  if (rule === 'selector') requireSelector(value, what, `To select all, omit ${name}.`);
  const problem = isObject(rule)
    ? `one of ${Object.keys(rule).join(', ')}`
    : `${TYPE_NAMES[rule]}, not ${Number.isNaN(value) ? 'NaN' : describeType(value)}`;
  return fail(`${what} must be ${problem}`, 'Correct it, or omit it.');
}

function publicNames({ known, internal = [] }: FieldsSpec): readonly string[] {
  return Object.keys(known).filter((name) => !internal.includes(name));
}

function notPlain(value: unknown, spec: FieldsSpec): Error {
  const { call, argument, advice, fail = badRequest } = spec;
  const names = publicNames(spec).join(', ');
  const type = describeType(value);
  const actual = type === 'an object' ? 'an instance of a class' : type;
  if (names === '')
    return fail(`${call} takes no further argument, but got ${actual}`, advice ?? 'Remove it.');
  return fail(
    `the ${argument ?? 'options'} of ${call} must be a plain object, not ${actual}`,
    advice ?? `Pass an object with some of these fields: ${names}.`,
  );
}

/** The `fail` of an object that configures a client or a node. */
export function invalidConfig(message: string, advice: string): StoreError {
  return new StoreError('CONFIG_INVALID', message, { advice });
}

/** The default `fail`. */
export function badRequest(message: string, advice: string): StoreError {
  return new StoreError('BAD_REQUEST', message, { outcome: 'not-applied', advice });
}

function suggestion(name: string, knownNames: readonly string[]): string {
  const stem = name.toLowerCase().replace(/(?:ms|millis|milliseconds|sec|secs|seconds|s)$/, '');
  const longer = stem === '' ? undefined : knownNames.find((each) => each.toLowerCase().startsWith(stem));
  const synonym = SCHEMA_OPTIONS.includes(name)
    ? knownNames.find((each) => SCHEMA_OPTIONS.includes(each))
    : undefined;
  const shorter = knownNames.find((each) => each.length > 2 && name.startsWith(each));
  const meant = synonym ?? longer ?? nearestWord(name, knownNames) ?? shorter;
  return meant === undefined ? '' : `: did you mean ${JSON.stringify(meant)}?`;
}
