/** The rule: a dry run changes nothing, and fails like the real command wherever the cluster's state refuses that. */

import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { z } from 'zod';
import type { Client } from '../../../src/client/client.ts';
import { toLeaseId } from '../../../src/client/lease/lease-id.ts';
import {
  DRY_RUN_COMMANDS_MAX,
  MACHINES_REQUESTS,
} from '../../../src/core/machine/root/versions/machines-requests.ts';
import { defineCollection } from '../../../src/index.ts';
import { readBackup } from '../../../src/node/backup/backup-file.ts';
import { clientOf } from '../../client/fixture.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { Shipping } from '../../operations/backup/shipping.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from '../../system/processes/process-cluster.ts';
import { allOptions } from '../all-options.ts';
import { accounts, writeMigrationFile } from '../commands/apps/migration-file.ts';
import { type Ended, run } from '../run-cli.ts';
import { RECIPIENT } from './flag-effects/command-lines.ts';

/** Commands that only a lack of permission, space or a leader refuses. */
const NEVER_REFUSED = [
  'auth disable',
  'auth rotate-secret',
  'cert revoke',
  'queue free-ids',
  'queue purge',
  'cluster replace',
];

/** The state machines whose records change only by commands. The others also work in the background, and the revision shows their commands. */
const HASHED = [
  'kv',
  'registry',
  ...['auth', 'backup', 'gateway', 'quota', 'secrets'].map((name) => `kvorum-${name}`),
];

const OK = 'ok';

/** A command line, and the error code that it gets after the lines before it. */
type Row = readonly [line: string, code: string];

const KEYS: readonly Row[] = [
  ['delete a --if-rev 1', 'CONDITION_FALSE'],
  ['delete missing', 'NOT_FOUND'],
  ['delete b missing', 'NOT_FOUND'],
  ['delete --prefix missing/', 'NOT_FOUND'],
  ['delete a', OK],
  ['export exported/ --prefix full/ --prune', 'NOT_FOUND'],
  ['export exported/ --prefix files/', OK],
  ['import over-quota.jsonl', 'NO_SPACE'],
  ['import leased.jsonl', OK],
  ['txn over-quota.txn', 'NO_SPACE'],
  ['txn false.txn', 'status 1'],
  ['txn puts.txn', OK],
  ['consul import over-quota.json', 'NO_SPACE'],
  ['consul import consul.json', OK],
  ['lease revoke 99', 'NOT_FOUND'],
  ['lease revoke 7', OK],
  ['lock break free', 'NOT_FOUND'],
  ['lock break held', OK],
  ['elect break free', 'NOT_FOUND'],
  ['elect break elected', OK],
  ['quota delete missing/', 'NOT_FOUND'],
  ['quota delete full/', OK],
  [`secret protect files/ ${RECIPIENT}`, OK],
  [`secret protect files/inner/ ${RECIPIENT}`, 'BAD_REQUEST'],
  ['history keep --age 1h', OK],
  ['history keep --prefix kvorum/ --revisions 1', 'BAD_REQUEST'],
  ['history keep --prefix kept/ --revisions 1', OK],
  ['history rollback b 999999', 'REVISION_FUTURE'],
  ['history rollback b 1', OK],
  ['history compact 999999', 'REVISION_FUTURE'],
  ['history compact 2', OK],
];

const ACCESS: readonly Row[] = [
  ['role add clerk --read kv:a', 'ROLE_EXISTS'],
  ['role add admin --read kv:a --replace', 'ROLE_FIXED'],
  ['role add new --include missing', 'UNKNOWN_ROLE'],
  ['role add new --read kv:a', OK],
  ['role revoke clerk --read kv:a', OK],
  ['role revoke clerk --read kv:missing', 'UNKNOWN_PERMISSION'],
  ['role delete clerk', 'ROLE_USED'],
  ['role delete missing', 'UNKNOWN_ROLE'],
  ['role delete new', OK],
  ['token delete 999999', 'UNKNOWN_TOKEN'],
  ['token delete TOKEN', OK],
  ['cert revoke ann', OK],
  ['user revoke missing clerk', 'UNKNOWN_USER'],
  ['user revoke ann clerk', OK],
  ['user disable missing', 'UNKNOWN_USER'],
  ['user disable ann', OK],
  ['user delete missing', 'UNKNOWN_USER'],
  ['user delete ann', OK],
  ['auth rotate-secret', OK],
  ['auth disable', OK],
];

const APPS: readonly Row[] = [
  ['collection import people same-mail.jsonl', 'DUPLICATE'],
  ['collection import people twice.jsonl', 'DUPLICATE'],
  ['collection import people people.jsonl', OK],
  ['collection import fresh people.jsonl --key-field id', OK],
  ['collection update-many people id --set {"mail":"same"}', 'DUPLICATE'],
  ['collection update-many people id --set {"age":1}', OK],
  ['collection delete people missing', 'NOT_FOUND'],
  ['collection delete people ann', OK],
  ['collection delete-many people missing', 'INDEX_UNKNOWN'],
  ['collection delete-many people id', OK],
  ['collection drop people --index missing', 'INDEX_UNKNOWN'],
  ['collection drop people --index byMail', OK],
  ['collection drop people', OK],
  ['queue return mails missing', 'NOT_FOUND'],
  ['queue return mails', OK],
  ['queue purge mails', OK],
  ['queue cancel mails 999999', 'NOT_FOUND'],
  ['queue cancel mails first', OK],
  ['queue delete mails missing', 'NOT_FOUND'],
  ['queue delete mails --schedule', 'NOT_FOUND'],
  ['queue delete mails second', OK],
  ['queue free-ids mails --older-than 1h', OK],
  ['service add api 127.0.0.1:1 --id one --ttl 1h', OK],
  ['service add api 127.0.0.1:1 --ttl 1ms', 'BAD_REQUEST'],
  ['service drain api missing', 'NOT_FOUND'],
  ['service drain api one', OK],
  ['service delete api missing', 'NOT_FOUND'],
  ['service delete api one', OK],
  ['gateway apply gateway.yaml --if-rev 7', 'BASE_CHANGED'],
  ['gateway apply gateway.yaml', OK],
  ['gateway rollback 999999', 'NOT_FOUND'],
  ['gateway rollback 1', OK],
  ['gateway rotate-keys', 'NO_SPACE'],
  ['quota delete kvorum/', OK],
  ['gateway rotate-keys', OK],
  [`alert silence all --reason ${'x'.repeat(2_000)}`, 'BAD_REQUEST'],
  ['alert silence all', OK],
  ['shop product delete tea', 'PRODUCT_IN_USE'],
  ['shop product import invalid.csv', 'LIST_INVALID'],
  ['shop product import products.csv', OK],
  ['shop user delete missing', 'NOT_FOUND'],
  ['shop order cancel 999999', 'UNKNOWN_ORDER'],
  ['shop order cancel ORDER', OK],
  ['shop order cancel ORDER', 'ALREADY_CANCELLED'],
  ['shop product delete tea', OK],
  ['shop order archive --to missing --older-than 0s', 'CONFIG_INVALID'],
  ['shop order archive --to archive --older-than 0s', OK],
  ['erase --shop-user USER', 'BAD_USAGE'],
  ['shop user delete ada', OK],
  ['erase', OK],
];

const BACKUPS: readonly Row[] = [
  ['backup restore saved.backup --prefix p/', 'NO_SPACE'],
  ['backup restore saved.backup --prefix p/ --exact', 'NO_SPACE'],
  ['backup undo --prefix p/ --revisions WINDOW', 'RESTORE_CONFLICT'],
  ['quota delete p/', OK],
  ['backup undo --prefix p/ --revisions WINDOW', OK],
  ['backup restore saved.backup --prefix p/ --overwrite', OK],
  ['backup prune --plan missing', 'BAD_USAGE'],
  ['backup prune --to backups --keep-daily 1', OK],
  ['backup unplan missing', 'NOT_FOUND'],
  ['backup unplan', OK],
];

const MIGRATIONS: readonly Row[] = [
  ['migrate NEGATIVE', 'MIGRATION_FAILED'],
  ['collection delete accounts 1', OK],
  ['migrate NEGATIVE', OK],
  ['migrate swap.mjs', OK],
  ['migrate same.mjs', 'MIGRATION_FAILED'],
];

const ETCD: readonly Row[] = [
  ['etcd import etcd.db --continue', 'NO_SPACE'],
  ['quota delete ', OK],
  ['etcd import etcd.db --continue', OK],
];

/** For three voters, of which DEAD is down, and the learners 4 and 5. */
const MEMBERS: readonly Row[] = [
  ['member delete 22', 'MEMBER_UNKNOWN'],
  ['member delete FOLLOWER', 'QUORUM_AT_RISK'],
  ['cluster delete 1 2 3 4 5', 'BAD_USAGE'],
  ['cluster delete FOLLOWER', 'QUORUM_AT_RISK'],
  ['member promote FOLLOWER', 'CHANGE_INVALID'],
  ['member replace 22 4', 'MEMBER_UNKNOWN'],
  ['member replace DEAD FOLLOWER', 'CHANGE_INVALID'],
  ['recover FOLLOWER_DIRECTORY', 'DIRECTORY_LOCKED'],
  ['member spare FOLLOWER', 'NOT_FOUND'],
  ['member spare 4 --off', 'NOT_FOUND'],
  ['member spare 4 --report-only', OK],
  ['member spare 4 --off', OK],
  ['member replace DEAD 4', OK],
  ['cluster replace 5', OK],
  ['member promote 6', OK],
  ['member delete 6', OK],
  ['cluster delete 4', OK],
  ['recover DEAD_DIRECTORY', OK],
];

const people = defineCollection('people', {
  schema: z.object({ id: z.string(), mail: z.string(), age: z.number().optional() }),
  key: 'id',
  indexes: { byMail: { on: ['mail'], unique: true } },
});

interface Setting {
  readonly client: Client;
  readonly endpoints: readonly string[];
  readonly cwd: string;
}

test('the rows cover every command that has a dry run, with accepted and with refused input', async () => {
  const flags = (await allOptions()).map(({ flag }) => flag).filter((flag) => flag.endsWith(' --dry-run'));
  const commands = flags.map((flag) => flag.split(' ').slice(1, -1).join(' '));
  const rows = [KEYS, ACCESS, APPS, BACKUPS, MIGRATIONS, ETCD, MEMBERS].flat();
  const lacking = (isWanted: (code: string) => boolean): readonly string[] =>
    commands
      .filter((name) => !rows.some(([line, code]) => `${line} `.startsWith(`${name} `) && isWanted(code)))
      .sort();
  expect(lacking((code) => code === OK)).toEqual([]);
  expect(lacking((code) => code !== OK)).toEqual(NEVER_REFUSED.toSorted());
});

test('dry runs agree with the commands on keys', async () => {
  await using cluster = await InProcessCluster.start(1);
  const setting = settingOf(cluster, {
    'over-quota.jsonl': jsonLines(['full/1', 'full/2', 'full/3'].map((key) => ({ key, value: '' }))),
    'leased.jsonl': jsonLines([{ key: 'c', value: '', lease: '7', leaseTtlMs: 600_000 }]),
    'over-quota.txn': '\nput full/4 v\n',
    'false.txn': 'exists("missing")\n\nput d v\n',
    'puts.txn': `\n${Array.from({ length: 100 }, (_, at) => `put many/${at} v\n`).join('')}`,
    'over-quota.json': JSON.stringify([{ key: 'full/5', flags: 0, value: 'dg==' }]),
    'consul.json': JSON.stringify(['e', 'f'].map((key) => ({ key, flags: 3, value: 'dg==' }))),
  });
  const { kv, quotas, leases } = setting.client;
  for (const key of ['first', 'a', 'b', 'files/a']) await kv.put(key, 'v');
  await quotas.set('full/', { keysMax: 2 });
  const lease = toLeaseId((await leases.grant({ ttlMs: 600_000 })).id);
  for (const name of ['held', 'elected'])
    await setting.client
      .machine('kvorum-lock')
      .command({ kind: 'acquire', name, lease, request: 1, holders: 1 });
  await compare(KEYS, setting);
});

test('dry runs agree with the commands on users and roles', async () => {
  await using cluster = await InProcessCluster.start(1);
  const setting = settingOf(cluster);
  const { auth } = setting.client;
  await auth.addRole('clerk', { read: ['kv:a'] });
  await auth.addUser('ann', { roles: ['clerk'] });
  await auth.createToken('ann');
  await compare(ACCESS, setting, { TOKEN: (await auth.tokens())[0]?.id });
});

test('dry runs agree with the commands of the apps', async () => {
  await using cluster = await InProcessCluster.start(1);
  const setting = settingOf(cluster, {
    'same-mail.jsonl': jsonLines([{ id: 'cy', mail: 'ann' }]),
    'twice.jsonl': jsonLines(['di', 'ed'].map((id) => ({ id, mail: 'shared' }))),
    'people.jsonl': jsonLines([{ id: 'cy', mail: 'cy' }]),
    'gateway.yaml': 'routes:\n  - name: api\n    path: /api/*\n    to: api\n',
    'invalid.csv': 'sku,name,price,stock\nmug,Mug,much,1\n',
    'products.csv': 'sku,name,price,stock\nmug,Mug,1.00,1\n',
  });
  const { client, cwd } = setting;
  mkdirSync(join(cwd, 'archive'));
  await client.collection(people).insertMany(['ann', 'bob'].map((id) => ({ id, mail: id })));
  for (const id of ['first', 'second']) await client.queue('mails').send('', { id });
  await client.quotas.set('kvorum/', { keysMax: 1 });
  const { products, users, orders } = client.shop;
  const { product } = done(await products.add({ name: 'Tea', sku: 'tea', priceMinor: 100, stock: 9 }));
  const { user } = done(
    await users.register({ name: 'ada', email: 'ada@example.org', password: 'a long enough secret' }),
  );
  const { order } = done(
    await orders.place({ userId: user.userId, lines: [{ productId: product.productId, quantity: 1 }] }),
  );
  await compare(APPS, setting, { ORDER: order.orderId, USER: user.userId });
});

test('dry runs agree with restores and undos', async () => {
  await using cluster = await InProcessCluster.start(1);
  const setting = settingOf(cluster);
  const { client, cwd } = setting;
  mkdirSync(join(cwd, 'backups'));
  const shipping = new Shipping(client, join(cwd, 'backups'));
  await shipping.based(1);
  for (const key of ['p/1', 'p/2']) await client.kv.put(key, 'v');
  expect(await run(['backup', 'save', 'saved.backup'], setting)).toMatchObject({ status: 0 });
  await client
    .machine('kvorum-backup')
    .command({ kind: 'plan', plan: 'main', schedule: 'every 1h', everyMs: 3_600_000, lateMs: 0 });
  await client.kv.deleteRange({ prefix: 'p/' });
  const { revision } = await client.kv.read('p/1');
  await client.quotas.set('p/', { keysMax: 1 });
  await shipping.put('shipped');
  // The locks of its backups would change the revision.
  await shipping.stop();
  await compare(BACKUPS, setting, { WINDOW: `${revision}-${revision}` });
});

test('dry runs agree with migrations', async () => {
  await using cluster = await InProcessCluster.start(1);
  const setting = settingOf(cluster, {
    'swap.mjs': mailMigration('001-swap', "old.id === 'ann' ? 'bob' : 'new'"),
    'same.mjs': mailMigration('002-same', "'same'"),
  });
  await setting.client.collection(accounts).insertMany([1, -2].map((cents, id) => ({ id, cents })));
  await setting.client.collection(people).insertMany(['ann', 'bob'].map((id) => ({ id, mail: id })));
  await compare(MIGRATIONS, setting, { NEGATIVE: writeMigrationFile() });
});

test('a dry run agrees with the import of an etcd snapshot', async () => {
  await using cluster = await InProcessCluster.start(1);
  const snapshot = gunzipSync(readFileSync(new URL('../../apps/etcd/etcd-3.4.db.gz', import.meta.url)));
  const setting = settingOf(cluster, { 'etcd.db': snapshot });
  await setting.client.quotas.set('', { keysMax: 1 });
  await compare(ETCD, setting);
});

test('dry runs agree with the changes of the members', async () => {
  await using cluster = await ProcessCluster.start(3);
  const { directory } = cluster.local;
  const setting = {
    client: clientOf(cluster.endpoints),
    endpoints: cluster.endpoints,
    cwd: temporaryDirectory(),
  };
  for (const role of [['--learner'], ['--spare', '1h']])
    expect(await run(['cluster', 'add', ...role, '--dir', directory.path])).toMatchObject({ status: 0 });
  const leader = await cluster.leader();
  const [DEAD = 0, FOLLOWER = 0] = [1, 2, 3].filter((id) => id !== leader);
  await cluster.local.kill(DEAD);
  const { members, spares } = setting.client;
  await until('the leader misses the node', async () =>
    (await members.list()).members.some(
      ({ id, progress }) => id === DEAD && progress?.recentlyActive === false,
    ),
  );
  const rows = MEMBERS.map(([line, code]): Row => [line.replace(/^cluster .*/, '$& --dir CLUSTER'), code]);
  const [DEAD_DIRECTORY, FOLLOWER_DIRECTORY] = [DEAD, FOLLOWER].map((id) => directory.dataPath(id));
  const words = { DEAD, FOLLOWER, DEAD_DIRECTORY, FOLLOWER_DIRECTORY, CLUSTER: directory.path };
  const replaced = MEMBERS.findIndex(([line]) => line.startsWith('cluster replace')) + 1;
  await compare(rows.slice(0, replaced), setting, words);
  expect((await spares.list()).spares).toEqual([{ id: 6, afterMs: 3_600_000, dryRun: false }]);
  await compare(rows.slice(replaced), setting, words);
});

test('a reader gets the refusals of a dry run, and a user without any permission gets a warning', async () => {
  await using cluster = await InProcessCluster.start(1);
  const setting = settingOf(cluster);
  const { auth, kv } = setting.client;
  await kv.put('first', 'v');
  await kv.put('a', 'v');
  await auth.addRole('reader', { read: ['kv:a', 'cluster:auth', 'cluster:members'] });
  await auth.addRole('narrow', { read: ['kv:a'] });
  const tokenOf = async (name: string, roles: readonly string[]): Promise<string> => {
    await auth.addUser(name, { roles });
    return done(await auth.createToken(name)).token;
  };
  const [reader, narrow] = [await tokenOf('ann', ['reader']), await tokenOf('bob', ['narrow'])];
  await tokenOf('root', ['admin']);
  await auth.setMode('on');
  const dryRun = (token: string, line: string): Promise<Ended> =>
    run([...line.split(' '), '--dry-run'], { ...setting, env: { KVORUM_TOKEN: token } });
  expect(await dryRun(reader, 'delete a')).toMatchObject({
    status: 0,
    stderr: 'This was a dry run: nothing was changed.\n',
  });
  expect(codeOf(await dryRun(reader, 'delete a --if-rev 1'))).toBe('CONDITION_FALSE');
  expect(codeOf(await dryRun(reader, 'role delete narrow'))).toBe('ROLE_USED');
  expect(codeOf(await dryRun(reader, 'member delete 22'))).toBe('MEMBER_UNKNOWN');
  for (const line of ['user revoke missing narrow', 'member delete 22', 'history compact 999999'])
    expect(await dryRun(narrow, line)).toMatchObject({
      status: 0,
      stderr: expect.stringMatching(/could not check: .*bob may not/),
    });
});

test('a dry run with too many writes says how many it has checked', async () => {
  await using cluster = await InProcessCluster.start(1);
  const keys = Array.from({ length: DRY_RUN_COMMANDS_MAX + 1_000 }, (_, at) => ({
    key: `k/${at}`,
    value: '',
  }));
  const setting = settingOf(cluster, { 'keys.jsonl': jsonLines(keys) });
  expect(await run(['import', 'keys.jsonl', '--keep', '--dry-run'], setting)).toMatchObject({
    status: 0,
    stderr: expect.stringMatching(/it is too large, and the check ended after \d+ writes/),
  });
  expect(await setting.client.kv.count({ prefix: 'k/' })).toBe(0);
});

function settingOf(
  { endpoints }: InProcessCluster,
  files: Readonly<Record<string, string | Buffer>> = {},
): Setting {
  const cwd = temporaryDirectory();
  for (const [name, content] of Object.entries(files)) writeFileSync(join(cwd, name), content);
  return { client: clientOf(endpoints), endpoints, cwd };
}

test('a node checks only the commands that fit into a dry run', async () => {
  await using cluster = await InProcessCluster.start(1);
  const put = { machine: 'kv', body: { kind: 'put', key: 'a', value: new Uint8Array(1_000_000) } };
  const commands = Array.from({ length: 7 }, () => put);
  const { result } = await settingOf(cluster)
    .client.machine(MACHINES_REQUESTS)
    .query({ kind: 'dry-run', commands });
  expect(result).toMatchObject({ outcomes: { length: 2 } });
});

/** Runs each line as a dry run, and then for real. */
async function compare(
  rows: readonly Row[],
  setting: Setting,
  words: Readonly<Record<string, number | string | undefined>> = {},
): Promise<void> {
  const state = async (): Promise<unknown> => {
    const { members } = await setting.client.members.list();
    const { spares } = await setting.client.spares.list();
    return [
      (await setting.client.kv.read('any')).revision,
      members.map(({ id, role }) => [id, role]),
      // The leader removes the offers of former learners in the background.
      spares.filter((spare) => members.some(({ id, role }) => id === spare.id && role === 'learner')),
      await hashesOf(setting),
      filesIn(setting.cwd),
    ];
  };
  for (const [line, code] of rows) {
    const args = line.split(' ').map((word) => String(words[word] ?? word));
    const before = await state();
    const dry = await run([...args, '--dry-run'], setting);
    expect([line, await state()]).toEqual([line, before]);
    const real = await run(/^(?:migrate|export) /.test(line) ? args : [...args, '--yes'], setting);
    const output = `${line}\ndry run: ${dry.stderr}\nreal: ${real.stderr}`;
    expect.soft([codeOf(dry), codeOf(real), dry.status], output).toEqual([code, code, real.status]);
    expect.soft(dry.stderr, output).not.toContain('could not check');
  }
}

/** Returns a hash of each state machine's records. */
async function hashesOf({ client }: Setting): Promise<Readonly<Record<string, string>>> {
  const { members } = await client.members.list();
  const leader = (await client.statusAll()).find(
    (node) => 'status' in node && node.status?.role === 'leader',
  );
  const response = await fetch(`http://${leader?.endpoint ?? members[0]?.address}/backup`, {
    method: 'POST',
  });
  const hashes: Record<string, string> = {};
  for await (const part of (await readBackup(response.body!)).records())
    for (const { key, encoded } of part) {
      const [name = ''] = key.split('/', 1);
      // A backup has a random value in place of the cluster's secret.
      if (!HASHED.includes(name) || key === 'kvorum-auth/secret') continue;
      hashes[name] = createHash('sha256')
        .update(hashes[name] ?? '')
        .update(key)
        .update(encoded)
        .digest('hex');
    }
  return hashes;
}

function filesIn(directory: string): readonly string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => {
    const { size, mtimeMs } = statSync(join(directory, name));
    return `${name} ${size} ${mtimeMs}`;
  });
}

function codeOf({ status, stderr }: Ended): string {
  if (status === 0) return OK;
  return /^error: [^]*?\(([A-Z_]+)\)/m.exec(stderr)?.[1] ?? `status ${status}`;
}

/** Returns a module whose migration sets each person's unique `mail` to the result of this expression. */
function mailMigration(name: string, mail: string): string {
  return `import { z } from '${import.meta.resolve('zod')}';
    import { defineCollection, defineMigration } from '${new URL('../../../dist/package/index.js', import.meta.url).href}';
    const schema = z.object({ id: z.string(), mail: z.string() });
    const collection = defineCollection('people', { schema, key: 'id', indexes: { byMail: { on: ['mail'], unique: true } } });
    export default [defineMigration('${name}', { collection, rewrite: (old) => ({ ...old, mail: ${mail} }) })];`;
}

function jsonLines(values: readonly object[]): string {
  return values.map((value) => `${JSON.stringify(value)}\n`).join('');
}

function done<Result extends { readonly kind: string }>(
  result: Result,
): Exclude<Result, { readonly kind: 'refused' }> {
  expect(result.kind).not.toBe('refused');
  return result as Exclude<Result, { readonly kind: 'refused' }>;
}
