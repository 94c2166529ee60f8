import {
  LOCK_LIST_MAX,
  LOCK_REQUESTS,
  type LockHolder,
  type LockSummary,
  shardLockNames,
} from '../../../core/machine/store/lock/lock-requests.ts';
import { unlessCode } from '../../../lib/base/unless-code.ts';
import { toBinary } from '../../bytes.ts';
import { timeLeft } from '../../calls/time-left.ts';
import type { ClusterChannel } from '../../cluster-channel.ts';
import { builtInMachineClient, expectKind } from '../../machine-client.ts';
import type { ReadOptions } from '../../options.ts';
import type { ShardGroup } from './shard-group.ts';

/** Maximum number of concurrent reads from nodes of the previous release, which read only one lock per query. */
const SINGLE_READS_MAX = 64;

/** Reads the holder of each shard that has one, page by page and in order. */
export async function readShardLocks(
  channel: ClusterChannel,
  group: ShardGroup,
  options: ReadOptions,
): Promise<ReadonlyMap<number, LockHolder>> {
  const machine = builtInMachineClient(channel, LOCK_REQUESTS);
  const call = timeLeft(options);
  const prefix = toBinary(group.prefix);
  const shardOf = ({ name }: LockSummary): number => Number(name.slice(prefix.length));
  const pageFrom = (from: number, countMax: number) =>
    ({ kind: 'shards', prefix, from, count: Math.min(countMax, group.count - from) }) as const;
  const locks: LockSummary[] = [];
  let from = 0;
  while (from < group.count) {
    const query = pageFrom(from, LOCK_LIST_MAX);
    const reply = await unlessCode(machine.query(query, call()), 'VERSION_UNSUPPORTED');
    if (reply === undefined) break;
    const page = expectKind(reply.result, 'list');
    locks.push(...page.locks);
    const last = page.more ? page.locks.at(-1) : undefined;
    from = last === undefined ? from + query.count : shardOf(last) + 1;
  }
  for (; from < group.count; from += SINGLE_READS_MAX) {
    const names = shardLockNames(pageFrom(from, SINGLE_READS_MAX));
    const replies = await Promise.all(names.map((name) => machine.query({ kind: 'read', name }, call())));
    locks.push(...replies.flatMap(({ result }) => expectKind(result, 'read').lock ?? []));
  }
  return new Map(locks.flatMap((lock) => lock.holders.slice(0, 1).map((holder) => [shardOf(lock), holder])));
}
