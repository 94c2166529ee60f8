import type { StoreEvent } from '../core/machine/framework/command.ts';
import type {
  AnswerOf,
  CommandsOf,
  EventsOf,
  QueriesOf,
  ResultOf,
} from '../core/machine/framework/define-machine.ts';
import type { OfKind, Requests, WithKind } from '../core/machine/framework/requests.ts';
import type { CompleteAnswer } from '../core/machine/framework/steps.ts';
import { StoreError } from '../lib/base/errors.ts';
import type { WatchTarget } from '../lib/base/key-selection.ts';
import type { Rules } from '../lib/base/read-fields.ts';
import { readOptions, readUntypedOptions } from '../lib/base/read-options.ts';
import { requireArgument, wrongArgument } from '../lib/base/require-argument.ts';
import { binaryText, type Bytes, toBinary } from './bytes.ts';
import type { Reply } from './calls/call.ts';
import { READ_OPTIONS, WATCH_OPTIONS, WRITE_OPTIONS } from './calls/option-rules.ts';
import type { WatchOptions } from './calls/watches.ts';
import type { ClusterChannel } from './cluster-channel.ts';
import { copyRequest } from './copy-request.ts';
import type { ReadOptions, WriteOptions } from './options.ts';
import type { Watch } from './watch.ts';

/** One key, all keys with a prefix, or a key range with an exclusive end. */
export type WatchKeys =
  | { readonly key: Bytes }
  | { readonly prefix: Bytes }
  | { readonly from: Bytes; readonly to?: Bytes };

export const WATCH_KEYS_OPTIONS: Rules<WatchOptions & Record<'key' | 'prefix' | 'from' | 'to', Bytes>> = {
  ...WATCH_OPTIONS,
  key: true,
  prefix: true,
  from: true,
  to: true,
};

/** A change reported by a state machine. */
export interface MachineWatchEvent extends StoreEvent {
  /** The changed key, as text. */
  readonly key: string;
}

/** A reply with a typed result. */
export interface TypedReply<Result> extends Reply {
  readonly result: Result;
}

/** A client of a state machine defined with `defineMachine`, with typed commands, queries and results. */
export interface TypedMachineClient<Definition> extends Pick<MachineClient, 'name'> {
  /** Watches one key. */
  watch(key: Bytes, options?: WatchOptions): Watch<MachineWatchEvent & EventsOf<Definition>>;
  /** Watches one key, or all keys with a prefix. */
  watch(options: WatchKeys & WatchOptions): Watch<MachineWatchEvent & EventsOf<Definition>>;
  /** Sends a command. It takes effect at most once across all retries. */
  command<const Command extends CommandsOf<Definition>>(
    command: Command,
    options?: WriteOptions,
  ): Promise<TypedReply<ResultOf<Definition, Command['kind']>>>;
  /** Sends a query. */
  query<const Query extends QueriesOf<Definition>>(
    query: Query,
    options?: ReadOptions,
  ): Promise<TypedReply<AnswerOf<Definition, Query['kind']>>>;
}

/** A client of a built-in state machine, typed by the declaration of its requests. */
export interface BuiltInMachineClient<Command, Result, Query, QueryResult> {
  command(command: Command, options?: WriteOptions): Promise<TypedReply<Result>>;
  query(query: Query, options?: ReadOptions): Promise<TypedReply<QueryResult>>;
}

/** Returns a client that neither copies its requests nor checks its arguments, because its callers do. */
export function builtInMachineClient<Command extends WithKind, Result, Query extends WithKind, QueryResult>(
  channel: ClusterChannel,
  { name }: Requests<Command, Result, Query, QueryResult>,
): BuiltInMachineClient<Command, Result, Query, CompleteAnswer<QueryResult>> {
  return {
    command: (body, options = {}) => channel.command(name, () => body, options, plainReply<Result>),
    query: (body, options = {}) =>
      channel.query(name, () => body, options, plainReply<CompleteAnswer<QueryResult>>),
  };
}

/** Returns a result after checking that it has one of the expected kinds. */
export function expectKind<Result extends WithKind, Kind extends Result['kind']>(
  result: Result,
  ...kinds: readonly Kind[]
): OfKind<Result, Kind> {
  if (kinds.some((kind) => kind === result.kind)) return result as OfKind<Result, Kind>;
  throw unexpectedKind(result.kind);
}

/** Returns the error for a response whose kind does not match its request. */
export function unexpectedKind(kind: string): StoreError {
  return new StoreError('PROTOCOL_VIOLATION', `the cluster responded with ${JSON.stringify(kind)}`);
}

/** An untyped client of one state machine, which sends and receives plain values. */
export class MachineClient {
  readonly #channel: ClusterChannel;
  readonly #copy: (request: unknown) => unknown;
  readonly name: string;

  constructor(channel: ClusterChannel, name: string, copy: (request: unknown) => unknown = copyRequest) {
    this.#copy = copy;
    this.#channel = channel;
    this.name = name;
  }

  /** Sends a command. It takes effect at most once across all retries. */
  async command(body: unknown, options: WriteOptions = {}): Promise<Reply> {
    options = readOptions(arguments, { call: 'command()', at: 1, known: WRITE_OPTIONS });
    return this.#channel.command(this.name, () => this.#copy(body), options, plainReply);
  }

  /** Sends a query. */
  async query(body: unknown, options: ReadOptions = {}): Promise<Reply> {
    options = readOptions(arguments, { call: 'query()', at: 1, known: READ_OPTIONS });
    return this.#channel.query(this.name, () => this.#copy(body), options, plainReply);
  }

  /** Watches one key. */
  watch(key: Bytes, options?: WatchOptions): Watch<MachineWatchEvent>;
  /** Watches one key, or all keys with a prefix. */
  watch(options: WatchKeys & WatchOptions): Watch<MachineWatchEvent>;
  watch(...args: readonly unknown[]): Watch<MachineWatchEvent> {
    const options = readWatchArguments<WatchOptions>(args, WATCH_KEYS_OPTIONS);
    return this.#channel.watch(watchTarget(this.name, options), options, asEvent);
  }
}

/**
 * Checks the arguments of a `watch` method, and returns them as one object. `watch(key, options)` is short for
 * `watch({ key, ...options })`.
 *
 * @throws StoreError BAD_REQUEST
 */
export function readWatchArguments<Options>(
  args: readonly unknown[],
  known: typeof WATCH_KEYS_OPTIONS & Rules<Options>,
): WatchKeys & Options {
  const [first] = args;
  const hasKey = typeof first === 'string' || first instanceof Uint8Array;
  const advice = 'Read the events in a loop: for await (const event of watch(…)).';
  if (!hasKey)
    requireArgument(
      first,
      'an object',
      'the keys of watch()',
      "watch({ key: 'greeting' }) or watch({ prefix: 'user/' })",
    );
  const options = readUntypedOptions(args, { call: 'watch()', at: hasKey ? 1 : 0, known, advice });
  const names = [
    ...(hasKey ? ['key'] : []),
    ...['key', 'prefix', 'from', 'to'].filter((name) => name in options),
  ];
  if (names.length > 1 && names.join() !== 'from,to')
    throw new StoreError('BAD_REQUEST', `watch() takes either a ${names[0]} or the option "${names[1]}"`, {
      outcome: 'not-applied',
      advice:
        "Select the keys in one way, as in watch({ prefix: 'user/' }) or watch({ from: 'a', to: 'n' }).",
    });
  return (hasKey ? { ...options, key: first } : options) as WatchKeys & Options;
}

/**
 * Returns the name of a state machine that is given by its name or its definition.
 *
 * @throws StoreError BAD_REQUEST
 */
export function machineName(machine: string | { readonly name: string }): string {
  if (machine === undefined || machine === null)
    throw wrongArgument(machine, 'a name or a definition', 'a state machine', "client.machine('counter')");
  return typeof machine === 'string' ? machine : machine.name;
}

/** Returns the target of a watch in the form that a node expects. */
export function watchTarget(machine: string, keys: WatchKeys): WatchTarget {
  if ('prefix' in keys) return { machine, key: toBinary(keys.prefix), prefix: true };
  if ('key' in keys) return { machine, key: toBinary(keys.key), prefix: false };
  const { from, to } = keys;
  return { machine, key: toBinary(from), prefix: false, to: to === undefined ? '' : toBinary(to) };
}

function asEvent({ machine, kind, key, value, revision }: StoreEvent): MachineWatchEvent {
  return { machine, kind, key: binaryText(key), value, revision };
}

function plainReply<Result>(reply: Reply): TypedReply<Result> {
  const { result, revision, index, staleMs } = reply as TypedReply<Result>;
  return staleMs === undefined ? { result, revision, index } : { result, revision, index, staleMs };
}
