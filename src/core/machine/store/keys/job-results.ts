/**
 * Counts the size of job results towards their queue's budget. A result is a key `kvorum/jobs/<queue>/<id>` that expires.
 * Records, in the space of the queues:
 * - `u<queue>`: the size of a queue's results, and the revision of the oldest one that is counted.
 * - `U`: the size of all results.
 */

import type { ReadRecords } from '../../../records/records.ts';
import { AppliedAt } from '../../framework/applied-at.ts';
import type { At } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { expiringKeyBytes } from './kv-limits.ts';
import { getKv } from './kv-records.ts';
import { KV, type KvRecord } from './kv-types.ts';

type ResultsRow = readonly [bytes: number, fromRevision: number];

const QUEUES = 'kvorum-queue';
const RESULT_KEY = /^kvorum\/jobs\/(.+)\/\d+$/s;

/** Updates the size of a queue's results if the key is one. A record is undefined if the key does not exist. */
export function trackJobResult(
  at: At,
  key: string,
  before: KvRecord | undefined,
  after: KvRecord | undefined,
): void {
  const queue = RESULT_KEY.exec(key)?.[1];
  if (queue === undefined || at.clusterVersion < SINCE.queueBudgets) return;
  const records = AppliedAt.space(at, QUEUES);
  const [bytes, fromRevision] = records.get<ResultsRow>(`u${queue}`) ?? [0, at.revision];
  const freed = before !== undefined && before.modRevision >= fromRevision ? sizeOf(key, before) : 0;
  const next = Math.max(0, bytes - freed) + sizeOf(key, after);
  if (next === bytes) return;
  const total = allResultBytes(records) + next - bytes;
  if (next === 0) records.delete(`u${queue}`);
  else records.put(`u${queue}`, [next, fromRevision]);
  if (total === 0) records.delete('U');
  else records.put('U', total);
}

/** Returns the log time at which the result of a job expires; undefined if there is none. */
export function jobResultExpiryMs(at: At, queue: string, id: number): number | undefined {
  const { life } = getKv(AppliedAt.space(at, KV), `kvorum/jobs/${queue}/${id}`) ?? {};
  return typeof life === 'number' ? life : undefined;
}

export function resultBytes(records: ReadRecords, queue: string): number {
  return records.get<ResultsRow>(`u${queue}`)?.[0] ?? 0;
}

export function allResultBytes(records: ReadRecords): number {
  return records.get<number>('U') ?? 0;
}

/** Returns the sorted names from `from` on of queues that have results. */
export function queuesWithResults(records: ReadRecords, from: string, limit: number): readonly string[] {
  return Array.from(records.range(`u${from}`, 'v', { limit }), ([key]) => key.slice(1));
}

function sizeOf(key: string, record: KvRecord | undefined): number {
  return record?.life === undefined ? 0 : expiringKeyBytes(key, record.value);
}
