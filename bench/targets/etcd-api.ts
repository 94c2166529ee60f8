import { waitUntil } from '../../cluster/wait-until.ts';
import { API_READY_MS, ApiTarget } from './api-target.ts';
import { KvorumTarget } from './kvorum.ts';

/** Three Kvorum nodes, each with an etcd-compatible server. */
export class EtcdApiTarget extends ApiTarget {
  static async create(firstPort: number, rttMs = 0): Promise<EtcdApiTarget> {
    return new EtcdApiTarget(await KvorumTarget.create({ firstPort, rttMs }));
  }

  get pids(): readonly number[] {
    const { cluster } = this.store;
    const servers = cluster.etcd.sidecars
      .partsOf(cluster)
      .flatMap(({ process }) => process.inspect().pid ?? []);
    return [...this.store.pids, ...servers];
  }

  /** URLs for etcd clients. */
  get urls(): readonly string[] {
    return this.store.cluster.etcd.urls;
  }

  async start(): Promise<void> {
    await this.store.start();
    const { cluster } = this.store;
    await cluster.etcd.start(cluster);
    await waitUntil({ what: 'the etcd API servers', timeoutMs: API_READY_MS }, async () => {
      const responses = await Promise.all(
        this.urls.map((url) => fetch(`${url}/health`).catch(() => undefined)),
      );
      return responses.every((response) => response?.ok === true) ? true : undefined;
    });
  }

  /** Returns the URL of the server that is paired with the leader. */
  async leaderEndpoint(): Promise<string> {
    const { cluster } = this.store;
    const leader = (await cluster.leader()) ?? 0;
    return `http://127.0.0.1:${cluster.etcd.ports[leader] ?? 0}`;
  }

  async stop(): Promise<void> {
    await this.store.cluster.etcd.sidecars.stop();
    await this.store.stop();
  }
}
