/**
 * A large transaction of plain puts is sent as one atomic batch. Nodes then receive, log and replicate one byte array
 * instead of thousands of objects, and return one byte array.
 */

import { isBinary } from '../../../../lib/base/binary-string.ts';
import { isObject } from '../../../../lib/base/is-object.ts';
import { encodedNumberLength, MsgpackCursor } from '../../../../lib/base/msgpack-cursor.ts';
import type { KvPut, KvResult } from '../../store/keys/kv-types.ts';
import { isBatchWrite, isPlainPut } from '../../store/kv/kv-requests.ts';
import { packBatch, unpackBatch } from '../batch/batch-requests.ts';
import {
  type BatchTxnDone,
  type Txn,
  TXN_PARTS_MAX,
  type TxnRequest,
  type TxnResult,
} from './txn-requests.ts';

/** A transaction with fewer puts gains too little from a batch. */
const PUTS_MIN = 64;

/** Moves the operations of `success` into a batch, if there are many and all are small puts without options. */
export function packTxn(body: unknown): unknown {
  const success: unknown = (body as TxnRequest | null | undefined)?.success;
  if (!Array.isArray(success) || success.length < PUTS_MIN || success.length > TXN_PARTS_MAX) return body;
  return success.every(isSmallPut)
    ? { ...(body as TxnRequest), success: [], puts: packBatch(success) }
    : body;
}

/** An invalid put stays out of a batch, so that the node's error names it. */
function isSmallPut(operation: unknown): operation is KvPut {
  if (!isObject(operation) || !isPlainPut(operation)) return false;
  const { key } = operation;
  return typeof key === 'string' && key !== '' && isBinary(key) && isBatchWrite(operation);
}

/** Returns a parsed transaction with its batch, if it has one, as the operations of `success`. */
export function unpackTxn(txn: Txn): Txn {
  const { kind, compare, puts, failure } = txn;
  return puts === undefined ? txn : { kind, compare, success: unpackBatch(puts) as KvPut[], failure };
}

/** Converts the result of a transaction that was sent with a batch. */
export function packTxnResult(result: TxnResult, revision: number): TxnResult | BatchTxnDone {
  if (result.kind !== 'txn' || !result.succeeded) return result;
  const packer = new ResultPacker(result.results.length);
  for (const put of result.results) packer.push(put as PutNumbers);
  return packer.done(revision);
}

type PutNumbers = Pick<Extract<KvResult, { kind: 'put' }>, 'createRevision' | 'version'>;

/** Builds a `BatchTxnDone` put by put. */
export class ResultPacker {
  readonly #out: MsgpackCursor;

  constructor(puts: number) {
    this.#out = new MsgpackCursor(new Uint8Array(2 * puts * encodedNumberLength(Number.MAX_SAFE_INTEGER)));
  }

  push({ createRevision, version }: PutNumbers): void {
    this.#out.writeNumber(createRevision);
    this.#out.writeNumber(version);
  }

  done(revision: number): BatchTxnDone {
    return { kind: 'puts', revision, numbers: this.#out.bytes.slice(0, this.#out.at) };
  }
}

/** The inverse of `packTxnResult`. Returns any other result unchanged. */
export function unpackTxnResult(result: unknown): unknown {
  const { kind, revision, numbers } = (result ?? {}) as Partial<BatchTxnDone>;
  if (kind !== 'puts' || !(numbers instanceof Uint8Array)) return result;
  const results: unknown[] = [];
  for (const cursor = new MsgpackCursor(numbers); cursor.at < numbers.length;)
    results.push({
      kind: 'put',
      revision,
      createRevision: cursor.readNumber(),
      version: cursor.readNumber(),
    });
  return { kind: 'txn', succeeded: true, results };
}
