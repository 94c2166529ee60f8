/** Reads the kept history of a prefix (see `kept-history.ts`). */

import { orderedKey } from '../../../../lib/base/binary-string.ts';
import type { Revision } from '../../../../lib/base/flavor.ts';
import { type CountedRecords, prefixEnd, type RecordRangeOptions } from '../../../records/records.ts';
import type { ReadSpaces } from '../../../records/spaces.ts';
import { readRootState } from '../../framework/root-records.ts';
import type { Steps } from '../../framework/steps.ts';
import { REVISION_CHANGES_MAX } from '../keys/kv-limits.ts';
import type { KvRow } from '../keys/kv-records.ts';
import type { KvAuthor, KvRevision } from '../keys/kv-types.ts';
import { readKeptFloor } from './kept-history.ts';
import { findKeptPrefix } from './kept-prefixes.ts';
import {
  changeBounds,
  changedKeyOf,
  changeKey,
  type KeptChange,
  type KeptRevision,
  readRevisions,
  revisionKey,
} from './kept-records.ts';
import type { ChangeSource } from './mvcc-history-reader.ts';
import { KEPT, KEPT_VERSIONS } from './mvcc-requests.ts';
import type { EventRecord } from './revision-record.ts';

/** Returns a reader for a range that lies within one kept prefix; undefined for any other range. */
export function findKeptHistory(
  spaces: ReadSpaces,
  from: string,
  to: string | undefined,
): KeptHistoryReader | undefined {
  const prefix = findKeptPrefix(spaces.space(KEPT), from);
  if (prefix === undefined) return undefined;
  const end = prefixEnd(prefix);
  const isWithin = end === undefined || (to !== undefined && to <= end);
  return isWithin ? new KeptHistoryReader(spaces, prefix) : undefined;
}

/** The changes of one kept prefix. An instance becomes invalid as soon as the spaces change. */
export class KeptHistoryReader implements ChangeSource {
  readonly #versions: CountedRecords;
  readonly #prefix: string;
  readonly #last: Revision;
  readonly first: Revision;

  constructor(spaces: ReadSpaces, prefix: string) {
    this.#versions = spaces.space(KEPT_VERSIONS);
    this.#prefix = prefix;
    this.#last = readRootState(spaces).revision;
    this.first = readKeptFloor(spaces, prefix);
  }

  findEvent(key: string, revision: Revision): EventRecord | undefined {
    const change = this.#versions.get<KeptChange>(changeKey(revision, key));
    return change && [change[0], key, change[1]];
  }

  deletedRecord(key: string, revision: Revision): KvRow | undefined {
    return this.#versions.get<KeptChange>(changeKey(revision, key))?.[2];
  }

  deletionRevision(key: string): Revision | undefined {
    return this.#versions.get(`k${key}`);
  }

  *deletedKeys(
    from: string,
    to: string | undefined,
    options: RecordRangeOptions,
  ): Generator<string, void, undefined> {
    for (const [name] of this.#versions.range(`k${from}`, to === undefined ? 'l' : `k${to}`, options))
      yield name.slice(1);
  }

  /** Returns who made a revision, when and why; undefined unless it is kept. */
  authorOf(revision: Revision): KvAuthor | undefined {
    if (revision <= this.first) return undefined;
    const kept = this.#versions.get<KeptRevision>(revisionKey(this.#prefix, revision));
    return kept && toAuthor(kept);
  }

  /** If a restore has skipped a revision, returns the next one that can be read. */
  endOfGap(revision: Revision): Revision | undefined {
    const [gap] = this.#versions.range<Revision>('g', `g${orderedKey(revision)}`, {
      limit: 1,
      reverse: true,
    });
    return gap !== undefined && revision < gap[1] ? gap[1] : undefined;
  }

  /** Yields the kept revisions before one, newest first. */
  *revisions(before: Revision): Generator<KvAuthor & { readonly revision: Revision }, void, undefined> {
    const bounds = { after: this.first, upTo: Math.min(before - 1, this.#last), reverse: true };
    for (const [revision, kept] of readRevisions(this.#versions, this.#prefix, bounds))
      yield { revision, ...toAuthor(kept) };
  }

  /** Lists what a revision changed under a prefix, up to `REVISION_CHANGES_MAX` keys or about `bytesMax` bytes of them. */
  *changesAt(
    revision: Revision,
    prefix: string,
    bytesMax: number,
  ): Steps<Pick<KvRevision, 'changes' | 'count'>> {
    const bounds = changeBounds(revision, prefix);
    const changes: KvRevision['changes'][number][] = [];
    let bytes = 0;
    for (const [name, [kind]] of this.#versions.range<KeptChange>(...bounds, {
      limit: REVISION_CHANGES_MAX,
    })) {
      changes.push({ key: changedKeyOf(name), kind });
      bytes += name.length;
      if (bytes > bytesMax) break;
      yield;
    }
    return { changes, count: this.#versions.count(...bounds) };
  }
}

function toAuthor([wallMs, user, , message]: KeptRevision): KvAuthor {
  return message === undefined ? { wallMs, user } : { wallMs, user, message };
}
