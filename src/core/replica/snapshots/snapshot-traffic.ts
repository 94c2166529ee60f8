import { takeAll } from '../../../lib/base/take-all.ts';
import type { Position } from '../../raft/entry.ts';
import type { Message, SnapshotRequest } from '../../raft/message.ts';
import type { Raft } from '../../raft/raft.ts';
import type { Ready } from '../../raft/ready.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { StageStep } from '../shared/output.ts';
import type { SnapshotReceiver } from './snapshot-receiver.ts';
import type { Snapshots } from './snapshots.ts';

/** Access to the replica's current state: outgoing snapshots are taken from it, and a received snapshot replaces it. */
export interface SnapshotHost {
  /** The current records, and the last entry that they reflect. */
  state(): { readonly tree: RecordTree; readonly applied: Position };
  /** Whether the records contain part of an entry, so that no snapshot may be taken. */
  isPartial(): boolean;
  /** Whether log compaction may soon remove entries that followers will need after their snapshot arrives. */
  isLogHalfFull(): boolean;
  /** Replaces the current state with a received one. */
  install(tree: RecordTree, position: Position): void;
}

/** Connects Raft to the snapshot sender (`Snapshots`) and the snapshot receiver (`SnapshotReceiver`). */
export class SnapshotTraffic {
  readonly #raft: Raft;
  readonly #snapshots: Snapshots;
  readonly #receiver: SnapshotReceiver;
  #send: Message[] = [];
  #stage: StageStep[] = [];

  constructor(raft: Raft, snapshots: Snapshots, receiver: SnapshotReceiver) {
    this.#raft = raft;
    this.#snapshots = snapshots;
    this.#receiver = receiver;
  }

  /**
   * Does the snapshot work of one `Replica.turn`: starts snapshots, sends their next chunks, and handles received chunks.
   */
  exchangeSnapshots(ready: Ready, host: SnapshotHost, nowMs: number): void {
    for (const to of ready.snapshotsWanted) {
      if (this.#snapshots.isUnderWay(to, this.#raft.firstIndex)) continue;
      if (host.isPartial()) {
        this.#raft.snapshotFailed(to);
        continue;
      }
      const { applied, tree } = host.state();
      this.#snapshots.start(to, this.#raft.term, applied, tree.view());
    }
    for (const response of ready.snapshotResponses) this.#snapshots.onResponse(response);
    this.#snapshots.retainOnly((to) => this.#raft.awaitsSnapshot(to));
    if (this.#raft.role === 'leader') {
      this.#send.push(...this.#snapshots.take(nowMs, this.#raft, () => host.isLogHalfFull()));
    }
    for (const chunk of ready.snapshotChunks) this.#receive(chunk, host);
    const staged = this.#receiver.position ?? this.#receiver.refusal;
    const isNeedless =
      this.#raft.role === 'leader' || (staged?.index ?? Infinity) <= host.state().applied.index;
    if (staged !== undefined && isNeedless) this.#stage.push(...this.#receiver.drop());
  }

  /** Handles a completed disk write of incoming snapshot data. The resulting acknowledgement lets the leader send more. */
  stored(id: number): void {
    const response = this.#receiver.stored(id);
    if (response !== undefined) this.#send.push(response);
  }

  /** Messages to send since the last call. */
  takeMessages(): readonly Message[] {
    return takeAll(this.#send);
  }

  /** Returns the disk operations for an incoming snapshot (`StageStep`) that were queued since the last call. */
  takeStage(): readonly StageStep[] {
    return takeAll(this.#stage);
  }

  #receive(chunk: SnapshotRequest, host: SnapshotHost): void {
    if (chunk.snapshot.index <= host.state().applied.index) return;
    const { response, steps, complete } = this.#receiver.receive(chunk);
    this.#stage.push(...steps);
    if (response !== undefined) this.#send.push(response);
    if (complete !== undefined) host.install(complete.tree, complete.position);
  }
}
