import type { Root } from '../../../core/machine/root/root.ts';
import { MACHINES } from '../../../core/machine/root/versions/machines-requests.ts';
import { readActive } from '../../../core/machine/root/versions/version-records.ts';
import type { Output } from '../../../core/replica/shared/output.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { SeededRandom } from '../../../lib/base/seeded-random.ts';
import type { SimulatedCall } from '../calls.ts';
import type { EventQueue } from '../event-queue.ts';
import { isStoreFull } from '../monitors/full-store.ts';
import type { Safety } from '../monitors/safety.ts';
import type { SimulatedNode } from '../nodes/simulated-node.ts';
import type { Coverage } from '../reports/coverage.ts';
import type { Swarm } from '../swarm.ts';
import { validationError } from '../typed-calls.ts';
import { claim } from '../violation.ts';
import type { FaultAction } from './actions.ts';

/** The part of the simulated cluster that an upgrade uses. */
interface UpgradedCluster {
  /** The new state machines. */
  readonly root: Root;
  readonly nodes: readonly SimulatedNode[];
  readonly leader: SimulatedNode | undefined;
  readonly calmed: boolean;
  readonly events: EventQueue;
  readonly coverage: Coverage;
  readonly swarm: Swarm;
  readonly safety: Pick<Safety, 'reference'>;
  perform(action: FaultAction): void;
}

/** Maximum time between the restarts of two nodes, and between two rounds of restarts. */
const STEP_MAX_MS = 1500;
const PAUSE_MAX_MS = 4000;
/** Downtime of a node that restarts with another module. */
const DOWN_MS = 100;
const ABORTS_MAX = 2;
/** Probability that an aborted upgrade reaches the last node, so that the rollback races with the activation. */
const RACE_CHANCE = 0.3;

/**
 * Rolls the custom state machines from their old modules to the new ones, as an operator would. A run aborts up to two
 * upgrades and rolls them back, and then completes one. A node that stops because its module is too old gets the new one.
 */
export class MachineUpgrade {
  readonly name: string = 'the upgrade completes';
  readonly #world: UpgradedCluster;
  readonly #oldRoot: Root;
  readonly #random: SeededRandom;
  /** Nodes that load the new modules at their next start. */
  readonly #deployed = new Set<NodeId>();
  /** Nodes that run the old modules now. */
  readonly #old = new Set<NodeId>();
  /** Whether every node, including one that joins, starts with the new modules from now on. */
  #isFinal = false;

  constructor(world: UpgradedCluster, oldRoot: Root, random: SeededRandom) {
    this.#world = world;
    this.#oldRoot = oldRoot;
    this.#random = random;
  }

  /** Returns the state machines that a node loads if it starts now. */
  rootAtStart(id: NodeId): Root {
    return this.#isFinal || this.#deployed.has(id) ? this.#world.root : this.#oldRoot;
  }

  started({ id }: SimulatedNode): void {
    if (this.rootAtStart(id) === this.#oldRoot) this.#old.add(id);
    else this.#old.delete(id);
  }

  /** Returns the state machines that a node runs now. */
  rootOf({ id }: SimulatedNode): Root {
    return this.#old.has(id) ? this.#oldRoot : this.#world.root;
  }

  /** Returns why a node's parser rejects a call, because its module is too old; undefined if it accepts the call. */
  rejection(node: SimulatedNode, call: SimulatedCall): string | undefined {
    if (!this.#old.has(node.id)) return undefined;
    const machine = this.#oldRoot.customMachines.find(({ name }) => name === call.machine);
    return validationError(machine, call);
  }

  start(): void {
    this.#round(this.#random.integer(0, ABORTS_MAX));
  }

  /** Ends the rollbacks. Returns the nodes that must restart to get the new modules. */
  finish(): readonly SimulatedNode[] {
    this.#isFinal = true;
    return this.#world.nodes.filter(({ id, up }) => up && this.#old.has(id));
  }

  /** Restarts a node that refuses to apply the log with the new modules. Returns whether it refuses. */
  handleOutdated(node: SimulatedNode, { outdated }: Output): boolean {
    const reason = outdated ? node.replica?.status().outdatedModule : undefined;
    if (reason === undefined) return false;
    claim(this.#old.has(node.id), this.name, () => `node ${node.id} has the new modules, but ${reason}`);
    const { incarnation } = node;
    this.#world.events.after(0, () => {
      if (node.incarnation !== incarnation) return;
      this.#world.coverage.count('node stopped because its module is too old');
      this.#deploy(node.id, { isNew: true });
    });
    return true;
  }

  #round(aborts: number): void {
    this.#after(PAUSE_MAX_MS, () => {
      const all = this.#world.nodes.filter(({ isRetired: gone }) => !gone).map(({ id }) => id);
      const first = this.#random.integer(0, all.length - 1);
      const ids = [...all.slice(first), ...all.slice(0, first)];
      if (aborts === 0) return this.#roll(ids, { isNew: true }, () => this.#complete());
      const reached = this.#random.chance(RACE_CHANCE)
        ? ids
        : ids.slice(0, this.#random.integer(1, ids.length) - 1);
      this.#roll(reached, { isNew: true }, () => {
        if (reached.length > 0) this.#world.coverage.count('upgrade of a state machine aborted');
        this.#roll(reached, { isNew: false }, () => this.#round(aborts - 1));
      });
    });
  }

  /** Also upgrades the nodes that joined during the last round. */
  #complete(): void {
    const ids = this.finish().map(({ id }) => id);
    this.#roll(ids, { isNew: true }, () => undefined);
  }

  #roll([id, ...rest]: readonly NodeId[], to: { readonly isNew: boolean }, done: () => void): void {
    if (id === undefined) return done();
    this.#after(STEP_MAX_MS, () => {
      this.#deploy(id, to);
      this.#roll(rest, to, done);
    });
  }

  #deploy(id: NodeId, { isNew }: { readonly isNew: boolean }): void {
    if (isNew) this.#deployed.add(id);
    else this.#deployed.delete(id);
    this.#world.perform({ kind: 'crash', target: id, downMs: DOWN_MS });
  }

  #after(maxMs: number, action: () => void): void {
    this.#world.events.after(this.#random.integer(0, maxMs * 1000), () => {
      if (!this.#world.calmed) action();
    });
  }

  /** Whether the new versions are active, and their migrations have finished or have no space to continue. */
  get isDone(): boolean {
    const { leader, root, safety, swarm } = this.#world;
    const { tree } = safety.reference;
    const [failed] = leader?.replica?.status().failedMigrations ?? [];
    claim(
      failed === undefined,
      this.name,
      () => `the migration of ${JSON.stringify(failed?.key)} fails: ${failed?.message}`,
    );
    return root.customMachines.every(({ name, version = 0 }) => {
      const active = readActive(tree.space(MACHINES), name);
      if (active.migration !== undefined) return isStoreFull(tree, swarm.limits.stateBytesMax);
      return active.version === version;
    });
  }

  begin(): void {
    if (this.isDone) this.#world.coverage.count('upgrade of a state machine completed under faults');
  }

  stop(): void {
    this.#world.coverage.count('upgrade of a state machine completed');
  }
}
