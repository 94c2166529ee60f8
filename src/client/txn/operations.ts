import type { ShopCommandRequest, ShopResult } from '../../core/machine/features/shop/shop-types.ts';
import type { CommandsOf, DefinedMachine, ResultOf } from '../../core/machine/framework/define-machine.ts';
import type { TxnResult } from '../../core/machine/root/txn/txn-requests.ts';
import type { Fence, KvQueryResult, KvResult } from '../../core/machine/store/keys/kv-types.ts';
import type { Bytes } from '../bytes.ts';
import { LazyBody } from '../calls/call.ts';
import { isIterationCallback } from '../calls/count-own-arguments.ts';
import { isOptions } from '../calls/is-options.ts';
import { checkArguments, checkOptionNames, pickOptions } from '../calls/option-names.ts';
import { copyRequest } from '../copy-request.ts';
import { checkRange } from '../kv/check-range.ts';
import { PUT_OPERATION, RANGE_OPERATION } from '../kv/key-options.ts';
import {
  deleteCommand,
  deleteRangeCommand,
  getQuery,
  putCommand,
  rangeQuery,
  toBounds,
} from '../kv/key-requests.ts';
import { asDeleted, asPut } from '../kv/key-results.ts';
import type {
  DeleteOptions,
  DeleteResult,
  KeyRange,
  Placed,
  PutOptions,
  PutResult,
  RangeOptions,
} from '../kv/key-types.ts';
import { KeyValue } from '../kv/key-value.ts';
import { machineName } from '../machine-client.ts';
import type { CallOptions, WriteOptions } from '../options.ts';
import { fencedRequest } from './fenced-request.ts';

/** One operation of a transaction, with a typed result. Created with `op`. */
export interface Operation<Result> {
  /** The operation in the form that a node expects. */
  readonly request: object;
  /** @internal The definition that the request carries, and the request's body without it. */
  readonly defining?: { readonly definition: object; readonly body: object } | undefined;
  /** @internal The key of the document that the operation writes, for errors. */
  readonly documentKey?: string | number | undefined;
  /** Converts the node's raw result to the typed result. */
  readonly shape: (result: unknown, position: Placed) => Result;
}

/** Results of a list of operations, in order. */
export type ResultsOf<Operations extends readonly Operation<unknown>[]> = {
  readonly [At in keyof Operations]: Operations[At] extends Operation<infer Result> ? Result : never;
};

/** The keys that a range operation of a transaction has read. */
export interface RangeResult {
  readonly entries: readonly KeyValue[];
  /** Whether the range has more keys than `limit`, or more than 2 MiB. */
  readonly more: boolean;
}

type OfKey<Options> = Omit<Options, keyof CallOptions>;

/** Factories for the operations of a transaction. */
export const op = {
  /** Reads a key; undefined if it does not exist. */
  get(key: Bytes): Operation<KeyValue | undefined> {
    checkArguments(arguments, { call: 'op.get()', effect: 'read', count: 1 });
    return {
      request: getQuery(key),
      shape: (result) => {
        const { entry } = result as KvQueryResult & { readonly kind: 'get' };
        return entry === undefined ? undefined : KeyValue.of(entry);
      },
    };
  },

  put(key: Bytes, value: Bytes, options: OfKey<PutOptions> = {}): Operation<PutResult> {
    checkArguments(arguments, PUT_OPERATION);
    const command = putCommand(key, value, options);
    return {
      request: command instanceof LazyBody ? (command.make() as object) : command,
      shape: options?.previous === true ? shapeOfPut(key) : SHAPE_OF_PLAIN_PUT,
    };
  },

  delete(key: Bytes, options: OfKey<DeleteOptions> = {}): Operation<DeleteResult> {
    checkArguments<typeof options>(arguments, {
      call: 'op.delete()',
      effect: 'destructive',
      selects: 'one',
      optionsAt: 1,
      known: { previous: true, fence: true },
      unknown: 'warn',
    });
    return {
      request: deleteCommand(key, options),
      shape: (result, position) => asDeleted(key, { result, ...position }),
    };
  },

  /** Reads the keys of a range in order. */
  range(
    range: KeyRange,
    options: Pick<RangeOptions, 'limit' | 'reverse' | 'keysOnly'> = {},
  ): Operation<RangeResult> {
    checkArguments(arguments, RANGE_OPERATION);
    checkRange(range, RANGE_OPERATION);
    return {
      request: rangeQuery(range, pickOptions(options, RANGE_OPERATION.known)),
      shape: (result) => {
        const { entries, more } = result as KvQueryResult & { readonly kind: 'range' };
        return { entries: entries.map(KeyValue.of), more };
      },
    };
  },

  /** Counts the keys of a range, up to a million. */
  count(range: KeyRange): Operation<number> {
    const signature = { call: 'op.count()', effect: 'read', count: 1 } as const;
    checkArguments(arguments, signature);
    checkRange(range, signature);
    return {
      request: { kind: 'range', ...toBounds(range), countOnly: true },
      shape: (result) => (result as KvQueryResult & { readonly kind: 'range' }).count,
    };
  },

  /** Deletes the keys of a range. If there are too many for one command, the transaction is rejected. */
  deleteRange: deleteRange as {
    // The two overloads let `ranges.map(op.deleteRange)` compile, although `map` passes an index as second argument.
    (
      range: KeyRange,
      options: Pick<WriteOptions, 'fence'> | undefined,
    ): Operation<{ readonly deleted: number }>;
    (range: KeyRange): Operation<{ readonly deleted: number }>;
  },

  /**
   * Runs a command of another state machine, custom or built-in (such as `shop`). A transaction allows one command per state
   * machine, but can send messages to several queues. Pass the definition to get a typed command and result.
   */
  command: command as CommandMaker,
} as const;

function shapeOfPut(key: Bytes): Operation<PutResult>['shape'] {
  return (result, { revision, index }) => asPut(key, { result, revision, index });
}

/** Only a previous value needs the key. Sharing one function saves a large transaction thousands of closures. */
const SHAPE_OF_PLAIN_PUT = shapeOfPut('');

interface CommandMaker {
  <Definition, const Command extends CommandsOf<Definition>>(
    machine: DefinedMachine<Definition>,
    command: Command,
  ): Operation<ResultOf<Definition, Command['kind']>>;
  (machine: 'shop', command: ShopCommandRequest): Operation<ShopResult>;
  (machine: string, command: object): Operation<unknown>;
}

function deleteRange(range: KeyRange, options?: Pick<WriteOptions, 'fence'>): Operation<unknown> {
  const signature = {
    call: 'op.deleteRange()',
    effect: 'destructive',
    selects: 'several',
    optionsAt: 1,
  } as const;
  checkArguments(arguments, signature);
  checkRange(range, signature, options);
  const fence = fenceIn(options, signature.call, arguments);
  const request = deleteRangeCommand(range);
  if (fence === undefined) return { request, shape: asDeletedCount };
  return {
    request: fencedRequest(request, [fence], 'prefix' in request ? request.prefix : request.from),
    shape: (result) => asDeletedCount((result as TxnResult & { readonly kind: 'txn' }).results[0]),
  };
}

function asDeletedCount(result: unknown): { readonly deleted: number } {
  return { deleted: (result as KvResult & { readonly kind: 'delete-range' }).deleted };
}

/** Returns the fence of a deletion that has no other option. */
export function fenceIn(
  options: Pick<WriteOptions, 'fence'> | undefined,
  call: string,
  args: IArguments,
): Fence | undefined {
  if (!isOptions(options) || (isIterationCallback(args) && options === args[args.length - 1]))
    return undefined;
  checkOptionNames<object>(options, { call, known: { fence: true } });
  return options.fence;
}

function command(machine: string | { readonly name: string }, body: object): Operation<unknown> {
  checkArguments(arguments, { call: 'op.command()', effect: 'write', count: 2 });
  const name = machineName(machine);
  return { request: { kind: 'command', machine: name, body: copyRequest(body) }, shape: (result) => result };
}
