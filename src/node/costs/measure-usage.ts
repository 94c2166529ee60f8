/** Adds up the sizes of a node's records by what they belong to. It reads no value but the history's events, and works in short steps. */

import {
  collectionsIn,
  documentPrefix,
  indexPrefix,
} from '../../core/machine/features/collection/collection-records.ts';
import { COLLECTIONS } from '../../core/machine/features/collection/collection-requests.ts';
import { messageBytes, queuesFrom } from '../../core/machine/features/queue/queue-records.ts';
import { QUEUES } from '../../core/machine/features/queue/queue-requests.ts';
import { SHOP } from '../../core/machine/features/shop/shop-fields.ts';
import { readRootState } from '../../core/machine/framework/root-records.ts';
import type { Steps } from '../../core/machine/framework/steps.ts';
import { historyBytes } from '../../core/machine/root/state-metrics.ts';
import { DELETED_RECORDS, KEPT, KEPT_VERSIONS } from '../../core/machine/store/history/mvcc-requests.ts';
import { HISTORY } from '../../core/machine/store/history/open-record.ts';
import { type HistoryRecord, keyEventsOf } from '../../core/machine/store/history/revision-record.ts';
import { IDEMPOTENCY_KEY_PREFIX } from '../../core/machine/store/keys/kv-limits.ts';
import { KV } from '../../core/machine/store/keys/kv-types.ts';
import type { RecordSpace } from '../../core/records/record-space.ts';
import type { RecordTree } from '../../core/records/record-tree.ts';
import { prefixEnd } from '../../core/records/records.ts';
import { sizeOf } from '../../core/records/size-of.ts';
import { displayText, ORDERED_KEY_LENGTH, orderedKey } from '../../lib/base/binary-string.ts';
import { findLevelEnd, prefixOfLevels } from '../../lib/base/key-levels.ts';
import type { SpaceUsage, UsageKind, UsageRow } from '../../wire/space-usage.ts';
import type { DataViewer } from './data-viewer.ts';

/** Number of records in one step, which takes about a millisecond. */
const STEP_RECORDS = 1_000;
/** Size of the history's records in one step. With much smaller steps, a busy node compacts records before they are read. */
const STEP_HISTORY_BYTES = 128 * 1_024;
/** Maximum number of named rows of each kind. */
const NAMED_MAX = 100;
/** Maximum number of prefixes that are added up at once in the history, where they come in any order. */
const HISTORY_PREFIXES_MAX = 2_000;

interface Tally {
  readonly name: string;
  bytes: number;
  count: number;
}

/** The largest of any number of names, and the sum of all. */
class Ranking {
  readonly all: Tally = { name: '', bytes: 0, count: 0 };
  #largest: Tally[] = [];

  /** A tally with an empty name counts only towards the sum. */
  add(tally: Tally): void {
    this.all.bytes += tally.bytes;
    this.all.count += tally.count;
    if (tally.name !== '' && this.#largest.push(tally) === 2 * NAMED_MAX) this.#trim();
  }

  /** Returns a row for each of the largest that is visible, and one for the rest of `totalBytes`. */
  toRows(
    kind: UsageKind,
    isVisible: (name: string) => boolean,
    totalBytes = this.all.bytes,
  ): readonly UsageRow[] {
    this.#trim();
    const named = this.#largest.filter(({ name }) => isVisible(name));
    const count = this.all.count - sumOf(named, 'count');
    return [
      ...named.map((tally) => ({ kind, ...tally, name: displayText(tally.name) })),
      { kind, bytes: totalBytes - sumOf(named, 'bytes'), count: count === 0 ? undefined : count },
    ];
  }

  #trim(): void {
    this.#largest = this.#largest.sort((one, other) => other.bytes - one.bytes).slice(0, NAMED_MAX);
  }
}

/**
 * Measures all records, or the next level of the keys with a prefix. The state may change between the steps.
 *
 * @param machines - the state machines that get a row of their own
 */
export function* measureUsage(
  tree: RecordTree,
  { prefix, machines }: { readonly prefix: string | undefined; readonly machines: readonly string[] },
  viewer: DataViewer,
): Steps<SpaceUsage> {
  const found =
    prefix === undefined
      ? yield* measureAll(tree, machines, viewer)
      : yield* measureKeys(tree, prefix, viewer);
  const rows = found.filter(({ bytes }) => bytes > 0).sort((one, other) => other.bytes - one.bytes);
  return { rows, bytes: sumOf(rows, 'bytes') };
}

function* measureAll(
  tree: RecordTree,
  machines: readonly string[],
  viewer: DataViewer,
): Steps<readonly UsageRow[]> {
  const keys = yield* measureKeys(tree, undefined, viewer);
  const collections = yield* rankCollections(tree.space(COLLECTIONS));
  const queues = yield* rankQueues(tree.space(QUEUES));
  // From here on, all sizes are those of one moment. Reading the total first flushes the write buffers.
  const { bytes: totalBytes } = tree;
  const bytesOf = (...spaces: readonly string[]): number =>
    spaces.reduce((sum, name) => sum + tree.space(name).settledBytes, 0);
  const bySpace: readonly UsageRow[] = [
    ...withinBytes(collections.toRows('collection', () => viewer.mayAudit, bytesOf(COLLECTIONS))),
    ...withinBytes(queues.toRows('queue', () => viewer.mayAudit, bytesOf(QUEUES))),
    { kind: 'kept-history', bytes: bytesOf(KEPT, KEPT_VERSIONS) },
    { kind: 'shop', bytes: bytesOf(SHOP) },
    ...machines.map((name) => ({ kind: 'machine' as const, name, bytes: bytesOf(name) })),
  ];
  const allHistoryBytes = historyBytes(tree);
  const otherBytes = totalBytes - bytesOf(KV) - sumOf(bySpace, 'bytes') - allHistoryBytes;
  // The history comes last, so that it is divided up to the same revision at which its size was read.
  const history = yield* rankHistory(tree);
  const isVisible = (name: string): boolean => viewer.mayAudit || viewer.mayRead(name);
  const historyRows = withinBytes(history.toRows('history', isVisible, allHistoryBytes));
  return [...keys, ...bySpace, ...historyRows, { kind: 'other', bytes: otherBytes }];
}

/** The keys of one level are contiguous, so only the current level needs a tally, however many there are. */
function* measureKeys(
  tree: RecordTree,
  prefix: string | undefined,
  viewer: DataViewer,
): Steps<readonly UsageRow[]> {
  const levels = new Ranking();
  const leaves: Tally = { name: '', bytes: 0, count: 0 };
  const idempotency = { kind: 'idempotency-records' as const, bytes: 0, count: 0 };
  let level: Tally | undefined;
  const tallyOf = (key: string): Omit<Tally, 'name'> => {
    if (prefix === undefined && key.startsWith(IDEMPOTENCY_KEY_PREFIX)) return idempotency;
    if (level !== undefined && key.startsWith(level.name)) return level;
    const end = findLevelEnd(key, prefix?.length ?? 0);
    if (end === undefined) return leaves;
    if (level !== undefined) levels.add(level);
    level = { name: key.slice(0, end), bytes: 0, count: 0 };
    return level;
  };
  yield* scanSizes(tree.space(KV), prefix ?? '', tallyOf);
  for (const tally of [level, leaves]) if (tally !== undefined) levels.add(tally);
  const isFirstLevel = (prefix ?? '') === '';
  return [
    ...levels.toRows('keys', (name) => (isFirstLevel && viewer.mayAudit) || viewer.mayRead(name)),
    idempotency,
  ];
}

function* rankCollections(space: RecordSpace): Steps<Ranking> {
  const ranking = new Ranking();
  for (const collection of collectionsIn(space)) {
    const tally = { name: collection.name, bytes: 0, count: 0 };
    yield* scanSizes(space, documentPrefix(collection), () => tally);
    const { count } = tally;
    for (const index of collection.indexes) yield* scanSizes(space, indexPrefix(index), () => tally);
    ranking.add({ ...tally, count });
  }
  return ranking;
}

function* rankQueues(space: RecordSpace): Steps<Ranking> {
  const ranking = new Ranking();
  for (let from: string | undefined = ''; from !== undefined; yield) {
    const page: readonly (readonly [string, object])[] = [...queuesFrom(space, from, STEP_RECORDS)];
    for (const [name, counts] of page) {
      const count = (Object.values(counts) as number[]).reduce((sum, each) => sum + each, 0);
      ranking.add({ name, bytes: messageBytes(space, name), count });
    }
    from = page.length < STEP_RECORDS ? undefined : `${page.at(-1)?.[0]}\0`;
  }
  return ranking;
}

/** Adds up the changes of keys by their first level. A change holds the value that it has replaced or deleted. */
function* rankHistory(tree: RecordTree): Steps<Ranking> {
  let tallies = new Map<string, Tally>();
  const tallyOf = (key: string): Tally => {
    const name = prefixOfLevels(key, 1);
    if (tallies.size === HISTORY_PREFIXES_MAX) {
      // What the smaller half had so far then counts as the rest.
      const ranked = [...tallies].sort(([, one], [, other]) => other.bytes - one.bytes);
      tallies = new Map(ranked.slice(0, HISTORY_PREFIXES_MAX / 2));
    }
    return tallies.getOrInsertComputed(name, () => ({ name, bytes: 0, count: 0 }));
  };
  // Later records are left out, so that a stream of writes cannot prolong the measurement.
  const end = orderedKey(readRootState(tree).revision + 1);
  let stepBytes = 0;
  for (let from = ''; ;) {
    const [entry] = tree.space(HISTORY).range<HistoryRecord>(from, end, { limit: 1 });
    if (entry === undefined) break;
    from = `${entry[0]}\0`;
    for (const [at, event] of entry[1].flatMap((revision) => keyEventsOf(revision)).entries()) {
      const tally = tallyOf(event[1]);
      tally.bytes += sizeOf(event);
      tally.count++;
      if (at % STEP_RECORDS === STEP_RECORDS - 1) yield;
    }
    stepBytes += sizeOf(entry[1]);
    if (stepBytes < STEP_HISTORY_BYTES) continue;
    stepBytes = 0;
    yield;
  }
  yield* scanSizes(tree.space(DELETED_RECORDS), '', (key) => {
    const tally = tallyOf(key.slice(ORDERED_KEY_LENGTH));
    // The deletion's event has been counted already.
    tally.count--;
    return tally;
  });
  const ranking = new Ranking();
  for (const tally of tallies.values()) ranking.add(tally);
  return ranking;
}

/** Adds each record with a prefix to its tally. */
function* scanSizes(
  space: RecordSpace,
  prefix: string,
  tallyOf: (key: string) => Omit<Tally, 'name'>,
): Steps<void> {
  const to = prefixEnd(prefix);
  for (let from: string | undefined = prefix; from !== undefined; yield) {
    const page: readonly (readonly [string, number])[] = [...space.sizes(from, to, STEP_RECORDS)];
    for (const [key, bytes] of page) {
      const tally = tallyOf(key);
      tally.bytes += bytes;
      tally.count++;
    }
    from = page.length < STEP_RECORDS ? undefined : `${page.at(-1)?.[0]}\0`;
  }
}

/** Scales estimated or outdated sizes down if they exceed the present one, which leaves the last row, that of the rest, negative. */
function withinBytes(rows: readonly UsageRow[]): readonly UsageRow[] {
  const named = rows.slice(0, -1);
  const totalBytes = sumOf(rows, 'bytes');
  const scale = Math.min(1, totalBytes / sumOf(named, 'bytes') || 1);
  const scaled = named.map((row) => ({ ...row, bytes: Math.floor(scale * row.bytes) }));
  return [
    ...scaled,
    ...rows.slice(-1).map((rest) => ({ ...rest, bytes: totalBytes - sumOf(scaled, 'bytes') })),
  ];
}

function sumOf<Field extends string>(rows: readonly Readonly<Record<Field, number>>[], field: Field): number {
  return rows.reduce((sum, row) => sum + row[field], 0);
}
