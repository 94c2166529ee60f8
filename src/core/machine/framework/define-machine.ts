import { markRelease } from '../../../lib/base/check-release.ts';
import { checkArguments, readUntypedOptions } from '../../../lib/base/read-options.ts';
import { requireArgument } from '../../../lib/base/require-argument.ts';
import { withoutUndefined } from '../../../lib/base/without-undefined.ts';
import type { ReadRecords, Records } from '../../records/records.ts';
import { type BodyOf, boundedBy, type FieldMap, isBounded, readFields, requireFields } from './field.ts';
import type { AnyMachine, Applied, MachineEvent, VersionedAt } from './machine.ts';
import { type Fields, parseUnion, type Readers } from './parse.ts';
import { shapeOf } from './request-shape.ts';
import type { WithKind } from './requests.ts';
import type { CompleteAnswer } from './steps.ts';
import { discardPromise, synchronous } from './synchronous.ts';

/** The result of a command, and the events that watchers see. */
export interface CommandOutput<Result> {
  readonly result: Result;
  readonly events?: readonly MachineEvent[];
  /**
   * Whether the state machine rejects the command, for example because an item is out of stock. The command's changes
   * are then rolled back, along with those of any enclosing transaction.
   */
  readonly refused?: boolean;
}

/** One kind of command, whose body is produced by `parse`. `command` generates `parse` from a list of fields. */
export interface CommandDefinition<Body extends object> {
  /**
   * Reads all fields of the command except `kind`. Any field that it does not read is rejected. Annotate the type of
   * `fields`, so that the compiler can infer the type of the body.
   */
  readonly parse: (fields: Fields) => Body;
  /** Whether `parse` returns the fields unchanged. */
  readonly isPlain?: boolean;
  /**
   * The fields that `parse` reads, if they are declared.
   *
   * @internal
   */
  readonly fields?: FieldMap;
  /** Changes the records and returns the result. It must be deterministic; see `Machine`. */
  readonly apply: (records: Records, body: Body, at: VersionedAt) => CommandOutput<unknown>;
  /** False for a command that never grows the state, such as a deletion. A full store still accepts such a command. */
  readonly mayGrow?: boolean;
  /** True for a command that finishes or maintains existing work, such as a payment. A full store keeps a reserve for it. */
  readonly usesReserve?: boolean;
}

/** One kind of query, whose body is produced by `parse`. `query` generates `parse` from a list of fields. */
export interface QueryDefinition<Body extends object> {
  readonly parse: (fields: Fields) => Body;
  /** Whether `parse` returns the fields unchanged. */
  readonly isPlain?: boolean;
  /**
   * The fields that `parse` reads, if they are declared.
   *
   * @internal
   */
  readonly fields?: FieldMap;
  /**
   * Returns the query's result. If it reads many records, make it a generator that yields after each record, so that
   * the node can do other work in between. The query still sees a consistent snapshot.
   */
  readonly answer: (records: ReadRecords, body: Body) => unknown;
}

/** A command with a typed body and result. */
export interface TypedCommand<Body extends object, Result> extends CommandDefinition<Body> {
  readonly apply: (records: Records, body: Body, at: VersionedAt) => CommandOutput<Result>;
}

/** A query with a typed body and result. */
export interface TypedQuery<Body extends object, Answer> extends QueryDefinition<Body> {
  readonly answer: (records: ReadRecords, body: Body) => Answer;
}

/** Bodies of commands or queries by kind. */
export type Bodies = Readonly<Record<string, object>>;

/** The definition of a custom state machine: its commands and queries, by kind. */
export interface MachineDefinition<Commands extends Bodies, Queries extends Bodies> extends Pick<
  AnyMachine,
  'name' | 'version' | 'previous' | 'migrations' | 'nextDeadlineMs'
> {
  /** Processes everything that is due by `at.timeMs`. Called before every command of any state machine. */
  expire?(records: Records, at: VersionedAt): readonly MachineEvent[];
  readonly commands: { readonly [Kind in keyof Commands]: CommandDefinition<Commands[Kind]> };
  readonly queries: { readonly [Kind in keyof Queries]: QueryDefinition<Queries[Kind]> };
  /** Event kinds with the types of their values, so that watches are typed. See `event`. */
  readonly events?: Readonly<Record<string, EventDefinition<unknown>>>;
}

const MACHINE_FIELDS: Readonly<Record<keyof MachineDefinition<Bodies, Bodies>, true>> = {
  name: true,
  version: true,
  previous: true,
  migrations: true,
  nextDeadlineMs: true,
  expire: true,
  commands: true,
  queries: true,
  events: true,
};

/** A kind of event whose value has this type. */
export interface EventDefinition<Value> {
  /** Type-level marker only; this property does not exist at runtime. */
  readonly value?: Value;
}

/** Declares the type of an event's value, such as `events: { changed: event<number>() }`. */
export function event<Value>(): EventDefinition<Value> {
  checkArguments(arguments, {
    call: 'event()',
    count: 0,
    advice: 'It declares only a type, as in event<number>().',
  });
  return {};
}

/** A state machine with typed commands and queries, so that the compiler can also check client calls. */
export interface DefinedMachine<Definition> extends AnyMachine {
  /** Type-level marker only; this property does not exist at runtime. */
  readonly definition?: Definition;
  /**
   * Request kinds defined with `command()` or `query()`. Parsing leaves their bodies unchanged, so the simulator can
   * check them.
   */
  readonly plainKinds?: ReadonlySet<string>;
}

/**
 * Defines a command by its fields. Input is validated against them before it enters the log. This overload infers a
 * single result type; the second overload infers a union of the types that `apply` returns.
 */
export function command<const Map extends FieldMap, Result>(definition: {
  readonly fields: Map;
  readonly apply: (records: Records, body: BodyOf<Map>, at: VersionedAt) => CommandOutput<Result>;
  readonly mayGrow?: boolean;
  readonly usesReserve?: boolean;
}): TypedCommand<BodyOf<Map>, Result>;
export function command<const Map extends FieldMap, const Output extends CommandOutput<unknown>>(definition: {
  readonly fields: Map;
  readonly apply: (records: Records, body: BodyOf<Map>, at: VersionedAt) => Output;
  readonly mayGrow?: boolean;
  readonly usesReserve?: boolean;
}): TypedCommand<BodyOf<Map>, Output['result']>;
export function command<const Map extends FieldMap, Result>(definition: {
  readonly fields: Map;
  readonly apply: (records: Records, body: BodyOf<Map>, at: VersionedAt) => CommandOutput<Result>;
  readonly mayGrow?: boolean;
  readonly usesReserve?: boolean;
}): TypedCommand<BodyOf<Map>, Result> {
  requireArgument(
    definition,
    'an object',
    'the definition of command()',
    'command({ fields: { name: field.text() }, apply })',
  );
  const known = { fields: true, apply: true, mayGrow: 'boolean', usesReserve: 'boolean' };
  readUntypedOptions(arguments, { call: 'command()', at: 0, known });
  const { fields: map, apply, mayGrow = true, usesReserve = false } = definition;
  return { parse: parserOf(map), isPlain: true, fields: map, apply, mayGrow, usesReserve };
}

/** Defines a query by its fields. */
export function query<const Map extends FieldMap, Answer>(definition: {
  readonly fields: Map;
  readonly answer: (records: ReadRecords, body: BodyOf<Map>) => Answer;
}): TypedQuery<BodyOf<Map>, Answer> {
  requireArgument(
    definition,
    'an object',
    'the definition of query()',
    'query({ fields: { name: field.text() }, answer })',
  );
  readUntypedOptions(arguments, { call: 'query()', at: 0, known: { fields: true, answer: true } });
  const { fields: map, answer } = definition;
  return { parse: parserOf(map), isPlain: true, fields: map, answer };
}

/**
 * Creates a custom state machine from one function per kind of command and query. Clients address the machine by name,
 * and send objects with a `kind` and its fields. All nodes must run the same machine.
 */
export function defineMachine<
  Commands extends Bodies,
  Queries extends Bodies,
  Definition extends MachineDefinition<Commands, Queries> = MachineDefinition<Commands, Queries>,
>(definition: Definition & MachineDefinition<Commands, Queries>): DefinedMachine<Definition> {
  requireArgument(
    definition,
    'an object',
    'the definition of defineMachine()',
    "defineMachine({ name: 'counter', commands, queries })",
  );
  readUntypedOptions(arguments, { call: 'defineMachine()', at: 0, known: MACHINE_FIELDS });
  const { name, version, previous, migrations, expire, nextDeadlineMs } = definition;
  // The casts are safe: each body is passed only to the functions of the kind that parsed it.
  const commands = definition.commands as unknown as Readonly<Record<string, CommandDefinition<object>>>;
  const queries = definition.queries as unknown as Readonly<Record<string, QueryDefinition<object>>>;
  const commandReaders = readersOf(commands);
  const queryReaders = readersOf(queries);
  const kinds = [...Object.entries(commands), ...Object.entries(queries)];
  return markRelease<DefinedMachine<Definition>>({
    name,
    plainKinds: new Set(kinds.filter(([, { isPlain }]) => isPlain === true).map(([kind]) => kind)),
    boundedKinds: new Set(
      kinds
        .map(([kind]) => kind)
        .filter((kind) => kinds.every(([other, { parse }]) => other !== kind || isBounded(parse))),
    ),
    parseCommand: (value) => parseUnion(`${name} command`, value, commandReaders),
    parseQuery: (value) => parseUnion(`${name} query`, value, queryReaders),
    apply: (records, command, at) => {
      const { kind } = command as WithKind;
      const output = named(commands, kind).apply(records, command as WithKind, at as VersionedAt);
      // The caller rejects a promise, with a message that depends on the cluster version.
      if (discardPromise(output)) return output as Applied<unknown>;
      const { result, events = [], refused } = output;
      return refused === true ? { result, events, refused } : { result, events };
    },
    query: (records, query) => {
      const { kind } = query as WithKind;
      return named(queries, kind).answer(records, query as WithKind);
    },
    mayGrow: (command) => commands[(command as WithKind).kind]?.mayGrow ?? true,
    usesReserve: (command) => commands[(command as WithKind).kind]?.usesReserve ?? false,
    commandShape: shapeOf(commands),
    queryShape: shapeOf(queries),
    ...withoutUndefined({ version, previous, migrations, expire, nextDeadlineMs }),
  });
}

function parserOf<Map extends FieldMap>(map: Map): (fields: Fields) => BodyOf<Map> {
  requireFields(map, 'a command or query');
  return boundedBy(Object.values(map), (fields: Fields) => readFields(fields, map));
}

function readersOf(
  definitions: Readonly<Record<string, { readonly parse: (fields: Fields) => object }>>,
): Readers<WithKind> {
  const readers: Record<string, (fields: Fields) => WithKind> = {};
  const example = 'defineMachine({ name, commands: { add: command({ … }) }, queries: {} })';
  requireArgument(definitions, 'an object', 'each of `commands` and `queries`', example);
  for (const [kind, definition] of Object.entries(definitions)) {
    requireArgument(definition, 'an object', `the definition of ${JSON.stringify(kind)}`, example);
    const { parse } = definition;
    // Uses `Object.assign`, because `{ ...body, kind }` takes several times as long.
    readers[kind] = (fields) => Object.assign({}, synchronous(parse(fields)), { kind });
  }
  return readers;
}

function named<T>(definitions: Readonly<Record<string, T>>, kind: string): T {
  const definition = Object.hasOwn(definitions, kind) ? definitions[kind] : undefined;
  // An unknown kind means that a release with other kinds wrote this log entry, so the state machine fails.
  if (definition === undefined) throw new Error(`there is no kind ${kind}`);
  return definition;
}

/** The commands that a client can send to a state machine with this definition: one object type per kind. */
export type CommandsOf<Definition> = Definition extends { readonly commands: infer Commands }
  ? RequestsOf<Commands>
  : never;

/** The queries that a client can send to a state machine with this definition: one object type per kind. */
export type QueriesOf<Definition> = Definition extends { readonly queries: infer Queries }
  ? RequestsOf<Queries>
  : never;

type RequestsOf<Kinds> = {
  readonly [Kind in keyof Kinds & string]: { readonly kind: Kind } & RequestBody<Kinds[Kind]>;
}[keyof Kinds & string];

type RequestBody<Each> = Each extends { readonly parse: (fields: Fields) => infer Body } ? Body : never;

/** Result type of the command of this kind. */
export type ResultOf<Definition, Kind extends string> = Definition extends {
  readonly commands: { readonly [Name in Kind]: { readonly apply: (...given: never) => infer Output } };
}
  ? Output extends { readonly result: infer Result }
    ? Result
    : never
  : never;

/** Result type of the query of this kind. */
export type AnswerOf<Definition, Kind extends string> = Definition extends {
  readonly queries: { readonly [Name in Kind]: { readonly answer: (...given: never) => infer Answer } };
}
  ? CompleteAnswer<Answer>
  : never;

/** The events that watches of a state machine with this definition receive; typed if the definition declares them. */
export type EventsOf<Definition> = Definition extends { readonly events: infer Events }
  ? {
      readonly [Kind in keyof Events & string]: {
        readonly kind: Kind;
        readonly value: Events[Kind] extends EventDefinition<infer Value> ? Value : never;
      };
    }[keyof Events & string]
  : { readonly kind: string; readonly value: unknown };
