/** Paths and globs by which vitest.config.ts groups the tests. Each of them must match a file. */

/** Tests that open a socket, start a process, need the bundle, or take more than three seconds. */
export const IO: readonly string[] = ['test/**/*.io.test.ts'];

/** Fast tests that `npm run check` leaves to `npm test`: they run whole clusters, which takes a third of the time. */
export const CLUSTERS: readonly string[] = ['test/core/replica/**/*.test.ts', 'test/testing/**/*.test.ts'];

/**
 * The tests of `IO` that `npm test` runs: each main guarantee and feature once, and the path of a put, a get and a watch.
 * `npm run test:io` runs the others.
 */
export const SMOKE: readonly string[] = [
  'test/client/calls/aborts.io.test.ts',
  'test/client/calls/batch-programs.io.test.ts',
  'test/client/calls/batches.io.test.ts',
  'test/client/calls/buffer-sizes.io.test.ts',
  'test/client/watch.io.test.ts',
  'test/core/raft/random-members.io.test.ts',
  'test/lib/process/message-writer.io.test.ts',
  'test/node/clients/batches.io.test.ts',
  'test/node/clients/get-batches.io.test.ts',
  'test/node/clients/unencodable.io.test.ts',
  'test/node/storage/log-store.io.test.ts',
  'test/system/partitions/shipped-client.io.test.ts',
  'test/system/processes/features.io.test.ts',
  'test/system/processes/leader-lost.io.test.ts',
  'test/system/processes/restart.io.test.ts',
  'test/testing/simulation/run.io.test.ts',
  'test/testing/simulation/schedule.io.test.ts',
];

/** Run by the project `long`, unless they are in a group below: they take half a minute or more. */
export const LONG: readonly string[] = ['test/**/*.long.test.ts'];

/**
 * Files that run only under `--all`, or if a path selects them: those that need an older release than the last, and
 * most of those that take more than five seconds of CPU time.
 */
export const DAILY: readonly string[] = [
  'test/apps/dashboard/edit-document.io.test.ts',
  'test/apps/dashboard/sql.io.test.ts',
  'test/apps/etcd/logins.io.test.ts',
  'test/apps/gateway/settings/follow-settings-file.io.test.ts',
  'test/apps/shop/webhooks.io.test.ts',
  'test/bench/against.io.test.ts',
  'test/cli/commands/apps/collection/collection.io.test.ts',
  'test/cli/commands/apps/collection/import.io.test.ts',
  'test/cli/commands/apps/collection/shapes.io.test.ts',
  'test/cli/commands/apps/gateway/start.io.test.ts',
  'test/cli/commands/apps/shop/archive.io.test.ts',
  'test/cli/commands/clusters/backup/continuous-backup.io.test.ts',
  'test/cli/commands/clusters/backup/encrypted-backups.io.test.ts',
  'test/cli/commands/clusters/backup/lineage.io.test.ts',
  'test/cli/commands/clusters/backup/run.io.test.ts',
  'test/cli/input/as-typed.io.test.ts',
  'test/client/calls/busy-process.io.test.ts',
  'test/service/outages.io.test.ts',
  'test/cli/commands/clusters/backup/undo.io.test.ts',
  'test/cli/commands/clusters/dev.io.test.ts',
  'test/cli/commands/clusters/up/reload.io.test.ts',
  'test/cli/commands/clusters/up/service-restart.io.test.ts',
  'test/cli/commands/clusters/up/site-backups.io.test.ts',
  'test/cli/commands/clusters/up/site-sections.io.test.ts',
  'test/cli/input/destructive-commands.io.test.ts',
  'test/cli/commands/clusters/erase.io.test.ts',
  'test/cli/commands/clusters/git-ignore.io.test.ts',
  'test/cli/commands/keys/repositories.io.test.ts',
  'test/cli/commands/keys/selected-files.io.test.ts',
  'test/cli/commands/apps/exec.io.test.ts',
  'test/cli/commands/apps/locks-and-queues.io.test.ts',
  'test/cli/commands/clusters/operator-confirmations.io.test.ts',
  'test/cli/output/output.io.test.ts',
  'test/cli/connection/started-commands.io.test.ts',
  'test/client/collection/deployments/readers.io.test.ts',
  'test/client/collection/whole-calls.io.test.ts',
  'test/client/invalid/wrong-types.io.test.ts',
  'test/client/connections/learned-addresses.io.test.ts',
  'test/client/programs/programs.io.test.ts',
  'test/client/workflows/fan-out.io.test.ts',
  'test/client/workflows/memory.io.test.ts',
  'test/client/workflows/programs.io.test.ts',
  'test/client/workflows/scenarios.io.test.ts',
  'test/client/calls/write-options.io.test.ts',
  'test/system/manual/services-and-orders.io.test.ts',
  'test/testing/simulation/workloads/order-jobs.io.test.ts',
  'test/core/machine/features/collection/collection-work.io.test.ts',
  'test/core/machine/store/history/epochs.io.test.ts',
  'test/core/machine/store/kv/remove-rows.io.test.ts',
  'test/core/records/row-tree.io.test.ts',
  'test/core/replica/apply/overruns.io.test.ts',
  'test/core/replica/snapshots/snapshot-discards-state.io.test.ts',
  'test/node/command.io.test.ts',
  'test/node/disk/disk.io.test.ts',
  'test/node/disk/quarantine.io.test.ts',
  'test/node/peers/divergence.io.test.ts',
  'test/node/backup/force-new-cluster.io.test.ts',
  'test/node/certificates/join-token.io.test.ts',
  'test/node/clients/large-record.io.test.ts',
  'test/node/peers/moved-node.io.test.ts',
  'test/node/clients/overload.io.test.ts',
  'test/node/backup/restored-copy.io.test.ts',
  'test/node/storage/large-values.io.test.ts',
  'test/node/storage/values-on-disk.io.test.ts',
  'test/node/disk/values-on-disk.io.test.ts',
  'test/operations/backup/backup-scheduler.io.test.ts',
  'test/operations/backup/lineage-property.io.test.ts',
  'test/operations/backup/lost-history.io.test.ts',
  'test/operations/backup/object-failures.io.test.ts',
  'test/operations/backup/plan-property.io.test.ts',
  'test/operations/backup/rollback.io.test.ts',
  'test/service/grpc.io.test.ts',
  'test/sql/paths.io.test.ts',
  'test/sql/refresh.io.test.ts',
  'test/sql/sql.io.test.ts',
  'test/sql/transfers.io.test.ts',
  'test/stress/fuzz/fuzz.io.test.ts',
  'test/stress/seeds/seeds.io.test.ts',
  'test/testing/simulation/wrong-clock.io.test.ts',
  'test/stress/nemesis/workloads/documents.io.test.ts',
  'test/stress/permissions/access/dashboard.io.test.ts',
  'test/stress/permissions/access/etcd-api.io.test.ts',
  'test/stress/permissions/access/leaked-files.io.test.ts',
  'test/stress/permissions/access/leaks.io.test.ts',
  'test/stress/permissions/access/revocations.io.test.ts',
  'test/stress/permissions/entry-points/cli-entry-points.io.test.ts',
  'test/system/manual/tutorial.io.test.ts',
  'test/system/package/bundlers.test.ts',
  'test/system/package/fresh-clone.test.ts',
  'test/system/package/fresh-project.test.ts',
  'test/system/package/from-git.test.ts',
  'test/system/package/from-tarball.test.ts',
  'test/system/package/start-pages.test.ts',
  'test/system/partitions/client/replay.io.test.ts',
  'test/system/peers/dashboard/data-user.test.ts',
  'test/system/peers/dashboard/key-history.test.ts',
  'test/system/peers/dashboard/main-path.test.ts',
  'test/system/peers/dashboard/operations.test.ts',
  'test/system/peers/dashboard/picture.test.ts',
  'test/system/peers/dashboard/play.test.ts',
  'test/system/peers/dashboard/tasks.test.ts',
  'test/system/peers/dashboard/tutorial.test.ts',
  'test/system/peers/dashboard/withdrawn-data.test.ts',
  'test/system/processes/cluster-usage.io.test.ts',
  'test/system/releases/backups.long.test.ts',
  'test/system/releases/byte-order-marks.long.test.ts',
  'test/system/releases/gateway-configurations.long.test.ts',
  'test/system/releases/expired-keys.long.test.ts',
  'test/system/releases/side-by-side.long.test.ts',
  'test/system/releases/upgrade-with-rollback.long.test.ts',
  'test/testing/simulation/faults/machine-upgrade.io.test.ts',
  'test/testing/simulation/monitors/handover-pause.io.test.ts',
  'test/testing/simulation/play/played-run.io.test.ts',
  'test/testing/simulation/simulate.io.test.ts',
  'test/testing/simulation/slow-nodes/rules.io.test.ts',
  'test/testing/simulation/typed-calls.io.test.ts',
  'test/testing/simulation/workloads/sale.io.test.ts',
  'test/testing/simulation/workloads/shop-workload.io.test.ts',
];

/** Run by `npm run test:partitions`: generated schedules, every shape of partition, slow links, and real processes. */
export const PARTITIONS: readonly string[] = [
  'test/testing/simulation/partitions/*.test.ts',
  'test/testing/simulation/partitions.long.test.ts',
  'test/testing/simulation/election-runs.io.test.ts',
  'test/node/peers/failover.io.test.ts',
  'test/node/peers/slow-link.long.test.ts',
  'test/system/processes/minority.long.test.ts',
  'test/system/partitions/*.test.ts',
];

/** Run by the project `releases`: they build and run earlier releases. */
export const RELEASES: readonly string[] = ['test/system/releases/**/*.long.test.ts'];

/** Run by the project `previous`: it runs a test suite of the last release, which needs the whole host. */
export const PREVIOUS: readonly string[] = ['test/system/releases/previous-tests.test.ts'];

/** Run by the project `package`: they install the package, and need the npm registry. */
export const PACKAGE: readonly string[] = ['test/system/package/**/*.test.ts'];

/** Run by the project `peers`: they need third-party programs, such as Prometheus. */
export const PEERS: readonly string[] = ['test/system/peers/**/*.test.ts'];

/** Run by the project `browser`. Chromium needs most of a host, so they run one at a time. */
export const BROWSER: readonly string[] = ['test/system/peers/dashboard/**/*.test.ts'];

/** Checks the manual's failover times with three hosts' processes on one, so it runs alone as well. */
export const SITE: readonly string[] = ['test/system/peers/site/site.test.ts'];

/** Run by the project `kubernetes`: the control plane of Kubernetes needs most of a host. */
export const KUBERNETES: readonly string[] = ['test/system/peers/kubernetes/**/*.test.ts'];

/** Files of `npm test` that need a POSIX system, and so do not run on Windows. */
export const POSIX: readonly string[] = [
  // Creates a symbolic link, which needs a privilege on Windows.
  'test/apps/gateway/settings/import-settings.test.ts',
  // Deletes an open log of `kvorum up`, which Windows does not run.
  'test/cluster/site/process-log.test.ts',
  // Parses the mount tables of Linux.
  'test/operations/node/wait-for-disk.test.ts',
];

/** Run by the project `platform` on any system: what a developer does first, and what differs between systems. */
export const PLATFORM: readonly string[] = ['test/system/platforms/*.test.ts'];

/** Run by the project `emulated` on Linux: they need `.ci/install emulators`. */
export const EMULATED: readonly string[] = ['test/system/platforms/emulated/*.test.ts'];

/** Run with the tests of the package, which they install. */
export const SAMPLES: readonly string[] = ['test/system/manual/samples.io.test.ts'];

/** The files that neither `npm test` nor `npm run test:io` runs. */
export const SLOW: readonly string[] = [
  ...SAMPLES,
  ...PEERS,
  ...LONG,
  ...PACKAGE,
  ...PREVIOUS,
  ...PLATFORM,
  ...EMULATED,
];
