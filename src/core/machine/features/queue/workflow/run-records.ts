import { prefixEnd, type ReadRecords, type RecordEntry, type Records } from '../../../../records/records.ts';

/** A record as the command sees it, and as the space has it. Undefined means that it does not exist. */
interface CachedRecord {
  readonly key: string;
  value: unknown;
  stored: unknown;
}

interface Scan {
  readonly from: string;
  readonly to: string;
  readonly entry: RecordEntry<unknown> | undefined;
}

/**
 * A write-back cache for the records of one run during one command. A turn changes a call several times, and only its last
 * state is written. Keys are relative to the run's prefix, and their first letter names their list.
 */
export class RunRecords {
  readonly #records: ReadRecords;
  readonly #prefix: string;
  readonly #cached = new Map<string, CachedRecord>();
  #changed: CachedRecord[] = [];
  /** The results of `first`, until the space changes. */
  #scans: Scan[] = [];

  /** @param records - writable, unless nothing is set or deleted */
  constructor(records: ReadRecords, prefix: string) {
    this.#records = records;
    this.#prefix = prefix;
  }

  get<Value>(key: string): Value | undefined {
    const record = this.#cached.get(key) ?? this.#cache(key, this.#records.get(this.#prefix + key));
    return record.value as Value | undefined;
  }

  /** Replaces the value `before`, which the caller has read or knows. Undefined deletes the record. */
  set(key: string, before: unknown, value: unknown): void {
    const record = this.#cached.get(key) ?? this.#cache(key, before);
    record.value = value;
    this.#changed.push(record);
  }

  /** Returns the first record with `from <= key < to`; undefined if there is none. */
  first<Value>(from: string, to: string): RecordEntry<Value> | undefined {
    this.#flushRange(from, to);
    let scan = this.#scans.find((each) => each.from === from && each.to === to);
    if (scan === undefined) {
      const [entry] = this.#records.range(this.#prefix + from, this.#prefix + to, { limit: 1 });
      scan = { from, to, entry: entry && [entry[0].slice(this.#prefix.length), entry[1]] };
      this.#scans.push(scan);
    }
    return scan.entry as RecordEntry<Value> | undefined;
  }

  /** Yields the records whose keys start with `list`, from the key `list + from` on. */
  *entries<Value>(list: string, from: string = ''): Generator<RecordEntry<Value>> {
    const to = prefixEnd(list) ?? '\xff';
    this.#flushRange(list, to);
    for (const [key, value] of this.#records.range<Value>(this.#prefix + list + from, this.#prefix + to))
      yield [key.slice(this.#prefix.length), value];
  }

  /** Writes the changes to the space. */
  flush(): void {
    const records = this.#records as Records;
    for (const record of this.#changed) {
      const { key, value, stored } = record;
      if (value === stored) continue;
      if (value === undefined) records.delete(this.#prefix + key);
      else records.put(this.#prefix + key, value);
      record.stored = value;
    }
    this.#changed = [];
    this.#scans = [];
  }

  /** Deletes all records from the space. The cache must not be used afterwards. */
  deleteAll(): void {
    const records = this.#records as Records;
    const keys = Array.from(records.range(this.#prefix, `${this.#prefix}\xff`), ([key]) => key);
    for (const key of keys) records.delete(key);
  }

  #cache(key: string, stored: unknown): CachedRecord {
    const record = { key, value: stored, stored };
    this.#cached.set(key, record);
    return record;
  }

  #flushRange(from: string, to: string): void {
    if (this.#changed.some(({ key }) => key >= from && key < to)) this.flush();
  }
}
