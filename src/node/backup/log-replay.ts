import { CLOCK, type LoggedCommand, type StoreEvent } from '../../core/machine/framework/command.ts';
import type { AnyMachine } from '../../core/machine/framework/machine.ts';
import {
  readEnabledMachines,
  readRootState,
  readVersion,
} from '../../core/machine/framework/root-records.ts';
import { createRoot, type Root } from '../../core/machine/root/root.ts';
import { EntryProgress } from '../../core/machine/root/time-limit/entry-progress.ts';
import { decodeToApply } from '../../core/machine/root/txn/txn-chunks.ts';
import { readEvents } from '../../core/machine/store/history/read-events.ts';
import type { Entry, Position } from '../../core/raft/entry.ts';
import { RecordTree } from '../../core/records/record-tree.ts';
import type { ReadSpaces } from '../../core/records/spaces.ts';
import { applyConfiguration } from '../../core/replica/apply/apply-configuration.ts';
import { LocalModules } from '../../core/replica/maintenance/local-modules.ts';
import { REPLICA_LIMITS } from '../../core/replica/shared/config.ts';
import { isSkipEntry } from '../../core/replica/shared/is-skip-entry.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { Revision } from '../../lib/base/flavor.ts';
import { PROTOCOL_VERSION } from '../../lib/base/version.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import { builtInMachines } from '../built-in-machines.ts';
import { type Backup, type BackupHeader, encodeBackup } from './backup-file.ts';
import { digestInChunk } from './command-digest.ts';
import type { LogChunk } from './log-chunk.ts';
import { ScratchValues } from './scratch-values.ts';

/** Where a replay stops. A field that does not limit it is `Infinity`. */
export interface RecoveryTarget {
  /** Stop directly after the change that has this revision. */
  readonly revision: Revision;
  /** Stop before the first command that the leader stamped later than this, in ms since the Unix epoch. */
  readonly wallMs: number;
}

/** Follows the commands of a replay. */
export interface ReplayObserver {
  wants(machine: string, key: string): boolean;
  /**
   * Called after each command.
   *
   * @param events - undefined if they were too large for the cluster's history
   * @param revision - the revision after the command
   */
  applied(events: readonly StoreEvent[] | undefined, revision: Revision, wallMs: number): void;
}

/** Point-in-time restore: loads a full backup into memory, and applies later log entries as a node would. */
export class LogReplay {
  readonly #base: BackupHeader;
  readonly #tree: RecordTree;
  readonly #root: Root;
  readonly #modules: LocalModules;
  readonly target: RecoveryTarget;
  /** Set if the backup is from a node with values on disk. */
  #scratch: ScratchValues | undefined;
  #position: Position;
  #wallMs: number | undefined;
  #commandDigest: string | undefined;
  #isPastTime = false;
  observer: ReplayObserver | undefined;

  private constructor(
    base: BackupHeader,
    tree: RecordTree,
    machines: readonly AnyMachine[],
    target: RecoveryTarget,
  ) {
    this.#base = base;
    this.#tree = tree;
    this.#root = createRoot([...builtInMachines(), ...machines]);
    this.#modules = new LocalModules(this.#root.customMachines, tree);
    this.target = target;
    this.#position = base.position;
    this.#commandDigest = base.commandDigest;
  }

  /**
   * @param machines - the custom state machines that the cluster ran
   * @throws StoreError BACKUP_CORRUPT
   */
  static async load(
    { header, records }: Backup,
    machines: readonly AnyMachine[],
    target: RecoveryTarget,
  ): Promise<LogReplay> {
    const openRecordsMax = REPLICA_LIMITS.stateOpenRecordsMax;
    const tree = RecordTree.untracked({ codec: msgpackCodec, openRecordsMax });
    const scratch = header.valuesOnDisk === true ? new ScratchValues() : undefined;
    for await (const part of records()) {
      for (const record of part) {
        tree.load(record.key, record.encoded, record.bytes, 0);
        scratch?.offloadLoaded(tree, record);
      }
    }
    tree.track();
    const replay = new LogReplay(header, tree, machines, target);
    replay.#scratch = scratch;
    return replay;
  }

  /** Describes the current state. Its time is that of the last applied command. */
  get header(): BackupHeader {
    const { revision } = readRootState(this.#tree);
    const takenMs = this.#wallMs ?? this.#base.takenMs;
    return { ...this.#base, revision, position: this.#position, commandDigest: this.#commandDigest, takenMs };
  }

  /** The current state. Never change it. */
  get records(): ReadSpaces {
    return this.#tree;
  }

  /** The temporary file for values, if they may not fit into memory. */
  get scratch(): Pick<ScratchValues, 'keep'> | undefined {
    return this.#scratch;
  }

  /** The log time of the current state, in ms. */
  get timeMs(): number {
    return readRootState(this.#tree).timeMs;
  }

  get hasReachedTarget(): boolean {
    return this.#isPastTime || readRootState(this.#tree).revision >= this.target.revision;
  }

  /**
   * Applies the entries that follow the current state, up to the target. The chunk may begin with earlier entries.
   *
   * @throws StoreError BACKUP_CORRUPT if the chunk does not continue this state; CONFIG_INVALID if a custom state machine is
   * missing or behaves differently; VERSION_UNSUPPORTED
   */
  apply(chunk: LogChunk): void {
    const { clusterId, clusterNumber, afterIndex, lastIndex, revision, skipped } = chunk.header;
    if (this.hasReachedTarget) return;
    if (clusterId !== this.#base.clusterId || clusterNumber !== this.#base.clusterNumber)
      throw new StoreError('BACKUP_CORRUPT', 'it belongs to another cluster');
    if (afterIndex > this.#position.index)
      throw new StoreError('BACKUP_CORRUPT', `it lacks entry ${this.#position.index + 1}`);
    if (lastIndex <= this.#position.index) return;
    this.#requireCode();
    const steps = new Map(skipped);
    for (const entry of chunk.entries()) {
      if (this.hasReachedTarget) break;
      if (entry.index > this.#position.index) this.#applyEntry(entry, steps.get(entry.index));
    }
    this.#commandDigest = digestInChunk(chunk, this.#position.index) ?? this.#commandDigest;
    // Nothing stores the changes, so release the memory that tracks them.
    const changes = this.#tree.takeChanges();
    this.#scratch?.offload(changes);
    changes.close();
    const reached = this.header.revision;
    if (this.hasReachedTarget || revision === undefined || revision === reached) return;
    throw wrongModules(
      `replaying the log up to entry ${lastIndex} gives revision ${reached}, but the cluster had ${revision}`,
    );
  }

  /** Returns the wanted events after a revision; undefined if the state's history no longer has them all. */
  eventsAfter(before: Revision, observer: Pick<ReplayObserver, 'wants'>): readonly StoreEvent[] | undefined {
    const { revision, compactedRevision } = readRootState(this.#tree);
    if (revision === before) return [];
    if (compactedRevision > before) return undefined;
    return readEvents(this.#tree, before + 1, Infinity, (machine, key) => observer.wants(machine, key))
      .events;
  }

  /** Encodes the current state as a full backup. May be called several times. */
  encode(): AsyncIterable<Uint8Array> {
    return encodeBackup(() => ({ header: this.header, view: this.#tree.view() }));
  }

  #applyEntry({ index, term, kind, data }: Entry, skipped: readonly string[] | undefined): void {
    if (kind === 'configuration') applyConfiguration(this.#root, this.#tree, data);
    const logged = kind === 'command' ? decodeToApply(msgpackCodec, data, this.#tree) : undefined;
    if (logged !== undefined && !isSkipEntry(logged)) {
      this.#isPastTime = logged.wallMs > this.target.wallMs;
      if (this.#isPastTime) return;
      this.#applyCommand(logged, { index, term }, skipped);
    }
    this.#position = { index, term };
  }

  #applyCommand(logged: LoggedCommand, position: Position, skipped: readonly string[] = []): void {
    if (!this.#modules.canApply(logged, position.index)) this.#requireCode();
    const progress = new EntryProgress();
    progress.skipped = skipped;
    progress.revisionMax = this.target.revision;
    const before = readRootState(this.#tree).revision;
    this.#root.apply(this.#tree, logged, position, undefined, progress);
    this.#wallMs = logged.wallMs;
    const { observer } = this;
    observer?.applied(this.eventsAfter(before, observer), readRootState(this.#tree).revision, logged.wallMs);
    if (logged.machine !== CLOCK) return;
    this.#modules.reload(this.#tree);
    this.#requireCode();
  }

  /** Every enabled state machine is needed, even if no command names it, because its timers change the state too. */
  #requireCode(): void {
    const version = readVersion(this.#tree);
    if (version > PROTOCOL_VERSION) {
      const message = `the log has cluster version ${version}: restore it with the release of that cluster`;
      throw new StoreError('VERSION_UNSUPPORTED', message);
    }
    const missing = readEnabledMachines(this.#tree).filter((name) => this.#modules.get(name) === undefined);
    if (missing.length > 0) throw wrongModules(`the log needs the state machine ${missing.join(', ')}`);
    const { outdated } = this.#modules;
    if (outdated !== undefined) throw wrongModules(outdated.replace("this node's", 'the given'));
  }
}

function wrongModules(message: string): StoreError {
  const advice = 'Pass the modules that the nodes ran at that time, or later versions, with --machine FILE.';
  return new StoreError('CONFIG_INVALID', message, { advice });
}
