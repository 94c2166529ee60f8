/**
 * Writes the data that `stored-data.io.test.ts` opens. `node test/system/releases/store-data.ts COMMIT` builds the
 * commit and runs one of its nodes twice. The first run shuts down gracefully and leaves a state on disk; the second
 * run extends the log and is killed. A third run, on a new directory, writes the same records under continuous backup.
 * COMMIT must be release 0.13.0 or later.
 */

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import type { LogRange } from '../../../src/core/machine/features/backup/backup-requests.ts';
import type * as kvorum from '../../../src/index.ts';
import { BackupsClient } from '../../../src/operations/backup/backups-client.ts';
import { ticket, tickets } from '../../client/collection/fixture.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

type Library = typeof kvorum;

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** A TTL that is long enough, since log time does not advance while the data sits in the repository. */
const LONG_MS = 20 * DAY_MS;
const MEMBERS = [{ id: 1, address: '127.0.0.1:1' }];
const ANN = { name: 'ann', email: 'ann@example.org', password: 'correct horse' };
const BACKUP = { plan: 'nightly', everyMs: DAY_MS, lateMs: 2 * DAY_MS, schedule: 'every 1d at 03:00 UTC' };
const BACKUP_LOCATION = { host: 'h1', place: '/backups', file: 'a.kvorum' };
const RUN = { plan: 'nightly', slotMs: 1_000, tookMs: 20, ...BACKUP_LOCATION, bytes: 9, revision: 5 };
const FULL = {
  name: 'disk-full',
  subject: 'n1',
  severity: 'critical',
  text: 'it is full',
  waitMs: 0,
} as const;
const API = { service: 'api', id: 'a1', address: '10.0.0.9', port: 80, ttlMs: DAY_MS, host: 'h1' };
const HTTP_CHECK = { id: 'http', name: 'http', status: 'passing', output: '200' } as const;

/** Writes records of every state machine. */
async function fill(client: kvorum.Client, library: Library): Promise<void> {
  const { kv, shop, auth } = client;
  for (let key = 0; key < 40; key++) await kv.put(`key/${key}`, `value ${key}`);
  await kv.put('large', new Uint8Array(3_000).fill(7));
  await kv.delete('key/4');
  await client.past.keep({ ageMs: 365 * DAY_MS });
  const lease = await client.leases.grant({ ttlMs: LONG_MS, id: 17n });
  await kv.put('leased', 'ends with its lease', { lease });
  await kv.put('timed', 'ends by itself', { ttlMs: LONG_MS });
  const lock = await client.locks.mutex('report').lock({ ttlMs: LONG_MS, program: 'reporter' });
  await kv.put('fenced', 'by the holder', { fence: { lock: 'report', token: lock.token } });
  await client.locks.counter('visits').add(5);
  await client.queue('mails').send('to ann', { group: 'ann' });
  await client.queue('mails').send('to bob', { delayMs: LONG_MS });
  await client.quotas.set('key/', { keysMax: 100 });
  await auth.addRole('reader', { read: ['kv:key/'] });
  await auth.addUser('bob', { password: 'battery staple', roles: ['reader'] });
  await auth.createToken('bob', { label: 'a program' });
  await client.machine('kvorum-backup').command({ kind: 'plan', ...BACKUP });
  await client.machine('kvorum-backup').command({ kind: 'report', ...RUN });
  await client.machine('kvorum-hold').command({ kind: 'hold', member: 1, forMs: LONG_MS, reason: 'work' });
  await client.machine('kvorum-spare').command({ kind: 'offer', member: 2, afterMs: DAY_MS, dryRun: true });
  await client.alerts.report('watcher', [FULL], { ttlMs: HOUR_MS });
  await client.alerts.silence({ name: 'disk-full', forMs: LONG_MS, reason: 'a new disk comes' });
  await client.alerts.note({ name: 'restarted', subject: 'api', reason: 'it hung' });
  await client.gateway.apply({ routes: [] }, { base: 0, author: 'ann' });
  await client.registry.register({ ...API, checks: [HTTP_CHECK] });
  await shop.users.register(ANN);
  const { userId = 0 } = (await shop.users.login('ann', ANN.password)) ?? {};
  await shop.users.startSession({ name: 'ann', password: ANN.password, label: 'a laptop' });
  const added = await shop.products.add({ name: 'Mug', sku: 'mug-1', priceMinor: 450, stock: 10 });
  const { productId } = (added as { readonly product: { readonly productId: number } }).product;
  for (const quantity of [1, 2]) await shop.orders.place({ userId, lines: [{ productId, quantity }] });
  await shop.orders.openCart(userId, [{ productId, quantity: 3 }]);
  for (const number of [1, 2, 3]) await client.collection(tickets).insert(ticket(number));
  await startJobWithSteps(client, library);
}

/** Leaves a job with one completed step, which waits for a signal. Only commands can still make one. */
async function startJobWithSteps(client: kvorum.Client, { defineJob }: Library): Promise<void> {
  await client.job(defineJob('order')).send({});
  const [message] = await client.queue('order').receive();
  const delivery = { queue: 'order', id: message?.id, receipt: message?.receipt };
  const queues = client.machine('kvorum-queue');
  const value = Buffer.from('"receipt 17"');
  await queues.command({ kind: 'step', ...delivery, name: 'charge', state: 'done', value });
  await queues.command({ kind: 'wait', ...delivery, name: 'paid', timeoutMs: LONG_MS });
}

/** Changes some of the records again. */
async function change(client: kvorum.Client, { op }: Library): Promise<void> {
  const { kv, shop, queue } = { kv: client.kv, shop: client.shop, queue: client.queue('mails') };
  await kv.put('key/3', 'changed');
  await kv.delete('key/5');
  await client.txn().if('key/1', 'exists').do(op.put('both/a', '1'), op.put('both/b', '2')).commit();
  await queue.receive({ finishMs: LONG_MS });
  await queue.send('to eve');
  await client.locks.counter('visits').add(2);
  await client.auth.grant('bob', 'reader');
  const { orders } = await shop.orders.find();
  await shop.orders.pay(orders[0]?.orderId ?? 0, { paymentReference: 'invoice 17' });
  await client.collection(tickets).update('t2', { status: 'done' });
  await client.collection(tickets).delete('t3');
  await client.collection(tickets).insert(ticket(4));
  // Concurrent puts share one log entry.
  await Promise.all(['key/10', 'key/11', 'key/12'].map((key) => kv.put(key, 'batched')));
  await kv.put('late', 'after the restart');
}

/** Writes all records after the full backup, so that a restore must replay them from the log segments. */
async function backUp(client: kvorum.Client, library: Library, commit: string, to: string): Promise<void> {
  const { program } = await builtCommit(commit);
  const words = ['backup', 'run', '--to', to, '--continuous', '--endpoints', client.endpoints.join(',')];
  const shipper = spawn(process.execPath, [program, ...words], { stdio: 'inherit' });
  const range = async (): Promise<LogRange | undefined> =>
    (await new BackupsClient(client).list()).logRanges?.[0];
  try {
    await client.kv.put('early', 'in the full backup');
    await until('the full backup', async () => (await range())?.from);
    await fill(client, library);
    await change(client, library);
    const { revision } = await client.kv.range({ prefix: 'late' });
    await until('the last segment', async () => ((await range())?.to?.revision ?? 0) >= revision);
  } finally {
    shipper.kill('SIGTERM');
    await once(shipper, 'exit');
  }
}

/** @param path - the data directory; for the part `backups`, the destination of the backups */
async function run(commit: string, path: string, part: string | undefined): Promise<void> {
  const library = (await import((await builtCommit(commit)).library)) as Library;
  const { connect, nodeConfig, startNode } = library;
  const limits = { logSegmentBytes: 1 << 20 };
  // The backup process must reach the node at its member address.
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const nodeOptions =
    part === 'backups'
      ? { directory: temporaryDirectory(), members: [{ id: 1, address }] }
      : { directory: path, members: MEMBERS, listen: '127.0.0.1:0' };
  const node = await startNode(nodeConfig({ id: 1, clusterId: 'release', ...nodeOptions, limits }));
  const client = connect(node.address, { timeoutMs: 60_000 });
  if (part === 'backups') await backUp(client, library, commit, path);
  else await (part === 'first' ? fill : change)(client, library);
  if (part === 'second') process.kill(process.pid, 'SIGKILL');
  await node.stop();
  // The client is not closed, because closing would release its lock.
  process.exit();
}

/** Files that a node recreates. */
const OMITTED = /^lock-|LOCK$|LOG(\.old)?$|spare\.segment$/;

async function write(commit: string): Promise<void> {
  await builtCommit(commit);
  const [data, backups] = [temporaryDirectory(), temporaryDirectory()];
  const self = [fileURLToPath(import.meta.url), commit];
  execFileSync(process.execPath, [...self, data, 'first'], { stdio: 'inherit' });
  const { signal } = spawnSync(process.execPath, [...self, data, 'second'], { stdio: 'inherit' });
  if (signal !== 'SIGKILL') throw new Error('the second run failed');
  execFileSync(process.execPath, [...self, backups, 'backups'], { stdio: 'inherit' });
  pack(data, commit);
  pack(backups, `${commit}-backups`);
}

function pack(directory: string, archive: string): void {
  const found = readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort();
  const names = found.filter((name) => !OMITTED.test(name) && statSync(join(directory, name)).isFile());
  const files = names.map((name) => [name, readFileSync(join(directory, name)).toString('base64')]);
  const packed = gzipSync(JSON.stringify(Object.fromEntries(files)), { level: 9 });
  writeFileSync(join('test/system/releases', `${archive}.json.gz`), packed);
}

const [commit = '', path, part] = process.argv.slice(2);
await (path === undefined ? write(commit) : run(commit, path, part));
