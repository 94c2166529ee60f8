/**
 * One run of `kvorum shop order archive`. For each batch of orders it writes a pending file, reads it back, and asks
 * the cluster to delete exactly the orders that it read. The cluster's decision is atomic and final, and it repeats it
 * when asked again. So a run completes the pending files of an interrupted run in the same way as its own.
 */

import { hostname } from 'node:os';
import { dirname, resolve } from 'node:path';
import type { Client } from '../../../client/client.ts';
import type { CallOptions } from '../../../client/options.ts';
import { isSettled } from '../../../core/machine/features/shop/money.ts';
import { ARCHIVE_ORDERS_MAX } from '../../../core/machine/features/shop/shop-limits.ts';
import type { ArchiveFile, Order, OrderPosition } from '../../../core/machine/features/shop/shop-types.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import { requireDirectory, requireMounted } from '../../../lib/files/mounted-disk.ts';
import { ArchiveDirectory, type PendingFile } from './archive-directory.ts';

export interface ArchiveRunOptions {
  readonly client: Client;
  readonly call: CallOptions;
  /** Path of the archive's directory. */
  readonly directory: string;
  /** Orders without activity since this time are archived, in ms since 1970. */
  readonly beforeWallMs: number;
  /** Called for each file that has become part of the archive. */
  readonly onFile?: (file: ArchiveFile) => void;
}

/** A pending file that only an operator can decide about. */
export interface UndecidedFile {
  readonly path: string;
  readonly reason: string;
}

export interface ArchiveReport {
  /** Number of orders that were archived. */
  readonly archived: number;
  /** Number of files that became part of the archive. */
  readonly files: number;
  /** Number of old orders that stay in the store, because they are not settled or had later activity. */
  readonly kept: number;
  readonly undecided: readonly UndecidedFile[];
}

/** Number of times that the same batch is selected again because its orders changed while it was written. */
const CONFLICTS_MAX = 10;

/** The orders for one archive file. */
export interface Selection {
  readonly orders: readonly Order[];
  /** Number of old orders that were skipped, because they are not settled or had later activity. */
  readonly kept: number;
  /** Where the next selection starts; undefined after the last one. */
  readonly next: OrderPosition | undefined;
}

/** Completes the files of interrupted runs, and then archives all orders that are old enough. */
export async function archiveOrders(options: ArchiveRunOptions): Promise<ArchiveReport> {
  await requireArchiveDirectory(options);
  const directory = new ArchiveDirectory(options.directory, await clusterIdOf(options));
  return new ArchiveRun(options, directory).run();
}

/** Throws StoreError CONFIG_INVALID if the directory is missing, or its disk is not mounted. */
export async function requireArchiveDirectory(
  destination: ArchiveDestination,
  how: { readonly isDryRun?: boolean } = {},
): Promise<void> {
  await requireDirectory(destination.directory);
  await requireMounted(destination.directory, () => hasArchivedTo(destination), how);
}

/** Whether the cluster lists an archive file that this host wrote to the directory. */
async function hasArchivedTo({ client, call, directory }: ArchiveDestination): Promise<boolean> {
  for (let after = 0; ;) {
    const { files, more } = await client.shop.orders.archives({}, { ...call, after });
    if (files.some(({ host, path }) => host === hostname() && dirname(path) === resolve(directory)))
      return true;
    if (!more) return false;
    after = files.at(-1)?.sequence ?? after;
  }
}

type ArchiveDestination = Pick<ArchiveRunOptions, 'client' | 'call' | 'directory'>;

class ArchiveRun {
  readonly #options: ArchiveRunOptions;
  readonly #directory: ArchiveDirectory;
  readonly #report = { archived: 0, files: 0, kept: 0, undecided: [] as UndecidedFile[] };

  constructor(options: ArchiveRunOptions, directory: ArchiveDirectory) {
    this.#options = options;
    this.#directory = directory;
  }

  async run(): Promise<ArchiveReport> {
    const { client, call } = this.#options;
    for (const file of await this.#directory.recover()) await this.#complete(file);
    const { currency } = await client.shop.settings(call);
    let after: OrderPosition | undefined;
    do after = await this.#archiveBatch(after, currency);
    while (after !== undefined);
    return this.#report;
  }

  /** Archives the next batch, and returns where the following one starts. */
  async #archiveBatch(
    after: OrderPosition | undefined,
    currency: string,
  ): Promise<OrderPosition | undefined> {
    const { client, call, beforeWallMs } = this.#options;
    let firstId: number | undefined;
    for (let conflicts = 0; conflicts < CONFLICTS_MAX; conflicts++) {
      const { orders, kept, next } = await selectOrders(client, beforeWallMs, after, call);
      // Losing a batch to another run is progress, not a conflict.
      if (orders[0]?.orderId !== firstId) conflicts = 0;
      firstId = orders[0]?.orderId;
      if (
        orders.length > 0 &&
        !(await this.#store(orders.map((order) => JSON.stringify({ ...order, currency }))))
      )
        continue;
      this.#report.kept += kept;
      return next;
    }
    const message = `the orders from ${firstId} on changed during each of ${CONFLICTS_MAX} attempts to archive them`;
    throw new OperationError('CHANGED', message, 'Run the command again later.');
  }

  /** Writes and completes a file. Returns whether its orders are now archived. */
  async #store(lines: readonly string[]): Promise<boolean> {
    const file = await this.#directory.write(lines);
    if (file === undefined) return false;
    const outcome = await this.#complete(file);
    if (outcome !== 'corrupt') return outcome === 'archived';
    const message = `${file.pendingPath} differs from what was just written, so its orders stay in the store`;
    throw new StoreError('DISK_FAILED', message, { advice: 'Check the disk, and delete the file.' });
  }

  /** Verifies a pending file, and publishes or discards it as the cluster decides. */
  async #complete(file: PendingFile): Promise<'archived' | 'not-archived' | 'corrupt'> {
    const { client, call, onFile } = this.#options;
    const { fileId, sha256, path } = file;
    if (!this.#directory.isOwn(fileId)) return this.#leave(file, 'it was written for another cluster');
    const orders = await this.#directory.read(file);
    if (orders === 'missing') return 'not-archived';
    if (orders === 'corrupt') {
      this.#leave(file, 'it does not match its checksum');
      return 'corrupt';
    }
    const reply = await client.shop.orders.archive({ fileId, sha256, path, host: hostname() }, orders, call);
    if (reply.kind === 'refused') {
      if (reply.reason !== 'changed') return this.#leave(file, reply.message);
      await this.#directory.discard(file);
      return 'not-archived';
    }
    await this.#directory.publish(file);
    this.#report.archived += reply.file.count;
    this.#report.files++;
    onFile?.({ ...reply.file, path });
    return 'archived';
  }

  #leave({ pendingPath }: PendingFile, reason: string): 'not-archived' {
    this.#report.undecided.push({ path: pendingPath, reason });
    return 'not-archived';
  }
}

async function clusterIdOf({ client, call }: ArchiveRunOptions): Promise<string> {
  // This also fails, before any file is written, if the user may not read its archives.
  await client.shop.orders.archives({}, { ...call, limit: 1 });
  let failure: unknown;
  for (const endpoint of client.endpoints) {
    try {
      return client.uniqueClusterId(await client.status(endpoint, call));
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}

/** Selects the next orders that were closed, and had their last payment or refund, before a time. */
export async function selectOrders(
  client: Client,
  beforeWallMs: number,
  after: OrderPosition | undefined,
  call: CallOptions,
): Promise<Selection> {
  const orders: Order[] = [];
  let kept = 0;
  let next = after;
  do {
    const limit = ARCHIVE_ORDERS_MAX - orders.length;
    const page = await client.shop.orders.find(
      { untilWallMs: beforeWallMs },
      { ...call, after: next, limit },
    );
    const old = page.orders.filter((order) => isSettled(order) && lastActivityMs(order) < beforeWallMs);
    orders.push(...old);
    kept += page.orders.length - old.length;
    next = page.next;
    // A half-full file suffices. Filling it would read ever smaller pages.
  } while (next !== undefined && orders.length < ARCHIVE_ORDERS_MAX / 2);
  return { orders, kept, next };
}

/** Counts the orders that a run would archive now. */
export async function countOrders(client: Client, beforeWallMs: number, call: CallOptions): Promise<number> {
  let count = 0;
  let after: OrderPosition | undefined;
  do {
    const { orders, next } = await selectOrders(client, beforeWallMs, after, call);
    count += orders.length;
    after = next;
  } while (after !== undefined);
  return count;
}

function lastActivityMs({
  createdWallMs,
  closedWallMs = createdWallMs,
  payments = [],
  refunds = [],
}: Order): number {
  return Math.max(closedWallMs, ...[...payments, ...refunds].map(({ recordedWallMs }) => recordedWallMs));
}
