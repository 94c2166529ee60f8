/** The record `R<queue><id>` holds the result of a completed run, and the log time at which it expires. */

import { orderedKey } from '../../../../../lib/base/binary-string.ts';
import type { ReadRecords, Records } from '../../../../records/records.ts';
import { lengthPrefixed } from '../../../framework/length-prefixed.ts';
import type { At } from '../../../framework/machine.ts';
import { RESULT_TTL_MS } from '../queue-limits.ts';
import { moveTimer, type QueueTimer } from '../queue-timers.ts';
import type { RunAddress } from './stored-workflow.ts';

type ResultRow = readonly [expiresMs: number, result: Uint8Array];

export function getResult(records: ReadRecords, run: RunAddress): Uint8Array | undefined {
  return records.get<ResultRow>(keyOf(run))?.[1];
}

export function putResult(records: Records, run: RunAddress, result: Uint8Array, { timeMs }: At): void {
  const row: ResultRow = [timeMs + RESULT_TTL_MS, result];
  records.put(keyOf(run), row);
  moveTimer(records, timerOf(run), undefined, row[0]);
}

/** Returns whether there was a result. */
export function deleteResult(records: Records, run: RunAddress): boolean {
  moveTimer(records, timerOf(run), records.head<[number]>(keyOf(run), 1)?.[0], undefined);
  return records.delete(keyOf(run));
}

function timerOf({ queue, id }: RunAddress): QueueTimer {
  return { kind: 'result', queue, key: orderedKey(id) };
}

function keyOf({ queue, id }: RunAddress): string {
  return `R${lengthPrefixed(queue)}${orderedKey(id)}`;
}
