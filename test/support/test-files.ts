/** Paths and globs by which vitest.config.ts groups the tests. Each of them must match a file. */

/** Tests that open a socket, start a process, need the bundle, or take more than three seconds. */
export const IO: readonly string[] = ['test/**/*.io.test.ts'];

/** Fast tests that `npm run check` leaves to `npm test`: they run whole clusters, which takes a third of the time. */
export const CLUSTERS: readonly string[] = ['test/core/replica/**/*.test.ts', 'test/testing/**/*.test.ts'];

/** The tests of `IO` that `npm test` runs: each main guarantee and feature once. `npm run test:io` runs the others. */
export const SMOKE: readonly string[] = [
  'test/core/raft/random-members.io.test.ts',
  'test/system/processes/features.io.test.ts',
  'test/system/processes/leader-lost.io.test.ts',
  'test/system/processes/restart.io.test.ts',
  'test/testing/simulation/run.io.test.ts',
  'test/testing/simulation/schedule.io.test.ts',
];

/** Run by `npm run test:long`, unless they are in a group below: they take half a minute or more. */
export const LONG: readonly string[] = ['test/**/*.long.test.ts'];

/** The slowest files of the stages of a push. They run only under `--all`, or if a path selects them. */
export const DAILY: readonly string[] = ['test/system/package/from-git.test.ts'];

/** Run by `npm run test:partitions`: generated schedules, every shape of partition, and real processes. */
export const PARTITIONS: readonly string[] = [
  'test/testing/simulation/partitions/*.test.ts',
  'test/testing/simulation/partitions.long.test.ts',
  'test/system/processes/minority.long.test.ts',
];

/** Run by `npm run test:releases`: they build and run earlier releases. */
export const RELEASES: readonly string[] = ['test/system/releases/**/*.long.test.ts'];

/** Run by `npm run test:package`: they install the package, and need the npm registry. */
export const PACKAGE: readonly string[] = ['test/system/package/**/*.test.ts'];

/** Run by `npm run test:peers`: they need third-party programs, such as Prometheus. */
export const PEERS: readonly string[] = ['test/system/peers/**/*.test.ts'];

/** Run by `npm run test:browser`. Chromium needs most of a host, so they run one at a time. */
export const BROWSER: readonly string[] = ['test/system/peers/dashboard/**/*.test.ts'];

/** Checks the manual's failover times with three hosts' processes on one, so it runs alone as well. */
export const SITE: readonly string[] = ['test/system/peers/site/site.test.ts'];

/** Run by `npm run test:kubernetes`: the control plane of Kubernetes needs most of a host. */
export const KUBERNETES: readonly string[] = ['test/system/peers/kubernetes/**/*.test.ts'];

/** Run by `npm run test:nodes` on several versions of Node: they depend on its Unicode data, or on undocumented parts. */
export const NODES: readonly string[] = [
  'test/apps/gateway/https/client-certificates.io.test.ts',
  'test/apps/gateway/https/https.io.test.ts',
  'test/apps/gateway/https/service-tls.io.test.ts',
  'test/apps/gateway/proxy/aborted-requests.long.test.ts',
  'test/apps/gateway/proxy/response-bytes.io.test.ts',
  'test/apps/gateway/proxy/bad-requests.io.test.ts',
  'test/apps/gateway/proxy/expectations.io.test.ts',
  'test/apps/gateway/proxy/http2.io.test.ts',
  'test/apps/gateway/proxy/built-in-framing.io.test.ts',
  'test/apps/gateway/proxy/request-headers.io.test.ts',
  'test/apps/gateway/proxy/shutdown.io.test.ts',
  'test/apps/gateway/proxy/streams.io.test.ts',
  'test/apps/gateway/proxy/uploads.io.test.ts',
  'test/lib/tls/tls-port.io.test.ts',
  'test/client/access.io.test.ts',
  'test/core/machine/features/collection/index-keys.test.ts',
  'test/node/ignored-upgrade.io.test.ts',
  'test/node/tls.io.test.ts',
  'test/node/tls-peers.io.test.ts',
  'test/service/calls.io.test.ts',
  'test/service/http-interceptor.io.test.ts',
  'test/service/tls.io.test.ts',
];

/** Run with the tests of the package, which they install, and by `npm run test:nodes` on the newest Node. */
export const SAMPLES: readonly string[] = ['test/system/manual/samples.io.test.ts'];

/** Files that take about a minute or more, and therefore start first. */
export const LONGEST: readonly string[] = [
  'test/apps/alerts/service-faults.long.test.ts',
  'test/cli/run-instances.long.test.ts',
  'test/system/package/fresh-project.test.ts',
  'test/system/package/bundlers.test.ts',
  'test/system/releases/earlier-nodes.long.test.ts',
  'test/system/processes/gateway/idle-connections.long.test.ts',
  'test/apps/alerts/node-faults.long.test.ts',
  'test/system/processes/supervisor.long.test.ts',
  'test/testing/simulation/partitions.long.test.ts',
  'test/testing/simulation/run.io.test.ts',
  'test/system/processes/up.long.test.ts',
  'test/cli/commands/clusters/backup/continuous-backup.io.test.ts',
  'test/cli/erase.io.test.ts',
];
