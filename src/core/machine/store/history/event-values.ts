import { present } from '../../../../lib/base/assert.ts';
import type { Revision } from '../../../../lib/base/flavor.ts';
import type { ReadSpaces } from '../../../records/spaces.ts';
import type { StoreEvent } from '../../framework/command.ts';
import { kvChangeOf, kvEventValue, type StoredKvEvent } from '../keys/kv-events.ts';
import { fromKvRow, getKv, type KvRow } from '../keys/kv-records.ts';
import type { KvRecord } from '../keys/kv-types.ts';
import { readDeletionRevision, readDeletedRecord } from './tombstones.ts';

/** Consecutive revisions of the history, with the names of state machines and their events. */
interface HistoryChunk {
  readonly first: Revision;
  readonly record: readonly (readonly (string | readonly StoredKvEvent[])[])[];
}

/**
 * Maximum number of history records to search forwards for a key's next change. If the key did not change in them,
 * it probably changes rarely, so the search continues backwards from its latest change.
 */
const AHEAD_MAX = 64;

/**
 * Finds the values of puts, which put events do not store. If the key has not changed since the put, its current record
 * has the value. Otherwise the value is stored with the key's next change, as the replaced record.
 *
 * Callers must pass the events to `complete` in reverse order, newest first.
 */
export class EventValues {
  readonly #spaces: ReadSpaces;
  readonly #from: (revision: Revision) => Iterable<HistoryChunk>;
  readonly #last: Revision;
  /** For each key, the record that its next change replaced. */
  readonly #replaced = new Map<string, KvRecord | undefined>();
  #ahead: Iterator<HistoryChunk> | undefined;
  #searched = 0;

  /**
   * @param last - revision of the last event
   * @param from - reads the history starting at a revision
   */
  constructor(spaces: ReadSpaces, last: Revision, from: (revision: Revision) => Iterable<HistoryChunk>) {
    this.#spaces = spaces;
    this.#last = last;
    this.#from = from;
  }

  complete(event: StoreEvent): StoreEvent {
    const { revision, machine, kind, key } = event;
    const change = kvChangeOf([kind, key, event.value], revision);
    const value = change.isPut ? this.#recordAfter(key, revision).value : undefined;
    this.#replaced.set(key, this.#replacedBy([kind, key, event.value], revision));
    return { revision, machine, kind, key, value: kvEventValue(change, value) };
  }

  #recordAfter(key: string, revision: Revision): KvRecord {
    const next = this.#replaced.get(key);
    if (next !== undefined) return next;
    const current = getKv(this.#spaces.space('kv'), key);
    if (current?.modRevision === revision) return current;
    return this.#searchAhead(key) ?? this.#searchBack(key, revision, current);
  }

  /** Searches forwards from `#last` for the key's next change. Also caches the changes of other keys found on the way. */
  #searchAhead(key: string): KvRecord | undefined {
    this.#ahead ??= this.#from(this.#last + 1)[Symbol.iterator]();
    while (this.#searched < AHEAD_MAX) {
      const next = this.#ahead.next();
      if (next.done === true) return undefined;
      this.#searched++;
      this.#cacheChanges(next.value);
      const found = this.#replaced.get(key);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  #cacheChanges({ first, record }: HistoryChunk): void {
    record.forEach((names, at) => {
      const place = names.indexOf('kv');
      if (place < 0 || first + at <= this.#last) return;
      for (const event of names[place + 1] as readonly StoredKvEvent[])
        if (!this.#replaced.has(event[1])) this.#replaced.set(event[1], this.#replacedBy(event, first + at));
    });
  }

  #searchBack(key: string, revision: Revision, current: KvRecord | undefined): KvRecord {
    let changed = current?.modRevision ?? readDeletionRevision(this.#spaces, key);
    for (;;) {
      const at = present(changed, 'a key that changed again has a last change');
      const event = this.#eventAt(key, at);
      const { previousRevision } = kvChangeOf(event, at);
      if (previousRevision === revision)
        return present(this.#replacedBy(event, at), 'the next change replaced the record');
      changed = previousRevision;
    }
  }

  #eventAt(key: string, revision: Revision): StoredKvEvent {
    const [chunk] = this.#from(revision);
    const names = chunk?.record[revision - chunk.first] ?? [];
    const events = names[names.indexOf('kv') + 1] as readonly StoredKvEvent[];
    return present(
      events.find(([, changed]) => changed === key),
      'a change that is kept has its event',
    );
  }

  #replacedBy(event: StoredKvEvent, revision: Revision): KvRecord | undefined {
    const [kind, key] = event;
    if (kind === 'put') return kvChangeOf(event, revision).replaced;
    const row = readDeletedRecord<KvRow>(this.#spaces, revision, key);
    return row === undefined ? undefined : fromKvRow(row);
  }
}
