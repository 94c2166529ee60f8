import { linksOf, type ProxiedCluster, proxiedCluster } from '../node/proxied-cluster.ts';

export const IDS: readonly number[] = [1, 2, 3];

interface StartedCluster extends Pick<ProxiedCluster, 'cluster' | 'network'> {
  readonly endpoints: readonly string[];
  /** Holds back all bytes from and to a node, as if it were paused. Returns a function that resumes it. */
  readonly pause: (id: number) => () => void;
}

/** Starts three nodes behind fault proxies, which are closed at the end of the test. */
export async function startProxiedCluster(): Promise<StartedCluster> {
  const { cluster, network, start } = await proxiedCluster(IDS.length);
  for (const id of IDS) await start(id, { tickMs: 20 });
  const pause = (id: number): (() => void) =>
    network.inject([['client', id], ...linksOf(id)], { stalled: true });
  return { cluster, network, endpoints: IDS.map((id) => cluster.address(id)), pause };
}
