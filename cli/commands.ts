/** All commands of the CLI, and their positions on its help page. */

import type { Command } from 'commander';
import type { CreateProgram } from './commands/shell/completion/candidates.ts';

export type AddCommand = (parent: Command, create: CreateProgram) => void;

type Commands = Readonly<Record<string, () => Promise<AddCommand>>>;

/** Groups of the help page: the core first, then the rest by task. Each command is loaded lazily, for fast startup. */
export const GROUPS: Readonly<Record<string, Commands>> = {
  Keys: {
    get: async () => (await import('./commands/keys/get.ts')).addGetCommand,
    put: async () => (await import('./commands/keys/put.ts')).addPutCommand,
    delete: async () => (await import('./commands/keys/delete.ts')).addDeleteCommand,
    add: async () => (await import('./commands/keys/add.ts')).addAddCommand,
    touch: async () => (await import('./commands/keys/touch.ts')).addTouchCommand,
    ttl: async () => (await import('./commands/keys/ttl.ts')).addTtlCommand,
    txn: async () => (await import('./commands/keys/txn/txn.ts')).addTxnCommand,
    watch: async () => (await import('./commands/keys/watch.ts')).addWatchCommand,
    log: async () => (await import('./commands/keys/history/log.ts')).addLogCommand,
    history: async () => (await import('./commands/keys/history/history.ts')).addHistoryCommand,
    lease: async () => (await import('./commands/keys/lease/lease.ts')).addLeaseCommand,
    export: async () => (await import('./commands/keys/export.ts')).addExportCommand,
    import: async () => (await import('./commands/keys/import.ts')).addImportCommand,
  },
  'Service registry and shop': {
    service: async () => (await import('./commands/apps/service/service.ts')).addServiceCommand,
    shop: async () => (await import('./commands/apps/shop/shop.ts')).addShopCommand,
  },
  Clusters: {
    dev: async () => (await import('./commands/clusters/dev/dev.ts')).addDevCommand,
    cluster: async () => (await import('./commands/clusters/cluster/cluster.ts')).addClusterCommand,
    init: async () => (await import('./commands/clusters/init.ts')).addInitCommand,
    up: async () => (await import('./commands/clusters/up/up.ts')).addUpCommand,
    node: async () => (await import('./commands/clusters/node/node.ts')).addNodeCommand,
    member: async () => (await import('./commands/clusters/member/member.ts')).addMemberCommand,
    backup: async () => (await import('./commands/clusters/backup/backup.ts')).addBackupCommand,
    erase: async () => (await import('./commands/clusters/erase/erase.ts')).addEraseCommand,
  },
  Documents: {
    collection: async () => (await import('./commands/apps/collection/collection.ts')).addCollectionCommand,
    migrate: async () => (await import('./commands/apps/migrate.ts')).addMigrateCommand,
    sql: async () => (await import('./commands/apps/sql/sql.ts')).addSqlCommand,
  },
  'Locks, jobs and workflows': {
    lock: async () => (await import('./commands/apps/lock/lock.ts')).addLockCommand,
    elect: async () => (await import('./commands/apps/elect.ts')).addElectCommand,
    queue: async () => (await import('./commands/apps/queue/queue.ts')).addQueueCommand,
    schedule: async () => (await import('./commands/apps/schedule.ts')).addScheduleCommand,
  },
  'Gateway and APIs': {
    gateway: async () => (await import('./commands/apps/gateway/gateway.ts')).addGatewayCommand,
    api: async () => (await import('./commands/apps/api.ts')).addApiCommand,
    etcd: async () => (await import('./commands/apps/etcd/etcd.ts')).addEtcdCommand,
  },
  Monitoring: {
    status: async () => (await import('./commands/monitoring/status.ts')).addStatusCommand,
    top: async () => (await import('./commands/monitoring/top/top.ts')).addTopCommand,
    dashboard: async () => (await import('./commands/monitoring/dashboard.ts')).addDashboardCommand,
    why: async () => (await import('./commands/monitoring/why/why.ts')).addWhyCommand,
    trace: async () => (await import('./commands/monitoring/trace.ts')).addTraceCommand,
    logs: async () => (await import('./commands/monitoring/logs/logs.ts')).addLogsCommand,
    alert: async () => (await import('./commands/monitoring/alert/alert.ts')).addAlertCommand,
  },
  'Security and quotas': {
    login: async () => (await import('./commands/security/login.ts')).addLoginCommand,
    logout: async () => (await import('./commands/security/logout.ts')).addLogoutCommand,
    whoami: async () => (await import('./commands/security/whoami.ts')).addWhoamiCommand,
    auth: async () => (await import('./commands/security/auth/auth.ts')).addAuthCommand,
    secret: async () => (await import('./commands/security/secret.ts')).addSecretCommand,
    quota: async () => (await import('./commands/security/quota.ts')).addQuotaCommand,
    audit: async () => (await import('./commands/security/audit/audit.ts')).addAuditCommand,
    cert: async () => (await import('./commands/security/cert/cert.ts')).addCertCommand,
  },
  'Development and testing': {
    exec: async () => (await import('./commands/apps/exec.ts')).addExecCommand,
    machine: async () => (await import('./commands/apps/machine/machine.ts')).addMachineCommand,
    play: async () => (await import('./commands/learning/play/play.ts')).addPlayCommand,
    sim: async () => (await import('./commands/learning/sim/sim.ts')).addSimCommand,
  },
  'Your shell': {
    shell: async () => (await import('./commands/shell/shell.ts')).addShellCommand,
    completion: async () => (await import('./commands/shell/completion/completion.ts')).addCompletionCommand,
  },
};

/** Subcommands by parent command, such as `run` in `kvorum service run`. Each also works alone, as in `kvorum run`. */
export const SUBCOMMANDS: Readonly<Record<string, Commands>> = {
  service: {
    run: async () => (await import('./commands/apps/run.ts')).addRunCommand,
    consul: async () => (await import('./commands/apps/consul/consul.ts')).addConsulCommand,
  },
  status: {
    upgrade: async () => (await import('./commands/monitoring/upgrade/upgrade.ts')).addUpgradeCommand,
    usage: async () => (await import('./commands/monitoring/usage.ts')).addUsageCommand,
  },
  why: {
    stages: async () => (await import('./commands/monitoring/stages.ts')).addStagesCommand,
  },
  alert: {
    events: async () => (await import('./commands/monitoring/events.ts')).addEventsCommand,
  },
  up: {
    config: async () => (await import('./commands/clusters/config.ts')).addConfigCommand,
  },
  member: {
    leader: async () => (await import('./commands/clusters/leader.ts')).addLeaderCommand,
  },
  backup: {
    recover: async () => (await import('./commands/clusters/recover.ts')).addRecoverCommand,
  },
  auth: {
    user: async () => (await import('./commands/security/user.ts')).addUserCommand,
    role: async () => (await import('./commands/security/role.ts')).addRoleCommand,
    token: async () => (await import('./commands/security/token.ts')).addTokenCommand,
  },
};
