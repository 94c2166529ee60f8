import { METRICS_TYPE, metricsText } from '../../../lib/metrics/metrics-text.ts';
import { ETCD_CLUSTER_VERSION, ETCD_VERSION } from '../etcd-version.ts';
import { etcdMetrics } from '../health/etcd-metrics.ts';
import { healthPage, type StatusPage } from '../health/health-pages.ts';
import type { DispatchDependencies } from './dispatch-dependencies.ts';
import type { NodeView } from './node-view.ts';

/** Serves the version, health and metrics pages at etcd's paths. */
export async function statusPage(
  path: string,
  query: URLSearchParams,
  dependencies: DispatchDependencies,
  node: NodeView,
): Promise<StatusPage> {
  if (path === '/version') {
    const version = { etcdserver: ETCD_VERSION, etcdcluster: ETCD_CLUSTER_VERSION };
    return { status: 200, type: 'application/json', text: JSON.stringify(version) };
  }
  if (path === '/metrics')
    return { status: 200, type: METRICS_TYPE, text: metricsText(await etcdMetrics(dependencies, node)) };
  if (path.startsWith('/v3/')) return { status: 405, type: 'text/plain', text: 'Method Not Allowed\n' };
  const probe = await healthPage(path, query, node);
  return probe ?? { status: 404, type: 'text/plain', text: '404 page not found\n' };
}
