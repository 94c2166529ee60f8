import type { Index, NodeId } from '../../lib/base/flavor.ts';
import { SINCE } from '../../lib/base/version.ts';
import type { Root } from '../machine/root.ts';
import type { MaintenanceMessage, Message } from '../raft/message.ts';
import type { Raft } from '../raft/raft.ts';
import type { RecordTree } from '../records/record-tree.ts';
import { Audits } from './audits.ts';
import { ClusterClock } from './cluster-clock.ts';
import type { ReplicaConfig } from './config.ts';
import { DiskReclaimer } from './disk-reclaimer.ts';
import { type DiskCapacity, isDiskSpaceLow, type Now, type ReplicaStatus } from './input.ts';
import { LocalModules } from './local-modules.ts';
import { Migrations } from './migrations.ts';
import { PreferredLeaders } from './preferred-leaders.ts';
import { Rollout } from './rollout.ts';
import { SpaceReclaimer } from './space-reclaimer.ts';
import { SpareMonitor } from './spare-monitor.ts';
import { StateLimit } from './state-limit.ts';
import { Versions } from './versions.ts';

/** Bodies of the maintenance commands (clock commands) that the leader should propose now. */
export interface DueMaintenance {
  readonly bodies: readonly unknown[];
  /** Callback to report that these commands are now in the leader's log, at or before `index`. */
  readonly proposed: (index: Index) => void;
}

/**
 * Automatic cluster maintenance, without client requests. The leader raises the cluster version, enables state
 * machines and their versions, migrates records, sets the store's size limit, frees space, replaces unresponsive members, hands over to a preferred leader
 * and compares the nodes' states. It does each through a clock command in the log.
 */
export class ClusterMaintenance {
  readonly versions: Versions;
  readonly modules: LocalModules;
  readonly migrations: Migrations;
  readonly rollout: Rollout;
  readonly stateLimit: StateLimit;
  readonly spaceReclaimer: SpaceReclaimer;
  readonly diskReclaimer: DiskReclaimer;
  readonly clock: ClusterClock;
  readonly audits: Audits;
  readonly #id: NodeId;
  readonly #raft: Raft;
  readonly #root: Root;
  readonly #spareWatch: SpareMonitor;
  readonly #preferredLeaders: PreferredLeaders;

  constructor(config: ReplicaConfig, raft: Raft, root: Root, tree: RecordTree) {
    const versions = new Versions(config.raft.id, config.protocol, raft, tree);
    this.versions = versions;
    const modules = new LocalModules(root.customMachines, tree);
    const migrations = new Migrations(config, raft, modules);
    this.modules = modules;
    this.migrations = migrations;
    this.rollout = new Rollout({ config, raft, versions, modules, migrations, tree });
    this.stateLimit = new StateLimit(config, raft, versions, tree);
    this.spaceReclaimer = new SpaceReclaimer(this.stateLimit, raft, versions);
    this.diskReclaimer = new DiskReclaimer(config, raft);
    this.clock = new ClusterClock(config, raft, versions);
    this.#id = config.raft.id;
    this.#raft = raft;
    this.#root = root;
    this.audits = new Audits(config, raft);
    this.#spareWatch = new SpareMonitor({ config, raft, versions, rollout: this.rollout });
    this.#preferredLeaders = new PreferredLeaders(config, raft);
  }

  /** Refreshes the cached maintenance state from the records. Call after applying a clock command or a snapshot. */
  follow(tree: RecordTree): void {
    this.versions.follow(tree);
    this.modules.follow(tree);
    this.rollout.follow(tree);
    this.stateLimit.follow(tree);
  }

  /** Whether this node's release, or one of its modules, is too old to apply further entries. */
  get isOutdated(): boolean {
    return this.versions.isOutdated || this.modules.outdated !== undefined;
  }

  machinesStatus(tree: RecordTree): Pick<ReplicaStatus, 'machines' | 'failedMigrations' | 'outdatedModule'> {
    return {
      machines: this.modules.status(tree),
      failedMigrations: this.migrations.failures(tree),
      outdatedModule: this.modules.outdated,
    };
  }

  /** Handles the start of a peer with this protocol version. Its state machines and memory limit may have changed. */
  peerStarted(peer: NodeId, version: number): void {
    this.rollout.changed(peer);
    this.stateLimit.changed(peer);
    this.clock.peerStarted();
    this.versions.setPeerVersion(peer, version);
  }

  /** Handles a message from a peer. Returns the response if the sender requests one. */
  receive(message: MaintenanceMessage, now: Now): Message | undefined {
    if (message.kind === 'machines') return this.rollout.receive(message);
    if (message.kind === 'memory') return this.stateLimit.receive(message);
    if (message.kind === 'space-request') this.spaceReclaimer.request(message.historyBytesMax);
    else if (message.kind === 'wall-clock') this.clock.receive(message, now);
    else this.audits.receive(message);
    return undefined;
  }

  tick(tree: RecordTree): readonly Message[] {
    this.#preferredLeaders.tick();
    return [
      ...this.audits.tick(),
      ...this.rollout.tick(),
      ...this.stateLimit.tick(),
      ...this.#requestSpace(tree),
    ];
  }

  /** Passes this node's need for disk space on to the leader, which may be this node. */
  #requestSpace(tree: RecordTree): readonly Message[] {
    const historyBytesMax = this.diskReclaimer.tick(tree);
    const { leader, term } = this.#raft;
    if (historyBytesMax === undefined || leader === undefined) return [];
    if (leader === this.#id) this.spaceReclaimer.request(historyBytesMax);
    else if ([this.#id, leader].every((id) => this.versions.supports(id, SINCE.spaceRequests)))
      return [{ kind: 'space-request', from: this.#id, to: leader, term, historyBytesMax }];
    return [];
  }

  /**
   * Returns what this leader should propose now. Call this after each tick, while the leader is serving.
   *
   * @param diskSpace - free space on the leader's disk
   */
  due(tree: RecordTree, applied: Index, timeMs: number, now: Now, diskSpace: DiskCapacity): DueMaintenance {
    const enable = this.rollout.due(tree, applied);
    const lacksSpace = isDiskSpaceLow(diskSpace) || this.spaceReclaimer.isFull(tree);
    // A migration may grow the records, so it pauses while there is no space. Reads still see the new shape.
    const step = this.migrations.due(tree, applied);
    const migrate = lacksSpace ? undefined : step;
    const asked = lacksSpace ? [...this.#root.builtIn] : [];
    const stops = asked.map(([name, machine]) => machine.dueWithoutSpace?.(tree.space(name), timeMs));
    const reclaim = this.spaceReclaimer.due(tree, applied, timeMs, diskSpace);
    const limit = this.stateLimit.due(() => this.spaceReclaimer.usedBytes(tree));
    const spares = this.#spareWatch.poll(tree, applied, now);
    const transfer = this.#preferredLeaders.poll(tree, applied, now);
    const audit = this.audits.due(applied);
    return {
      bodies: [enable, migrate, ...stops, reclaim, limit, spares, transfer, audit].filter(
        (body) => body !== undefined,
      ),
      proposed: (index) => {
        if (enable !== undefined) this.rollout.onProposed(index);
        if (migrate !== undefined) this.migrations.onProposed(index);
        if (reclaim !== undefined) this.spaceReclaimer.onProposed(index);
        if (limit !== undefined) this.stateLimit.onProposed(limit);
        if (spares !== undefined) this.#spareWatch.onProposed(index);
        if (transfer !== undefined) this.#preferredLeaders.onProposed(index);
        if (audit !== undefined) this.audits.onProposed(audit);
      },
    };
  }
}
