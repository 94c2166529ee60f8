import type { Benchmark } from '../benchmark.ts';
import { BACKUP_BENCHMARK, CONTINUOUS_BACKUP_BENCHMARK } from './backup.ts';
import { CATCH_UP_BENCHMARK } from './catch-up.ts';
import { COLLECTION_STATE_BENCHMARK } from './collection-state.ts';
import { COLLECTION_BENCHMARKS } from './collections.ts';
import { CONNECTIONS_BENCHMARK } from './connections.ts';
import { CONSUL_AGENT_BENCHMARK } from './consul-agent.ts';
import { CONSUL_CHECKS_BENCHMARK } from './consul-checks.ts';
import { ETCD_API_BENCHMARKS } from './etcd-api.ts';
import { FAILOVER_BENCHMARK } from './failover.ts';
import { FIXED_RATE_BENCHMARK } from './fixed-rate.ts';
import { GATEWAY_CHANGES_BENCHMARK } from './gateway-changes.ts';
import { GATEWAY_GRPC_BENCHMARK, GATEWAY_HTTP2_BENCHMARK, GATEWAY_BENCHMARK } from './gateway.ts';
import { JOB_TENANTS_BENCHMARK, JOBS_BENCHMARK } from './jobs.ts';
import { LARGE_STORE_BENCHMARK } from './large-store.ts';
import { LARGE_TXN_BENCHMARK } from './large-txn.ts';
import { LEASE_KEEP_ALIVES_BENCHMARK } from './lease-keep-alives.ts';
import { LOAD_BENCHMARKS } from './load.ts';
import { LOCKS_BENCHMARK } from './locks.ts';
import { NATIVE_LOAD_BENCHMARK } from './native-load.ts';
import { NEIGHBOURS_BENCHMARK } from './neighbours.ts';
import { OBSERVED_PUTS_BENCHMARK } from './observed-puts.ts';
import { ORDER_LISTS_BENCHMARK } from './order-lists.ts';
import { OVERLOAD_BENCHMARK } from './overload.ts';
import { PACED_BENCHMARK } from './paced.ts';
import { PUT_OVER_DISK_BENCHMARK } from './put-over-disk.ts';
import { RANGES_BENCHMARK } from './ranges.ts';
import { reconnectBenchmark } from './reconnect.ts';
import { SECURED_PUTS_BENCHMARK } from './secured-puts.ts';
import { SHARDS_BENCHMARK } from './shards.ts';
import { SHOP_BENCHMARK } from './shop.ts';
import { SIMULATOR_BENCHMARK } from './simulator.ts';
import { FIVE_NODES_BENCHMARK, LARGE_VALUES_BENCHMARK, MILLION_KEYS_BENCHMARK } from './sizes.ts';
import { SLOW_LEADER_BENCHMARK } from './slow-leader.ts';
import { SQL_BENCHMARK, SQL_REFRESH_BENCHMARK } from './sql.ts';
import { START_BENCHMARK } from './start.ts';
import { storesBenchmark } from './stores.ts';
import { TXNS_BENCHMARK } from './txns.ts';
import { VALUES_ON_DISK_BENCHMARK } from './values-on-disk.ts';
import { WATCHED_KEYS_BENCHMARK } from './watched-keys.ts';
import { WATCHERS_BENCHMARK } from './watchers.ts';
import { WORKFLOWS_BENCHMARK } from './workflows.ts';

/** All benchmarks, in the order in which they run. */
export const BENCHMARKS: readonly Benchmark[] = [
  PUT_OVER_DISK_BENCHMARK,
  ...LOAD_BENCHMARKS,
  SECURED_PUTS_BENCHMARK,
  CONNECTIONS_BENCHMARK,
  OBSERVED_PUTS_BENCHMARK,
  TXNS_BENCHMARK,
  LARGE_TXN_BENCHMARK,
  RANGES_BENCHMARK,
  NATIVE_LOAD_BENCHMARK,
  storesBenchmark(),
  ...ETCD_API_BENCHMARKS,
  PACED_BENCHMARK,
  FIXED_RATE_BENCHMARK,
  LEASE_KEEP_ALIVES_BENCHMARK,
  LOCKS_BENCHMARK,
  SHARDS_BENCHMARK,
  JOBS_BENCHMARK,
  JOB_TENANTS_BENCHMARK,
  WORKFLOWS_BENCHMARK,
  ...COLLECTION_BENCHMARKS,
  COLLECTION_STATE_BENCHMARK,
  SQL_BENCHMARK,
  SQL_REFRESH_BENCHMARK,
  LARGE_STORE_BENCHMARK,
  VALUES_ON_DISK_BENCHMARK,
  WATCHERS_BENCHMARK,
  WATCHED_KEYS_BENCHMARK,
  FAILOVER_BENCHMARK,
  reconnectBenchmark(),
  SLOW_LEADER_BENCHMARK,
  OVERLOAD_BENCHMARK,
  NEIGHBOURS_BENCHMARK,
  MILLION_KEYS_BENCHMARK,
  CATCH_UP_BENCHMARK,
  BACKUP_BENCHMARK,
  CONTINUOUS_BACKUP_BENCHMARK,
  FIVE_NODES_BENCHMARK,
  LARGE_VALUES_BENCHMARK,
  SHOP_BENCHMARK,
  ORDER_LISTS_BENCHMARK,
  GATEWAY_BENCHMARK,
  GATEWAY_HTTP2_BENCHMARK,
  GATEWAY_GRPC_BENCHMARK,
  GATEWAY_CHANGES_BENCHMARK,
  CONSUL_AGENT_BENCHMARK,
  CONSUL_CHECKS_BENCHMARK,
  START_BENCHMARK,
  SIMULATOR_BENCHMARK,
];
