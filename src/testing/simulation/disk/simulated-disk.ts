import type { Configuration } from '../../../core/raft/configuration.ts';
import type { Entry, HardState, Position } from '../../../core/raft/entry.ts';
import type { LogWrite } from '../../../core/raft/log-writer.ts';
import type { Packing } from '../../../core/records/record-packer.ts';
import type { Restored } from '../../../core/replica/shared/restored.ts';
import { assert } from '../../../lib/base/assert.ts';
import type { Index, Term } from '../../../lib/base/flavor.ts';
import type { Random } from '../../../lib/base/random.ts';
import { rebaseDamagedLog } from '../../../node/disk/damaged-log.ts';
import { fit } from '../../../node/disk/restore.ts';
import type { LogContents, LogDamage, LogPurge } from '../../../node/storage/log-storage.ts';
import type { DurableLog } from '../properties/property.ts';
import type { Coverage } from '../reports/coverage.ts';
import { claim } from '../violation.ts';
import { DurableEntries } from './durable-entries.ts';
import type { RealLog } from './real-log.ts';
import { StateDisk } from './state-disk.ts';

const NAME = 'the log survives crashes';
const PURGE = 'a purged log holds no earlier entry';
/** Number of entries for which the files of a purged log are searched. */
const SEARCHED_ENTRIES = 8;

/**
 * A node's simulated disk. A crash can lose unsynced writes, entirely or in part, but never synced writes.
 * Recovery works as in production.
 */
export class SimulatedDisk implements DurableLog {
  readonly state: StateDisk = new StateDisk();
  readonly #log = new DurableEntries();
  readonly #segmentEntries: number;
  readonly #real: RealLog | undefined;
  /** Log writes in progress, the oldest first. */
  #pending: LogWrite[] = [];
  /** Highest log index that is guaranteed to survive the last crash, together with all earlier entries. */
  #surelyTo: Index = 0;
  /** The last compaction. Without the production log, the model removes only whole segments. */
  #compactedTo: Index = 0;
  #rotten = false;
  /** Corruption may have copied old entries into any file. */
  #wasRotten = false;
  /** The latest commands that the purge in progress must remove. */
  #purging: readonly Entry[] = [];

  /**
   * @param segmentEntries minimum number of compacted entries that the log removes at once
   * @param real the production log code; undefined to use only the model
   */
  constructor(segmentEntries: number, real?: RealLog) {
    this.#segmentEntries = segmentEntries;
    this.#real = real;
  }

  get hardState(): HardState {
    return this.#log.hardState;
  }

  get base(): Position {
    return this.#log.base;
  }

  get entries(): readonly Entry[] {
    return this.#log.entries;
  }

  get lastIndex(): Index {
    return this.#log.lastIndex;
  }

  get stateIndex(): Index {
    return this.state.syncedIndex;
  }

  termAt(index: Index): Term | undefined {
    return this.#log.termAt(index);
  }

  knows(entry: Position): boolean {
    return this.#log.knows(entry);
  }

  /** Starts a log write. `complete` makes it durable. */
  begin(write: LogWrite): void {
    this.#pending.push(write);
  }

  /**
   * Makes the oldest write in progress durable, and returns it.
   *
   * @throws StoreError DISK_FAILED
   */
  complete(): LogWrite {
    const [write] = this.#pending;
    assert(write !== undefined, 'a write completes once');
    this.#real?.append(write);
    this.#pending.shift();
    this.#compactedTo = write.compactTo ?? this.#compactedTo;
    this.#apply(write, Number.POSITIVE_INFINITY);
    return write;
  }

  /** Continues a purge of the log, and checks what it leaves in the files. @throws StoreError DISK_FAILED */
  purgeLog(index: Index): LogPurge {
    if (this.#real === undefined)
      return { isDone: Math.max(this.base.index, this.#compactedTo) >= index, compactTo: index };
    const commands = this.#log.entries.filter((entry) => entry.kind === 'command' && entry.index <= index);
    if (commands.length > 0) this.#purging = commands.slice(-SEARCHED_ENTRIES);
    const progress = this.#real.purge(index);
    if (!progress.isDone) return progress;
    claim(this.base.index >= index, PURGE, () => `it begins at ${this.base.index}, before ${index}`);
    if (this.#wasRotten) return progress;
    for (const entry of this.#purging) {
      const files = this.#real.filesWith(entry.data);
      claim(files.length === 0, PURGE, () => `entry ${entry.index} is still in ${files.join(', ')}`);
    }
    return progress;
  }

  /** Makes one of the next log writes fail, after which the node must stop. */
  failSoon(): void {
    this.#real?.failSoon();
  }

  /** Makes all later writes succeed. */
  heal(): void {
    this.#real?.heal();
  }

  /** Corrupts part of the stored log. The node must be down. Returns false if nothing was corrupted. */
  rot(): boolean {
    if (this.#real === undefined || this.#rotten) return false;
    this.#rotten = this.#real.rot(this.#log.entries.filter(({ index }) => index > this.state.applied.index));
    this.#wasRotten ||= this.#rotten;
    return this.#rotten;
  }

  /**
   * Simulates a crash during the writes in progress: the oldest writes survive completely, the next one may be torn,
   * and the rest are lost.
   */
  crash(random: Random, keepChance: number, coverage: Coverage): void {
    // If only the process dies, everything that it wrote reaches the disk.
    const keepsAll = random.chance(keepChance);
    if (this.#real === undefined) this.#crashLog(random, keepsAll, coverage);
    else {
      this.#surelyTo = this.#pending.reduce(
        (sure, { reset, truncateFrom }) =>
          reset === undefined ? Math.min(sure, (truncateFrom ?? sure + 1) - 1) : 0,
        this.#log.lastIndex,
      );
      this.#real.crash(this.#pending, { power: !keepsAll });
    }
    this.#pending = [];
    this.state.crash(random, keepsAll, coverage);
  }

  /**
   * Returns the state that a starting node restores from its disk. The records are decoded, as from a real disk.
   *
   * @throws StoreError LOG_CORRUPT
   */
  recover(packing: Packing, configuration: Configuration, coverage: Coverage): Restored {
    const { applied } = this.state;
    const damage = this.#openLog(applied, coverage);
    const { hardState, base, entries: held } = this.#log;
    // If the stored state is ahead of the log or contradicts it, a snapshot was installed but the matching log write
    // was lost. The log is then reset to the state's position.
    const fitting = fit({ hardState, base, entries: held }, applied);
    if (fitting.kind === 'reset')
      this.#write({ id: 0, hardState: fitting.hardState, reset: applied, entries: [] });
    const entries = this.#log.entries.map((entry) => ({ ...entry, data: entry.data.slice() }));
    const tree = this.state.read(packing);
    const stored = { tree, applied, purged: this.state.purged };
    const restored = { hardState: this.hardState, base: this.base, entries, ...stored, configuration };
    return damage === undefined || fitting.kind === 'reset' ? restored : { ...restored, damage };
  }

  /** Opens the log with the production code, and checks what it recovers. */
  #openLog(applied: Position, coverage: Coverage): LogDamage | undefined {
    if (this.#real === undefined) return undefined;
    const opened = this.#real.open();
    this.#checkRecovered(opened);
    if (opened.damage !== undefined) coverage.count('damage of the log found');
    // The corruption remains until the repair has been written.
    this.#rotten &&= opened.damage !== undefined;
    const { contents, rebase } = rebaseDamagedLog(opened, applied);
    this.#log.replace(contents);
    if (rebase !== undefined) this.#real.append({ id: 0, reset: rebase, fills: true, entries: [] });
    return contents.damage;
  }

  /**
   * Checks that a crash lost nothing durable. Only corruption may lose durable entries, and the log must report that
   * corruption. A crash alone must not be reported as corruption.
   */
  #checkRecovered({ hardState, base, entries, damage }: LogContents): void {
    const lastIndex = damage?.anchor.index ?? base.index + entries.length;
    const sure = this.#log;
    claim(damage === undefined || this.#rotten, NAME, () => `a crash is reported as damage: ${damage?.what}`);
    claim(
      hardState.term >= sure.hardState.term,
      NAME,
      () => `term ${sure.hardState.term} came back as ${hardState.term}`,
    );
    claim(
      lastIndex >= this.#surelyTo,
      NAME,
      () => `the log came back up to ${lastIndex} instead of ${this.#surelyTo}`,
    );
    for (const { index, term } of entries) {
      const same = index > this.#surelyTo || index <= sure.base.index || sure.termAt(index) === term;
      claim(same, NAME, () => `entry ${index} came back with term ${term} instead of ${sure.termAt(index)}`);
    }
  }

  #crashLog(random: Random, keepsAll: boolean, coverage: Coverage): void {
    const whole = keepsAll ? this.#pending.length : random.integer(0, this.#pending.length);
    for (const write of this.#pending.slice(0, whole)) this.#apply(write, Number.POSITIVE_INFINITY);
    const torn = this.#pending[whole];
    if (torn === undefined) return;
    const records = random.integer(0, 3 + torn.entries.length);
    if (records > 0) coverage.count('write torn in a crash');
    else coverage.count('write lost in a crash');
    this.#apply(torn, records);
  }

  #write(write: LogWrite): void {
    this.#real?.append(write);
    this.#apply(write, Number.POSITIVE_INFINITY);
  }

  #apply(write: LogWrite, records: number): void {
    this.#log.apply(write, records, this.#real === undefined ? this.#segmentEntries : 1);
  }
}
