import type { Client } from '../../../src/client/client.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { until } from '../../support/until.ts';
import {
  COPIES,
  DAY_MS,
  list,
  Machine,
  readWatch,
  repeat,
  task,
  type TurnCase,
  untilSettled,
} from './turn-case.ts';

const kv = new Machine('kv');
const txn = new Machine('kvorum-txn');
const past = new Machine('kvorum-past');
const lease = new Machine('kvorum-lease');
const lock = new Machine('kvorum-lock');
const quota = new Machine('kvorum-quota');

const secrets = new Machine('kvorum-secrets');

const READERS = {
  recipients: Array.from({ length: 100 }, () => `age1${'x'.repeat(58)}`),
  id: '0'.repeat(32),
};
const value = new Uint8Array(32);
const ALL = { from: 'k/', to: 'k0', limit: 10_000 };
const padded = (at: number): string => String(at).padStart(8, '0');
const revisionOf = async (client: Client): Promise<number> => (await client.kv.put('last', '')).revision;

function watch(what: string, events: number, options: (copy: number) => object): TurnCase {
  const run: TurnCase['run'] = (client, copy) =>
    readWatch(client.watch({ prefix: 'k/', ...options(copy) }), events);
  return { name: `kv watch: ${what}`, drives: [], run };
}

/** Returns a case for a command of the history, with the background work that it starts. */
function inBackground(kind: string, what: string, fields: (client: Client) => object): TurnCase {
  const command = past.command(kind, what, (_, client) => fields(client));
  return {
    ...task(command.name, (client) => command.run(client, 0).then(() => untilSettled(client))),
    drives: command.drives,
  };
}

const compared = { compare: [{ from: 'k/0/', to: 'k/13/', target: 'version', is: '>', than: 0 }] };

export const KEY_CASES: readonly TurnCase[] = [
  task('put 1,020,000 keys', (client) =>
    repeat(
      COPIES * 60_000,
      (at) => client.kv.put(`k/${at % COPIES}/${at < COPIES * 10_000 ? 'a' : 'b'}/${at}`, value),
      1_000,
    ),
  ),
  kv.query('range', '10,000 keys', ALL),
  kv.query('range', 'sorts 60,000 keys', { ...ALL, to: 'k/1', sortBy: 'modRevision' }),
  kv.query('range', 'counts a million keys', { ...ALL, countOnly: true }),
  kv.query('list', '10,000 keys', { prefix: 'k/0/b/', delimiter: '/', limit: 10_000 }),
  quota.command('limit-keys', '60,000 keys', (copy) => ({ prefix: `k/${copy}/`, keysMax: 1e6 })),
  quota.fill('limit-keys', 1_000 - COPIES, (at) => ({ prefix: `other/${at}/`, keysMax: 1 })),
  new Machine('kvorum-auth').fill('put-user', 1_000, (at) => ({ name: `user-${at}`, roles: [] })),
  quota.fill('limit-requests', 1_000, (at) => ({ of: 'user', name: `user-${at}`, perSecond: 1 })),
  quota.query('list', '2,000 quotas'),
  secrets.fill('protect', 1_000 - COPIES, (at) => ({ prefix: `secret/${at}/`, ...READERS })),
  secrets.command('protect', '1,000 prefixes', (copy) => ({ prefix: `secret/copy-${copy}/`, ...READERS })),
  secrets.query('list', '1,000 prefixes'),
  secrets.command('unprotect', '1,000 prefixes', (copy) => ({ prefix: `secret/copy-${copy}/` })),
  quota.command('free-keys', '60,000 keys', (copy) => ({ prefix: `k/${copy}/` })),
  kv.command('delete-prefix', '10,000 keys', (copy) => ({ prefix: `k/${copy}/a/` })),
  txn.query('txn', 'reads 10,000 keys', { success: [{ kind: 'range', ...ALL }] }),
  txn.query('txn', 'compares 250,000 keys', compared),
  txn.command('txn', 'compares 250,000 keys', compared),
  txn.command('txn', 'deletes 50,000 keys', (copy) => ({
    success: [{ kind: 'delete-prefix', prefix: `k/${copy}/` }],
  })),
  inBackground('keep', 'halves the history', () => ({ bytesMax: 100 * 2 ** 20 })),
  inBackground('compact', 'the remaining deleted keys', async (client) => ({
    revision: await revisionOf(client),
  })),
];

const putTogether = (client: Client, prefix: string): Promise<unknown> =>
  client
    .txn()
    .do(...list(10_000, (at) => op.put(prefix + ((at * 7_919) % 10_000), value)))
    .commit();

export const HISTORY_CASES: readonly TurnCase[] = [
  past.command('begin-import', 'an empty store', { source: 'etcd', revision: 2 }),
  past.command('import', '1,000 keys', (copy) => ({
    revision: 2,
    keys: list(1_000, (at) => ({
      key: `i/${copy}/${at}`,
      value,
      createRevision: 1,
      modRevision: 1,
      version: 1,
    })),
    deleted: [],
  })),
  task('put 20 versions of 10,000 keys', (client) =>
    repeat(200_000, (at) => client.kv.put(`k/${at % 10_000}`, value)),
  ),
  {
    ...task('put 10,000 keys in a transaction', (client) => putTogether(client, 'k/')),
    isSingle: false,
    isAtomic: true,
  },
  task('put 10,000 versions of one key', (client) => repeat(10_000, () => client.kv.put('k/0', value))),
  kv.query('get', '10,000 versions ago', { key: 'k/0', revision: 10_000 }),
  kv.query('changes', '10,000 versions', { key: 'k/0', limit: 10_000 }),
  kv.query('range', '1,000 keys, 36 versions ago', { ...ALL, limit: 1_000, revision: 10_100 }),
  { ...kv.command('delete-range', '10,000 keys', { from: 'k/', to: 'k0' }), isSingle: true },
  watch('replays single puts', 30_000, (copy) => ({ fromRevision: 100 + 10_000 * copy })),
  watch('the same with previous values', 30_000, (copy) => ({
    fromRevision: 100 + 10_000 * copy,
    previous: true,
  })),
  watch('replays transactions of 10,000 puts', 30_000, () => ({ fromRevision: 200_000, previous: true })),
  task('kv watch: 1,000 resume at different revisions', (client) =>
    repeat(
      1_000,
      (at) => readWatch(client.watch({ key: `k/${at}`, fromRevision: 100 + 100 * at }), 25),
      1_000,
    ),
  ),
  task('200,000 keys expire together', async (client) => {
    const endMs = Date.now() + 15_000;
    await repeat(200_000, (at) =>
      client.kv.put(`t/${at}`, value, { ttlMs: Math.max(1, endMs - Date.now()) }),
    );
    await until('the expiry', async () => (await client.kv.count({ prefix: 't/' })) === 0);
  }),
  {
    ...task('erasure of all that', async (client) => {
      await past.send(client, 'erase');
      await until(
        'the erasure',
        async () => (await past.ask<{ erasures: [] }>(client, 'erasures')).erasures.length > 0,
      );
      await untilSettled(client);
    }),
    drives: ['kvorum-past command erase'],
  },
];

const keepPrefix = (what: string, revisionsMax: number): TurnCase =>
  inBackground('keep-prefix', what, () => ({ prefix: 'k/', revisionsMax }));
const fillKept = task('fill a kept history of 10,000 revisions and 16 MiB', (client) =>
  repeat(
    11_000,
    (at) =>
      client
        .txn()
        .do(list(12, (each) => op.put(`k/${(at * 12 + each) % 10_000}`, value)))
        .commit(),
    20,
  ),
);

export const KEPT_CASES: readonly TurnCase[] = [
  past.fill('keep-prefix', 999, (at) => ({ prefix: `other/${at}/`, revisionsMax: 1 })),
  keepPrefix('the 1,000th rule', 10_000),
  past.query('prefixes', '1,000 rules'),
  fillKept,
  kv.query('revisions', '10,000 revisions', { prefix: 'k/', limit: 10_000 }),
  keepPrefix('trims a full history to one revision', 1),
  keepPrefix('raises the limit', 10_000),
  fillKept,
  keepPrefix('removes a full history', 0),
];

export const LEASE_CASES: readonly TurnCase[] = [
  lease.fill('grant', 10_000, (at) => ({ id: padded(at), ttlMs: DAY_MS })),
  lease.command('keep-alive', '10,000 leases', { ids: list(10_000, padded) }),
  lease.query('list', '1,000 leases', { limit: 1_000 }),
  kv.fill('put', COPIES * 50_000, (at) => ({ key: `k/${at}`, value, lease: padded(at % COPIES) }), 1_000),
  lease.command('time-to-live', '50,000 keys', (copy) => ({ id: padded(copy), keys: true })),
  lease.command('revoke', '50,000 keys', (copy) => ({ id: padded(copy) })),
];

export const LOCK_CASES: readonly TurnCase[] = [
  lease.fill('grant', COPIES + 1, (at) => ({ id: padded(at), ttlMs: DAY_MS })),
  lock.fill('acquire', COPIES * 10_000, (at) => ({
    name: `lock-${at % 1_000}`,
    lease: padded(at % COPIES),
    request: at + 1,
    holders: 100,
  })),
  lock.query('read', '100 holders', { name: 'lock-0' }),
  lock.query('list', '1,000 locks of 100 holders', { limit: 1_000 }),
  lock.query('shards', '1,000 locks of 100 holders', { prefix: 'lock-', from: 0, count: 1_000 }),
  lock.query('holders', '1,000 holders', { from: '', limit: 1_000 }),
  lock.query('requests', '10,000 locks', (copy) => ({ lease: padded(copy) })),
  lock.command('break', '70 waiters', (copy) => ({ name: `lock-${copy}`, token: copy + 2 })),
  lease.command('revoke', '10,000 locks', (copy) => ({ id: padded(copy) })),
  lock.fill('acquire', 10_000, (at) => ({
    name: 'shared',
    lease: padded(COPIES),
    request: at + 1,
    holders: at === 0 ? 1 : 10_000,
  })),
  lock.command('release', 'admits 10,000 waiters', async (_, client) => {
    const found = await lock.ask<{ lock: { holders: { token: number }[] } }>(client, 'read', {
      name: 'shared',
    });
    return { name: 'shared', token: found.lock.holders[0]?.token };
  }),
];
