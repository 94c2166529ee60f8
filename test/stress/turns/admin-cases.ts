import { createHash } from 'node:crypto';
import { DRY_RUN_COMMANDS_MAX } from '../../../src/core/machine/root/versions/machines-requests.ts';
import { COPIES, DAY_MS, list, Machine, type TurnCase } from './turn-case.ts';

const auth = new Machine('kvorum-auth');
const alerts = new Machine('kvorum-alerts');
const backup = new Machine('kvorum-backup');
const gateway = new Machine('kvorum-gateway');
const sessions = new Machine('sessions');

const PAGE = { limit: 1_000 };
const createPermissions = (count: number): object[] =>
  list(count, (at) => ({ machine: 'kv', may: 'read', from: `${at}/`, to: `${at}0` }));
const user = (at: number): string => `user-${at}`;

export const AUTH_CASES: readonly TurnCase[] = [
  auth.fill(
    'put-role',
    9_900,
    (at) => ({ name: `role-${at}`, rights: createPermissions(at % 10 === 0 ? 1_000 : 5) }),
    16,
  ),
  auth.fill('put-user', 99_900, (at) => ({ name: user(at), roles: [`role-${COPIES}`] })),
  auth.fill('add-token', 99_900, (at) => ({
    user: user(at),
    hash: createHash('sha256').update(user(at)).digest(),
  })),
  auth.query('users', '1,000 users', PAGE),
  auth.query('roles', '100,000 permissions', PAGE),
  auth.query('tokens', 'one of 100,000 matches', { user: user(0), ...PAGE }),
  auth.command('grant', '100,000 users', (copy) => ({ user: user(copy), role: 'role-100' })),
  auth.command('revoke', '100,000 users', (copy) => ({ user: user(copy), role: 'role-100' })),
  auth.command('end-certificates', '100,000 tokens', (copy) => ({ user: user(copy) })),
  auth.query('revocations', '100,000 tokens', {}),
  auth.command('end-token', '100,000 tokens', async (copy, client) => {
    const { tokens } = await auth.ask<{ tokens: { id: number }[] }>(client, 'tokens');
    return { id: tokens[copy]?.id };
  }),
  auth.command('delete-user', '100,000 tokens', (copy) => ({ name: user(copy) })),
  ...(['extend-role', 'narrow-role'] as const).map((kind) =>
    auth.command(kind, '1,000 permissions', (copy) => ({
      name: `role-${100 + 10 * copy}`,
      rights: createPermissions(1_000),
    })),
  ),
  auth.command('delete-role', '100,000 users', (copy) => ({ name: `role-${copy}` })),
  auth.command('rotate-secret', '100,000 users', { secret: new Uint8Array(32) }),
  auth.command('set-mode', '100,000 users', { mode: 'off' }),
];

const conditions = (source: number): object[] =>
  list(200, (at) => ({
    name: 'node-down',
    subject: `n${source % 5}-${at}`,
    severity: 'warning',
    text: 'down',
    waitMs: 0,
  }));
const backupFields = { plan: 'daily', host: 'db1', place: '/backups' };

export const OPERATION_CASES: readonly TurnCase[] = [
  alerts.fill(
    'report',
    256,
    (at) => ({ source: `source-${at}`, ttlMs: 3_600_000, conditions: conditions(at) }),
    16,
  ),
  alerts.fill(
    'silence',
    200,
    (at) => ({ name: 'node-down', subject: `n0-${at}`, forMs: DAY_MS, reason: 'planned' }),
    16,
  ),
  alerts.fill('note', 1_000, { name: 'restart', subject: 'n1', reason: 'planned' }),
  alerts.command('told', '1,000 alerts', { state: 'begin', ids: list(1_000, (at) => at + 1) }),
  alerts.query('list', '1,000 alerts'),
  alerts.query('events', '1,000 events', PAGE),
  backup.command('plan', 'one plan', { plan: 'daily', everyMs: DAY_MS, lateMs: DAY_MS, schedule: 'daily' }),
  backup.fill('report', 400, (at) => ({
    ...backupFields,
    slotMs: at,
    tookMs: 1,
    file: `file-${at}`,
    bytes: 1,
    revision: 1,
  })),
  backup.fill('record-lost', 2_000, (at) => ({ ...backupFields, file: `lost-${at}` })),
  backup.command('mark-deleted', '200 backups', { ids: list(200, (at) => at + 1) }),
  backup.query('list', '200 backups'),
  backup.query('history', '2,000 lost files'),
  backup.command('forget-lost', '2,000 lost files', { place: backupFields.place, files: 'lost-' }),
  gateway.fill(
    'apply',
    120,
    (at) => ({
      document: JSON.stringify({ at, text: 'x'.repeat(250_000) }),
      base: at,
      author: 'ada',
      message: '',
    }),
    1,
  ),
  gateway.query('history', '100 configurations of 250 KB'),
  {
    ...new Machine('ledger').fill('book', 10_000, (at) => ({ account: `account-${at}`, cents: 1 })),
    drives: [],
  },
  new Machine('kvorum-machines').query('records', '1,000 records', { machine: 'ledger', ...PAGE }),
  new Machine('kvorum-machines').query('dry-run', `${DRY_RUN_COMMANDS_MAX} puts`, {
    commands: Array.from({ length: DRY_RUN_COMMANDS_MAX }, (_, at) => ({
      machine: 'kv',
      body: { kind: 'put', key: `dry-run/${at}`, value: new Uint8Array(100) },
    })),
  }),
  sessions.fill('open', 9_900, { ttlMs: 10_000 }),
  sessions.query('list', '1,000 of 10,000 sessions', PAGE),
];
