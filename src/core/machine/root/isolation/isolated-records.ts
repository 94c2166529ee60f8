import { firstItems } from '../../../../lib/base/first-items.ts';
import type { RecordSpace } from '../../../records/record-space.ts';
import type { ReadRecords, RecordEntry, RecordRangeOptions, Records } from '../../../records/records.ts';
import { ValueTooLargeError } from '../../../records/size-of.ts';
import { MachineRuleError } from '../../framework/machine-monitor.ts';
import { type Copy, copyPlain } from './copy-plain.ts';

/** Maximum length of a key. A key shares an arena chunk, which has less than 16 MiB, with its value. */
const KEY_BYTES_MAX = 15 * 1024 * 1024;
/** Number of operations between two checks of the call stack. */
const STACK_CHECK_INTERVAL = 64;
/** Free call stack that a check requires, in frames: about 100 KiB. */
const STACK_FRAMES_MIN = 2500;

/**
 * The records as one call of a custom state machine sees them. Values are copied in both directions, so only `put` and
 * `delete` change the state, and no argument or misuse can violate an invariant of the store.
 */
export class IsolatedRecords implements Records {
  readonly #records: ReadRecords;
  /** The same records; undefined if they are read-only. */
  readonly #writable: RecordSpace | undefined;
  readonly #copyWritten: Copy;
  #isOpen = false;
  #operations = 0;
  #writes = 0;
  #hasIterated = false;
  /** For each key created since the first iteration began, the value of `#writes` after its creation. */
  #created: Map<string, number> | undefined;

  constructor(records: ReadRecords, writable?: RecordSpace, copyWritten: Copy = copyPlain) {
    this.#records = records;
    this.#writable = writable;
    this.#copyWritten = copyWritten;
  }

  /** Allows or forbids all operations. It is static so that the state machine does not see it. */
  static setOpen(records: IsolatedRecords, isOpen: boolean): void {
    records.#isOpen = isOpen;
  }

  get<T>(key: string): T | undefined {
    this.#check(key);
    return copyPlain(this.#records.get<T>(key));
  }

  head<T extends readonly unknown[]>(key: string, itemsMax: T['length']): T | undefined {
    this.#check(key);
    if (!(itemsMax >= 0)) throw new MachineRuleError('head needs a number of items from 0');
    const count = Math.floor(itemsMax);
    if (this.#writable !== undefined) return copyPlain(this.#writable.head<T>(key, count));
    const value = this.#records.get(key);
    return value === undefined ? undefined : (copyPlain(firstItems(value, count)) as T);
  }

  /** The records may change during the iteration. It yields current values, and skips keys created since it began. */
  *range<T>(
    from: string,
    to: string | undefined,
    { limit = Infinity, reverse = false }: RecordRangeOptions = {},
  ): Generator<RecordEntry<T>, void, undefined> {
    this.#check(from);
    if (to !== undefined) this.#check(to);
    this.#hasIterated = true;
    const began = this.#writes;
    let start = from;
    let end = to;
    let left = limit;
    // After a write, the position is looked up again, because an iterator's behaviour then depends on the B-tree's shape.
    for (let writes = -1; writes !== this.#writes && left > 0;) {
      writes = this.#writes;
      const options = { limit: writes === began ? left : Infinity, reverse };
      for (const [key, value] of this.#records.range<T>(start, end, options)) {
        if ((this.#created?.get(key) ?? 0) > began) continue;
        yield [key, copyPlain(value)];
        this.#check(key);
        if (--left <= 0) return;
        if (writes === this.#writes) continue;
        if (reverse) end = key;
        else start = `${key}\u0000`;
        break;
      }
    }
  }

  put(key: string, value: unknown): void {
    const copy = this.#copyWritten(value);
    const records = this.#beginWrite(key);
    if (key.length > KEY_BYTES_MAX)
      throw new ValueTooLargeError(`the key of a record has more than ${KEY_BYTES_MAX} bytes`);
    if (this.#hasIterated && records.bytesOf(key) === 0) (this.#created ??= new Map()).set(key, this.#writes);
    records.put(key, copy);
  }

  delete(key: string): boolean {
    return this.#beginWrite(key).delete(key);
  }

  #beginWrite(key: string): RecordSpace {
    this.#check(key);
    if (this.#writable === undefined)
      throw new MachineRuleError('only `apply` and `expire` may change records');
    this.#writes++;
    return this.#writable;
  }

  #check(key: unknown): void {
    if (!this.#isOpen)
      throw new MachineRuleError('`records` was used after the function that got it returned');
    if (typeof key !== 'string') throw new MachineRuleError(`a key must be a string, not ${typeof key}`);
    // An infinite recursion must overflow the stack here, and not halfway through a change of the store's structures.
    if (this.#operations >= STACK_CHECK_INTERVAL) {
      recurse(STACK_FRAMES_MIN);
      this.#operations = 0;
    }
    this.#operations++;
  }
}

function recurse(frames: number): number {
  return frames === 0 ? 0 : 1 + recurse(frames - 1);
}
