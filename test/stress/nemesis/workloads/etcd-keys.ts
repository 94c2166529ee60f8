import type { ServiceError } from '@grpc/grpc-js';
import { GRPC_CODES } from '../../../../src/apps/etcd/calls/etcd-error.ts';
import type { Draft, Message, MessageName } from '../../../../src/apps/etcd/messages/messages.ts';
import type { ReadOptions } from '../../../../src/client/options.ts';
import type { Outcome } from '../../../../src/lib/base/errors.ts';
import { GrpcCaller } from '../../../apps/etcd/grpc-caller.ts';

export interface Reply {
  /** Log index. Only nodes report it; `kvorum etcd` does not. */
  readonly index?: number;
  readonly revision: number;
}

/** Condition of a compare-and-set. Exactly one field is set. */
interface Expected {
  readonly value?: string;
  readonly version?: number;
  readonly modRevision?: number;
}

/** Key operations that Kvorum clients and etcd clients have in common. */
export interface Keys {
  read(
    key: string,
    options?: ReadOptions,
  ): Promise<Reply & { readonly entry: { readonly modRevision: number; text(): string } | undefined }>;
  put(key: string, value: string): Promise<Reply>;
  /** The result's kind is `put` if the condition held. */
  compareAndSet(key: string, expected: Expected, value: string): Promise<Reply & { readonly kind: string }>;
  delete(key: string): Promise<Reply & { readonly existed: boolean }>;
}

/** gRPC status codes which mean that a call had no effect. With any other code, it may have had one. */
const NOT_APPLIED_CODES: ReadonlySet<number> = new Set([
  GRPC_CODES['invalid-argument'],
  GRPC_CODES['not-found'],
  GRPC_CODES['permission-denied'],
  GRPC_CODES['resource-exhausted'],
  GRPC_CODES['failed-precondition'],
  GRPC_CODES['out-of-range'],
  GRPC_CODES.unimplemented,
  GRPC_CODES.unauthenticated,
]);

/** Message that marks a call as not applied, although its status code is also used for calls that may have had an effect. */
const NO_LEADER_MESSAGE = 'etcdserver: no leader';

/** Error of a failed etcd client call. */
export class EtcdFailure extends Error {
  readonly code: string;
  readonly outcome: Outcome;

  constructor(cause: ServiceError) {
    super(cause.message, { cause });
    this.code = cause.message;
    const isRefused = NOT_APPLIED_CODES.has(cause.code) || cause.details === NO_LEADER_MESSAGE;
    this.outcome = isRefused ? 'not-applied' : 'unknown';
  }
}

/** Implements `Keys` as an etcd client, through `kvorum etcd`. */
export class EtcdKeys implements Keys, Disposable {
  readonly #caller: GrpcCaller;

  constructor(address: string, timeoutMs: number) {
    this.#caller = new GrpcCaller(address, timeoutMs);
  }

  async read(key: string, { consistency }: ReadOptions = {}): ReturnType<Keys['read']> {
    const fields = { key: Buffer.from(key), serializable: consistency === 'stale' };
    const { header, kvs } = await this.#call('Range', 'RangeRequest', fields, 'RangeResponse');
    const [found] = kvs;
    const entry = found && {
      modRevision: found.mod_revision,
      text: () => Buffer.from(found.value).toString(),
    };
    return { ...replyOf(header), entry };
  }

  async put(key: string, value: string): Promise<Reply> {
    const fields = { key: Buffer.from(key), value: Buffer.from(value) };
    return replyOf((await this.#call('Put', 'PutRequest', fields, 'PutResponse')).header);
  }

  async compareAndSet(key: string, expected: Expected, value: string): ReturnType<Keys['compareAndSet']> {
    const fields: Draft<'TxnRequest'> = {
      compare: [{ key: Buffer.from(key), ...comparisonOf(expected) }],
      success: [{ request_put: { key: Buffer.from(key), value: Buffer.from(value) } }],
    };
    const { header, succeeded } = await this.#call('Txn', 'TxnRequest', fields, 'TxnResponse');
    return { ...replyOf(header), kind: succeeded ? 'put' : 'condition-failed' };
  }

  async delete(key: string): ReturnType<Keys['delete']> {
    const fields = { key: Buffer.from(key) };
    const response = await this.#call('DeleteRange', 'DeleteRangeRequest', fields, 'DeleteRangeResponse');
    return { ...replyOf(response.header), existed: response.deleted > 0 };
  }

  [Symbol.dispose](): void {
    this.#caller[Symbol.dispose]();
  }

  #call<Request extends MessageName, Answer extends MessageName>(
    call: string,
    request: Request,
    fields: Draft<Request>,
    responseName: Answer,
  ): Promise<Message<Answer>> {
    return this.#caller
      .ask(`/etcdserverpb.KV/${call}`, request, fields, responseName)
      .catch((error: ServiceError) => Promise.reject(new EtcdFailure(error)));
  }
}

function comparisonOf({ value, version, modRevision }: Expected): Draft<'Compare'> {
  if (value !== undefined) return { target: 'VALUE', value: Buffer.from(value) };
  if (version !== undefined) return { target: 'VERSION', version };
  return { target: 'MOD', mod_revision: modRevision ?? 0 };
}

function replyOf(header: Message<'ResponseHeader'> | undefined): Reply {
  return { revision: header?.revision ?? 0 };
}
