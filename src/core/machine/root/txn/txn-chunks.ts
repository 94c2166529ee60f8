/**
 * A large transaction enters the log in chunks, so that the commands of other clients can commit in between (see
 * `replica/writes/txn-staging.ts`). Clock commands stage the encoded command in records, without any other effect. One small
 * entry of the client's session then carries the last chunk, and is applied as the whole transaction.
 *
 * The chunks are records, so restarts, snapshots and backups preserve them. They belong to at most one transaction.
 */

import { assert } from '../../../../lib/base/assert.ts';
import { orderedKey } from '../../../../lib/base/binary-string.ts';
import type { Codec } from '../../../../lib/base/codec.ts';
import { dropByteOrderMarks } from '../../../records/earlier/drop-byte-order-marks.ts';
import type { RecordTree } from '../../../records/record-tree.ts';
import type { LoggedCommand } from '../../framework/command.ts';
import type { TxnChunk } from '../../framework/internal-command.ts';
import { decodeLogged } from '../../framework/logged-command.ts';
import { readVersion } from '../../framework/root-records.ts';
import { SINCE } from '../../framework/since.ts';
import { TXN } from './txn-requests.ts';

/** The body of a clock command that only discards the staged chunks. */
export const DISCARD_CHUNKS: TxnChunk = { chunk: new Uint8Array(), offset: 0 };

export function stageChunk(tree: RecordTree, body: TxnChunk): void {
  const records = tree.space(TXN);
  if (body.offset === 0) for (const [key] of Array.from(records.range('', undefined))) records.delete(key);
  if (body.chunk.length > 0) records.put(orderedKey(body.offset), body.chunk);
}

export function hasStagedChunks(tree: RecordTree): boolean {
  return tree.space(TXN).size > 0;
}

/**
 * Decodes a command in order to apply it. The last chunk of a transaction becomes the whole transaction.
 *
 * @param tree - the state after all earlier clock commands
 * @param cached - the decoded command, if the caller has it
 */
export function decodeToApply(
  codec: Codec,
  bytes: Uint8Array,
  tree: RecordTree,
  cached?: LoggedCommand,
): LoggedCommand {
  const logged = cached ?? decodeWhole(codec, bytes, tree);
  return readVersion(tree) < SINCE.exactTexts ? dropByteOrderMarks(logged) : logged;
}

/** Decodes a command, and completes the last chunk of a transaction with those that `tree` has staged. */
export function decodeWhole(codec: Codec, bytes: Uint8Array, tree: RecordTree): LoggedCommand {
  const logged = decodeLogged(codec, bytes);
  if (logged.machine !== TXN || !isChunk(logged.body)) return logged;
  const { chunk, offset } = logged.body;
  const whole = new Uint8Array(offset + chunk.length);
  let length = 0;
  // At offset 0, any staged chunks belong to another transaction.
  for (const [, value] of offset === 0 ? [] : tree.space(TXN).range<Uint8Array>('', undefined)) {
    whole.set(value, length);
    length += value.length;
  }
  assert(length === offset, 'the earlier chunks of a transaction are staged');
  whole.set(chunk, offset);
  return { ...logged, body: decodeLogged(codec, whole).body };
}

export function isChunk(body: unknown): body is TxnChunk {
  return typeof body === 'object' && body !== null && 'chunk' in body;
}
