import { expect } from 'vitest';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { DEFAULT_TIMING } from '../../../../src/node/config.ts';
import { builtInSubject, execute } from '../../../../src/testing/simulation/run.ts';
import { quietSwarm } from '../../../../src/testing/simulation/schedule.ts';
import type { Swarm } from '../../../../src/testing/simulation/swarm.ts';
import type { World } from '../../../../src/testing/simulation/world.ts';

const PUT_EVERY_MS = 400;
const PUT = { kind: 'put', key: 'k', value: new Uint8Array(1) };

/** A simulated cluster with a real node's timing and detection of slow nodes, whose clients keep putting. */
export class LoadedCluster {
  readonly world: World;
  isIdle = false;

  private constructor(world: World) {
    this.world = world;
  }

  /** Runs `play` once the nodes have a leader and know their round trips, and then the simulator's checks. */
  static run(
    {
      seed = 1,
      nodes = 3,
      slowNodes = {},
    }: Partial<Pick<Swarm, 'nodes' | 'slowNodes'>> & { readonly seed?: number },
    play: (cluster: LoadedCluster) => void,
    beforeProbes?: (world: World) => void,
  ): void {
    const quiet = quietSwarm({ nodes });
    const limits = {
      ...quiet.limits,
      logEntriesMax: 1000,
      appendEntriesMax: 100,
      inflightAppendsMax: 64,
      stateWriteTicks: 100,
    };
    const swarm = {
      ...quiet,
      ...DEFAULT_TIMING,
      upgradeChance: 0,
      slowNodes,
      limits,
      disk: { ...quiet.disk, writeMinUs: 2700, writeMaxUs: 3000 },
      network: { ...quiet.network, tailMaxUs: 0, inOrder: true },
      clients: { ...quiet.clients, watches: 0, timeoutMs: 10_000 },
    };
    const { failure } = execute({ seed }, swarm, { ...builtInSubject(swarm), workloads: [] }, (world) => {
      const cluster = new LoadedCluster(world);
      beforeProbes?.(world);
      cluster.#keepPutting(0);
      world.run(4000);
      play(cluster);
    });
    expect(failure?.stack).toBeUndefined();
  }

  get leader(): NodeId {
    return this.world.leader?.id ?? 0;
  }

  get followers(): readonly NodeId[] {
    return this.world.endpoints.filter((id) => id !== this.leader);
  }

  get term(): number {
    return Math.max(...this.world.nodes.map(({ replica }) => replica?.inspect().term ?? 0));
  }

  /** The nodes that raise an alarm, with its cause. */
  get named(): readonly string[] {
    return this.world.endpoints.flatMap((id) => {
      const slowness = this.world.detectors.get(id)?.detector.slowness;
      return slowness === undefined ? [] : `${id} ${slowness.cause}`;
    });
  }

  leaderAfter(ms: number): NodeId {
    this.world.run(ms);
    return this.leader;
  }

  /** Returns the median latency of the puts that succeed in this time; `Infinity` if none does. */
  putMsDuring(ms: number): number {
    const before = this.world.calls.length;
    this.world.run(ms);
    const times = this.world.calls
      .slice(before)
      .flatMap(({ answer, callUs, returnUs }) => (answer.kind === 'ok' ? (returnUs - callUs) / 1000 : []));
    return times.toSorted((one, other) => one - other)[times.length >> 1] ?? Infinity;
  }

  command(machine: string, body: object): void {
    const responseKinds: string[] = [];
    this.world.clients[0]!.submit({ kind: 'command', machine, body }, ({ kind }) => responseKinds.push(kind));
    this.world.runUntil(() => responseKinds.length > 0, 10_000);
    expect(responseKinds).toEqual(['ok']);
  }

  transfer(to: NodeId): void {
    this.world.administer(
      this.leader,
      (caller) => ({ kind: 'transfer', caller, to }),
      () => undefined,
    );
    expect(this.leaderAfter(1500)).toBe(to);
  }

  #keepPutting(nth: number): void {
    const { clients, events, calmed } = this.world;
    const client = clients[nth % clients.length]!;
    if (calmed) return;
    if (!client.overloaded && !this.isIdle) client.submit({ kind: 'command', machine: 'kv', body: PUT });
    events.after(PUT_EVERY_MS * 1000, () => this.#keepPutting(nth + 1));
  }
}
