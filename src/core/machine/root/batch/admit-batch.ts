/**
 * Checks a batch before it enters the log. A write that would be refused if it were sent alone is replaced by its
 * refusal. The other writes therefore keep their order, and every retry gets the same outcomes.
 */

import { BATCH_FIELD_BYTES_MAX } from '../../framework/limits.ts';
import type { AnyMachine, Parsed } from '../../framework/machine.ts';
import { BUILT_IN_REQUESTS } from '../built-in-requests.ts';
import {
  type Batch,
  BATCH_OTHERS_MAX,
  BATCH_WRITES_MAX,
  type BatchItem,
  BatchReader,
  type BatchWrite,
  packBatch,
  type RequestRefusal,
  unpackBatch,
  type WriteRefusal,
} from './batch-requests.ts';

/** Validates a batch from a client. Of its packed puts, only the one with the largest value needs the `kv` parser. */
export function parseBatch(value: object, machine: AnyMachine): Parsed<Batch> {
  const { count, bytes, others } = value as Readonly<Record<string, unknown>>;
  const hasFields = typeof count === 'number' && bytes instanceof Uint8Array && Array.isArray(others);
  if (!hasFields || Object.keys(value).length !== 4) return malformed('has count, bytes and others');
  if (!(count >= 1 && count <= BATCH_WRITES_MAX)) return malformed(`has 1 to ${BATCH_WRITES_MAX} writes`);
  if (others.length > BATCH_OTHERS_MAX) return malformed(`has at most ${BATCH_OTHERS_MAX} others`);
  const valueBytesMax = largestValueIn({ kind: 'batch', count, bytes, others });
  if (valueBytesMax === undefined) return malformed('has lengths that match its content');
  const parsed = others.map((other) => itemOf(machine, machine.parseCommand(other)));
  if (!parsed.every((item) => item !== undefined))
    return malformed('has only small writes that return no value');
  const batch: Batch = { kind: 'batch', count, bytes, others: parsed };
  if (parsed.length === count) return { kind: 'parsed', value: batch };
  const largest = machine.parseCommand({ kind: 'put', key: 'k', value: bytes.subarray(0, valueBytesMax) });
  if (largest.kind === 'parsed') return { kind: 'parsed', value: batch };
  return { kind: 'parsed', value: refuseWrites(batch, (write) => refusalOf(machine.parseCommand(write))) };
}

/**
 * Returns the batch with a refusal in place of each write for which `check` returns one. Calls `check` once per write,
 * in order.
 */
export function refuseWrites(
  batch: Batch,
  check: (write: BatchWrite, at: number) => WriteRefusal | undefined,
): Batch {
  const items = unpackBatch(batch);
  const checked = items.map((item, at) => (item.kind === 'refused' ? item : (check(item, at) ?? item)));
  return checked.every((item, at) => item === items[at]) ? batch : packBatch(checked);
}

/** Returns the refusal of a batch that has no write left, and so needs no log entry. Undefined for any other batch. */
export function wholeRefusal({ count, others }: Batch): RequestRefusal | undefined {
  if (others.length < count || !others.every((item) => item.kind === 'refused')) return undefined;
  return others[0] && { ...others[0], writes: others };
}

/** Returns the size in bytes of the largest packed value; undefined if the batch is inconsistent. */
export function largestValueIn(batch: Batch): number | undefined {
  const reader = new BatchReader(batch);
  let count = 0;
  let others = 0;
  let largest = 0;
  while (count < batch.count && reader.next()) {
    const valueBytes = reader.valueTo - reader.keyTo;
    if (reader.keyTo - reader.keyFrom > BATCH_FIELD_BYTES_MAX) return undefined;
    if (valueBytes > (reader.isPacked ? BATCH_FIELD_BYTES_MAX : 0)) return undefined;
    count++;
    if (!reader.isPacked) others++;
    largest = Math.max(largest, valueBytes);
  }
  const isWhole = count === batch.count && others === batch.others.length;
  return isWhole && reader.valueTo === batch.bytes.length ? largest : undefined;
}

/** Returns undefined for a valid command that may not be part of a batch. */
function itemOf({ name }: AnyMachine, parsed: Parsed<unknown>): BatchItem | undefined {
  if (parsed.kind !== 'parsed') return refusalOf(parsed);
  const command = parsed.value as BatchWrite;
  return BUILT_IN_REQUESTS.get(name)?.isBatchWrite?.(command) === true ? command : undefined;
}

/** Maximum number of characters of a parser's message, which may quote the client's input. */
const MESSAGE_LENGTH_MAX = 512;

function refusalOf(parsed: Parsed<unknown>): WriteRefusal | undefined {
  if (parsed.kind === 'parsed') return undefined;
  const message = parsed.message.slice(0, MESSAGE_LENGTH_MAX).toWellFormed();
  return { kind: 'refused', code: parsed.code, message };
}

function malformed(rule: string): Parsed<Batch> {
  return { kind: 'malformed', code: 'BAD_REQUEST', message: `a batch ${rule}` };
}
