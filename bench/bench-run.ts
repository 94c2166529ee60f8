import type { Bench, WarmUpLoad } from './benchmark.ts';
import { warmUp } from './measure/warm-up.ts';
import { EtcdTarget } from './targets/etcd.ts';
import { KvorumTarget } from './targets/kvorum.ts';
import { installedPeers, type Peer, type PeerName } from './targets/peers.ts';
import type { Servers, StoreTarget } from './targets/target.ts';

const FIRST_PORT = 7601;
const PORTS_APART = 20;
/** Minimum warm-up of a round, in ms. After a few idle seconds, sequential puts need this long to become fast again. */
const WARM_UP_MS_MIN = 2_000;
const KEYS = 10_000;
const KEYS_QUICK = 1_000;

export interface BenchOptions {
  readonly durationMs: number;
  readonly isQuick: boolean;
  readonly rttMs: number;
  /** Stores to compare Kvorum with, if they are installed. */
  readonly peers: readonly PeerName[];
  readonly note: (text: string) => void;
}

/** One run of the benchmark suite. It starts the stores that the benchmarks need, and stops everything at the end. */
export class BenchRun implements Bench {
  readonly durationMs: number;
  readonly warmUpMs: number;
  readonly isQuick: boolean;
  readonly keys: number;
  readonly note: (text: string) => void;
  readonly rttMs: number;
  /** The peers that are installed and selected. */
  readonly peers: readonly Peer[];
  readonly #done = new Map<Servers, Set<string>>();
  /** Stores that stay running from one benchmark to the next. */
  readonly #stores = new Map<string, Promise<StoreTarget>>();
  /** Targets that were started and not yet stopped. */
  readonly #running = new Set<Servers>();
  #port = FIRST_PORT - PORTS_APART;

  constructor({ durationMs, isQuick, rttMs, peers, note }: BenchOptions) {
    this.durationMs = durationMs;
    this.warmUpMs = isQuick ? durationMs / 3 : Math.max(WARM_UP_MS_MIN, durationMs / 3);
    this.isQuick = isQuick;
    this.keys = isQuick ? KEYS_QUICK : KEYS;
    this.note = note;
    this.rttMs = rttMs;
    this.peers = installedPeers(peers);
  }

  hasPeer(name: PeerName): boolean {
    return this.peers.some((peer) => peer.name === name);
  }

  stores(names: readonly 'etcd'[]): Promise<readonly [StoreTarget, ...StoreTarget[]]> {
    const peers = names.filter((name) => this.hasPeer(name));
    const own = this.#store('kvorum', (firstPort, rttMs) => KvorumTarget.create({ firstPort, rttMs }));
    const others = peers.map((name) => this.#store(name, (port, rttMs) => EtcdTarget.create(port, rttMs)));
    return Promise.all([own, ...others]);
  }

  async start<T extends Servers>(target: T): Promise<T> {
    this.#running.add(target);
    await target.start();
    return target;
  }

  async once(target: Servers, what: string, action: () => Promise<unknown>): Promise<void> {
    const done = this.#done.get(target) ?? new Set();
    this.#done.set(target, done);
    if (done.has(what)) return;
    await action();
    done.add(what);
  }

  async warmUp(target: Servers, { kind, operation, inFlight, again = false }: WarmUpLoad): Promise<void> {
    if (this.isQuick) return;
    const action = async (): Promise<void> => {
      const rates = await warmUp(operation, inFlight);
      const formatted = rates.map((rate) => Math.round(rate).toLocaleString('en')).join(', ');
      this.note(
        `  warm-up    ${target.name.padEnd(16)}${kind}s per second, ${inFlight} in flight: ${formatted}`,
      );
    };
    if (again) await action();
    else await this.once(target, `${kind} at ${inFlight} until warm`, action);
  }

  nextPort(): number {
    return (this.#port += PORTS_APART);
  }

  /** Stops the targets that only one benchmark needed. */
  async stopExtras(): Promise<void> {
    const settled = await Promise.allSettled(this.#stores.values());
    const stores = new Set<Servers | undefined>(
      settled.map((each) => (each.status === 'fulfilled' ? each.value : undefined)),
    );
    await this.#stop([...this.#running].filter((target) => !stores.has(target)));
  }

  async stopAll(): Promise<void> {
    await this.#stop([...this.#running]);
  }

  async #stop(targets: readonly Servers[]): Promise<void> {
    for (const target of targets) this.#running.delete(target);
    await Promise.all(targets.map((target) => target.stop()));
  }

  async #store(
    name: string,
    create: (firstPort: number, rttMs: number) => Promise<StoreTarget>,
  ): Promise<StoreTarget> {
    const started =
      this.#stores.get(name) ?? create(this.nextPort(), this.rttMs).then((target) => this.start(target));
    this.#stores.set(name, started);
    return started;
  }
}
