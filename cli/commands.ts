/** All commands of the CLI, and their positions on its help page. */

import type { Command } from 'commander';
import type { CreateProgram } from './commands/completion/candidates.ts';

export type AddCommand = (parent: Command, create: CreateProgram) => void;

type Commands = Readonly<Record<string, () => Promise<AddCommand>>>;

/** Groups of the help page, in order. Each command is loaded lazily, for fast startup. */
export const GROUPS: Readonly<Record<string, Commands>> = {
  Keys: {
    get: async () => (await import('./commands/get.ts')).addGetCommand,
    put: async () => (await import('./commands/put.ts')).addPutCommand,
    delete: async () => (await import('./commands/delete.ts')).addDeleteCommand,
    add: async () => (await import('./commands/add.ts')).addAddCommand,
    touch: async () => (await import('./commands/touch.ts')).addTouchCommand,
    ttl: async () => (await import('./commands/ttl.ts')).addTtlCommand,
    txn: async () => (await import('./commands/txn/txn.ts')).addTxnCommand,
    watch: async () => (await import('./commands/watch.ts')).addWatchCommand,
    log: async () => (await import('./commands/log.ts')).addLogCommand,
    history: async () => (await import('./commands/history.ts')).addHistoryCommand,
    lease: async () => (await import('./commands/lease/lease.ts')).addLeaseCommand,
    export: async () => (await import('./commands/export.ts')).addExportCommand,
    import: async () => (await import('./commands/import.ts')).addImportCommand,
  },
  Applications: {
    service: async () => (await import('./commands/service/service.ts')).addServiceCommand,
    gateway: async () => (await import('./commands/gateway/gateway.ts')).addGatewayCommand,
    etcd: async () => (await import('./commands/etcd/etcd.ts')).addEtcdCommand,
    collection: async () => (await import('./commands/collection/collection.ts')).addCollectionCommand,
    lock: async () => (await import('./commands/lock/lock.ts')).addLockCommand,
    elect: async () => (await import('./commands/elect.ts')).addElectCommand,
    queue: async () => (await import('./commands/queue/queue.ts')).addQueueCommand,
    schedule: async () => (await import('./commands/schedule.ts')).addScheduleCommand,
    shop: async () => (await import('./commands/shop/shop.ts')).addShopCommand,
    machine: async () => (await import('./commands/machine/machine.ts')).addMachineCommand,
  },
  'What is going on': {
    status: async () => (await import('./commands/status.ts')).addStatusCommand,
    top: async () => (await import('./commands/top/top.ts')).addTopCommand,
    dashboard: async () => (await import('./commands/dashboard.ts')).addDashboardCommand,
    why: async () => (await import('./commands/why/why.ts')).addWhyCommand,
    trace: async () => (await import('./commands/trace.ts')).addTraceCommand,
    logs: async () => (await import('./commands/logs/logs.ts')).addLogsCommand,
    alert: async () => (await import('./commands/alert/alert.ts')).addAlertCommand,
  },
  Clusters: {
    cluster: async () => (await import('./commands/cluster/cluster.ts')).addClusterCommand,
    init: async () => (await import('./commands/init.ts')).addInitCommand,
    up: async () => (await import('./commands/up/up.ts')).addUpCommand,
    node: async () => (await import('./commands/node/node.ts')).addNodeCommand,
    member: async () => (await import('./commands/member/member.ts')).addMemberCommand,
    backup: async () => (await import('./commands/backup/backup.ts')).addBackupCommand,
    erase: async () => (await import('./commands/erase/erase.ts')).addEraseCommand,
  },
  'Learning and testing': {
    play: async () => (await import('./commands/play/play.ts')).addPlayCommand,
    sim: async () => (await import('./commands/sim/sim.ts')).addSimCommand,
  },
  'Security and quotas': {
    login: async () => (await import('./commands/login.ts')).addLoginCommand,
    logout: async () => (await import('./commands/logout.ts')).addLogoutCommand,
    whoami: async () => (await import('./commands/whoami.ts')).addWhoamiCommand,
    auth: async () => (await import('./commands/auth/auth.ts')).addAuthCommand,
    quota: async () => (await import('./commands/quota.ts')).addQuotaCommand,
    audit: async () => (await import('./commands/audit/audit.ts')).addAuditCommand,
    cert: async () => (await import('./commands/cert/cert.ts')).addCertCommand,
  },
  'Your shell': {
    shell: async () => (await import('./commands/shell.ts')).addShellCommand,
    completion: async () => (await import('./commands/completion/completion.ts')).addCompletionCommand,
  },
};

/** Subcommands by parent command, such as `run` in `kvorum service run`. Each also works alone, as in `kvorum run`. */
export const SUBCOMMANDS: Readonly<Record<string, Commands>> = {
  service: {
    run: async () => (await import('./commands/run.ts')).addRunCommand,
    consul: async () => (await import('./commands/consul/consul.ts')).addConsulCommand,
  },
  status: {
    upgrade: async () => (await import('./commands/upgrade/upgrade.ts')).addUpgradeCommand,
  },
  why: {
    stages: async () => (await import('./commands/stages.ts')).addStagesCommand,
  },
  alert: {
    events: async () => (await import('./commands/events.ts')).addEventsCommand,
  },
  up: {
    config: async () => (await import('./commands/config.ts')).addConfigCommand,
  },
  member: {
    leader: async () => (await import('./commands/leader.ts')).addLeaderCommand,
  },
  backup: {
    recover: async () => (await import('./commands/recover.ts')).addRecoverCommand,
  },
  auth: {
    user: async () => (await import('./commands/user.ts')).addUserCommand,
    role: async () => (await import('./commands/role.ts')).addRoleCommand,
    token: async () => (await import('./commands/token.ts')).addTokenCommand,
  },
};
