import { equalBytes } from '../../../lib/base/equal-bytes.ts';
import { getSecret } from '../../machine/store/auth/auth-records.ts';
import { AUTH } from '../../machine/store/auth/auth-requests.ts';
import type { Position } from '../../raft/entry.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { DiskReclaimer } from '../maintenance/disk-reclaimer.ts';
import type { ReplicaContext } from '../shared/context.ts';
import type { Output, StateWrite } from '../shared/output.ts';
import type { Restored } from '../shared/restored.ts';
import type { SnapshotReceiver } from '../snapshots/snapshot-receiver.ts';
import type { Snapshots } from '../snapshots/snapshots.ts';
import { LogCompactor } from './log-compactor.ts';
import { Purger } from './purger.ts';
import { StateWrites } from './state-writes.ts';

/** The components that decide when the disk may be written. */
export interface PersistenceDependencies extends ReplicaContext {
  readonly snapshots: Snapshots;
  readonly receiver: SnapshotReceiver;
  readonly diskReclaimer: DiskReclaimer;
  /** Returns the current records. */
  readonly tree: () => RecordTree;
}

/** The disk work of one turn that concerns the stored state. */
export type StateWork = Pick<Output, 'state' | 'syncState' | 'purge'>;

const NO_WORK: StateWork = { state: undefined, syncState: false, purge: undefined };

/** Orders the work that follows from applied entries: storing the state, compacting the log, and purging both. */
export class Persistence {
  readonly stateWrites: StateWrites;
  readonly logCompactor: LogCompactor;
  readonly purger: Purger;
  readonly #dependencies: PersistenceDependencies;
  /** The cluster's secret at the last tick. */
  #secret: Uint8Array | undefined;

  constructor(dependencies: PersistenceDependencies, restored: Restored) {
    const { config, raft, root, snapshots, receiver, tree } = dependencies;
    this.#dependencies = dependencies;
    this.#secret = getSecret(restored.tree.space(AUTH));
    this.stateWrites = new StateWrites(config, restored.applied);
    const logCompactor = new LogCompactor(config, raft, snapshots, tree, root.builtIn);
    this.logCompactor = logCompactor;
    const isReceiving = (): boolean => receiver.position !== undefined;
    this.purger = new Purger({ ...dependencies, logCompactor, isReceiving }, restored.purged ?? 0);
    this.purger.tick(restored.tree);
  }

  tick(): void {
    this.stateWrites.tick();
    this.logCompactor.tick();
    const tree = this.#dependencies.tree();
    this.purger.tick(tree);
    // After a crash, a node verifies logins with the secret in its stored state. So a new secret is stored promptly, or a
    // login that the replaced secret has signed could read the node's status again, and skip an entry.
    const secret = getSecret(tree.space(AUTH));
    if (secret === undefined || (this.#secret !== undefined && equalBytes(secret, this.#secret))) return;
    this.#secret = secret;
    this.logCompactor.requestSync();
  }

  /**
   * Returns the work that is due now.
   *
   * @param isPartial - whether the records contain part of an entry, so that they must not be stored
   */
  take(applied: Position, isPartial: boolean): StateWork {
    const { stateWrites, purger } = this;
    const tree = this.#dependencies.tree();
    if (
      isPartial ||
      this.#dependencies.diskReclaimer.postpones(tree, stateWrites.writtenIndex) ||
      purger.isRewriting
    )
      return NO_WORK;
    const syncState = this.logCompactor.startSync(applied.index, tree);
    const state = stateWrites.take(tree, applied, syncState || purger.needsStateWrite);
    return { state, syncState, purge: purger.take(tree, applied.index) };
  }

  /** Returns the changes to store at shutdown, unless the disk has no space for them. */
  takeLast(applied: Position): StateWrite | undefined {
    const tree = this.#dependencies.tree();
    if (this.#dependencies.diskReclaimer.postpones(tree, this.stateWrites.writtenIndex)) return undefined;
    return this.stateWrites.take(tree, applied, true);
  }
}
