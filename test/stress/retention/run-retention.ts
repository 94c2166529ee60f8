import { type ChildProcess, fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, statSync, watch } from 'node:fs';
import { join } from 'node:path';
import { programPath } from '../../../cluster/spawn-process.ts';
import { archiveOrders } from '../../../src/apps/shop/archive/archive-run.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import type { ShopReply } from '../../../src/client/shop/shop-channel.ts';
import type { Order, OrderPosition } from '../../../src/core/machine/features/shop/shop-types.ts';
import { DAY_MS } from '../../../src/lib/base/time-units.ts';
import { DESTINATION_MARKER } from '../../../src/lib/files/mounted-disk.ts';
import type { NodeUsage, TimeLapseRequest, TimeLapseSettings } from './time-lapse-node.ts';

export interface RetentionOptions {
  /** Directory for the node's data and the archive. */
  readonly path: string;
  readonly port: number;
  readonly orders: number;
  readonly days: number;
  readonly keptDays: number;
  /** Number of days whose orders are placed at once, and after which the archive runs. */
  readonly stepDays: number;
  readonly stateBytesMax: number;
  /** Number of times that `kvorum shop order archive` is killed while it writes. */
  readonly kills: number;
  readonly onSample: (sample: Sample) => void;
}

export interface Sample extends NodeUsage {
  readonly day: number;
  readonly diskBytes: number;
}

export interface RetentionResult {
  readonly archived: number;
  readonly inStore: number;
  readonly samples: readonly Sample[];
  /** Violations of "each order is in the store or in the archive, once", and of the stock's counters. */
  readonly problems: readonly string[];
}

const SKU = 'mug';
const SAMPLES = 36;
const CALL = { timeoutMs: 120_000 };
const CONCURRENCY = 256;
/** The steps of an archive file, at which the command is killed in turn. */
const KILL_POINTS = ['.draft', '.pending', '.jsonl'];

/** Runs a shop on a real node whose clocks skip from day to day, and archives its old orders after each step. */
export async function runRetention(options: RetentionOptions): Promise<RetentionResult> {
  mkdirSync(join(options.path, 'archive'));
  return withTimeLapseNode(options, (node, address) => runShop(options, node, address));
}

/** Runs a node, whose clocks `ask` moves forward, for the duration of `run`. */
export async function withTimeLapseNode<Result>(
  options: Pick<RetentionOptions, 'path' | 'port' | 'days' | 'stepDays' | 'stateBytesMax'>,
  run: (node: ChildProcess, address: string) => Promise<Result>,
): Promise<Result> {
  const { path, port, days, stepDays, stateBytesMax } = options;
  const address = `127.0.0.1:${port}`;
  const behindMs = (days + stepDays) * DAY_MS;
  const settings: TimeLapseSettings = { directory: join(path, 'node'), address, stateBytesMax, behindMs };
  const node = fork(join(import.meta.dirname, 'time-lapse-node.ts'), [JSON.stringify(settings)], {
    execArgv: ['--expose-gc'],
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  const exited = once(node, 'exit');
  const failed = exited.then(() => Promise.reject(new Error('the node has exited')));
  try {
    return await Promise.race([failed, once(node, 'message').then(() => run(node, address))]);
  } finally {
    node.kill('SIGKILL');
    await exited;
  }
}

async function runShop(
  options: RetentionOptions,
  node: ChildProcess,
  address: string,
): Promise<RetentionResult> {
  const { path, orders, days, keptDays, stepDays, kills } = options;
  const steps = Math.ceil(days / stepDays);
  const isDue = (step: number, count: number): boolean =>
    Math.floor((step * count) / steps) > Math.floor(((step - 1) * count) / steps);
  const placed: number[] = [];
  const samples: Sample[] = [];
  const userId = await openShop(address, orders);
  let killed = 0;
  for (let step = 1; step <= steps; step++) {
    const collects = isDue(step, SAMPLES);
    const usage = await ask(node, { advanceMs: stepDays * DAY_MS, collects });
    if (collects) {
      const sample = { ...usage, day: step * stepDays, diskBytes: sizeOf(join(path, 'node')) };
      samples.push(sample);
      options.onSample(sample);
    }
    // No connection or session survives the skipped time.
    await using client = connect([address], CALL);
    await sell(client, userId, Math.round((step * orders) / steps), placed);
    const run = {
      client,
      call: CALL,
      directory: join(path, 'archive'),
      beforeWallMs: usage.wallMs - keptDays * DAY_MS,
    };
    if (isDue(step, kills)) await killArchive(options, address, run.beforeWallMs, killed++);
    await archiveOrders(run);
  }
  await using client = connect([address], CALL);
  return { samples, ...(await audit(client, join(path, 'archive'), placed)) };
}

/** Moves the node's clocks forward, and returns its usage. */
export async function ask(node: ChildProcess, request: TimeLapseRequest): Promise<NodeUsage> {
  node.send(request);
  const [usage] = (await once(node, 'message')) as [NodeUsage];
  return usage;
}

/** Adds the product and the customer. Returns the customer's id. */
async function openShop(address: string, stock: number): Promise<number> {
  await using client = connect([address], CALL);
  await client.shop.products.add({ sku: SKU, name: 'Mug', priceMinor: 100, stock });
  const reply = await client.shop.users.register({
    name: 'ada',
    email: 'ada@example.org',
    password: 'correct horse',
  });
  if (reply.kind === 'refused') throw new Error(reply.message);
  return reply.user.userId;
}

/** Places, pays and confirms orders until there are `total`, and adds their ids to `placed`. */
async function sell(
  { shop: { orders } }: Client,
  userId: number,
  total: number,
  placed: number[],
): Promise<void> {
  const address = { name: 'Ada Lovelace', street: '12 St James Square', city: 'London' };
  const sellOne = async (): Promise<number> => {
    const { orderId } = orderOf(await orders.place({ userId, lines: [{ sku: SKU, quantity: 1 }], address }));
    const payment = {
      provider: 'card',
      reference: `r${orderId}`,
      amountMinor: 100,
      state: 'captured',
    } as const;
    orderOf(
      await orders.recordPayment(
        orderId,
        payment,
        orderId % 10 === 0 ? { idempotencyKey: payment.reference } : {},
      ),
    );
    return orderOf(await orders.confirm(orderId)).orderId;
  };
  while (placed.length < total)
    placed.push(
      ...(await Promise.all(Array.from({ length: Math.min(CONCURRENCY, total - placed.length) }, sellOne))),
    );
}

function orderOf(reply: ShopReply<'order'>): Order {
  if (reply.kind === 'refused') throw new Error(reply.message);
  return reply.order;
}

/** Runs the real command, and kills it as soon as its first file reaches one of the `KILL_POINTS`. */
async function killArchive(
  { path }: RetentionOptions,
  address: string,
  beforeWallMs: number,
  turn: number,
): Promise<void> {
  const directory = join(path, 'archive');
  const flags = ['--to', directory, '--before', new Date(beforeWallMs).toISOString(), '--endpoints', address];
  const args = [programPath(), 'shop', 'order', 'archive', ...flags, '--timeout', '2m', '--quiet', '--yes'];
  const command = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'inherit'] });
  const watcher = watch(directory, (_, name) => {
    if (name?.endsWith(KILL_POINTS[turn % KILL_POINTS.length] ?? '') === true) command.kill('SIGKILL');
  });
  const [status] = (await once(command, 'exit')) as [number | null];
  watcher.close();
  if (status !== null && status !== 0) throw new Error(`the archive command exited with status ${status}`);
}

async function audit(
  { shop }: Client,
  directory: string,
  placed: readonly number[],
): Promise<Omit<RetentionResult, 'samples'>> {
  const names = readdirSync(directory).filter((name) => name !== DESTINATION_MARKER);
  const problems = names.filter((name) => !name.endsWith('.jsonl')).map((name) => `${name} is left over`);
  const found = names.flatMap((name) =>
    readFileSync(join(directory, name), 'utf8')
      .trimEnd()
      .split('\n')
      .map((line) => (JSON.parse(line) as Order).orderId),
  );
  const archived = found.length;
  let after: OrderPosition | undefined;
  do {
    const page = await shop.orders.find({}, { after });
    found.push(...page.orders.map(({ orderId }) => orderId));
    after = page.next;
  } while (after !== undefined);
  const distinct = new Set(found);
  const lost = placed.filter((orderId) => !distinct.has(orderId));
  if (lost.length > 0) problems.push(`${lost.length} orders are lost, such as ${lost[0]}`);
  if (distinct.size < found.length) problems.push(`${found.length - distinct.size} orders exist twice`);
  const { totals } = await shop.orders.archives();
  if (totals.orders !== archived || totals.files !== names.length)
    problems.push(`the cluster counts ${totals.orders} orders in ${totals.files} files`);
  for await (const { stock, reserved, sold } of shop.products.list())
    if (stock !== 0 || reserved !== 0 || sold !== placed.length)
      problems.push(`the product has stock ${stock}, reserved ${reserved}, sold ${sold}`);
  return { archived, inStore: found.length - archived, problems };
}

function sizeOf(directory: string): number {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return names.reduce(
    (sum, name) => sum + (statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0),
    0,
  );
}

/** Returns the peak of a measure in the last third of a run, divided by its peak in the middle third. */
export function growthOf(samples: readonly Sample[], measure: keyof Sample): number {
  const values = samples.map((sample) => sample[measure]);
  const third = Math.floor(values.length / 3);
  return Math.max(...values.slice(-third)) / Math.max(...values.slice(third, -third));
}
