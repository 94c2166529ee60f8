/** Lists the collections and queues that the client's user may read. The nodes refuse a list that would include any others. */

import { performance } from 'node:perf_hooks';
import { COLLECTIONS } from '../core/machine/features/collection/collection-requests.ts';
import type { CollectionStatus } from '../core/machine/features/collection/collection-types.ts';
import type { QueueSummary } from '../core/machine/features/queue/queue-types.ts';
import type { Permission } from '../core/machine/framework/requests.ts';
import { QUEUE_INSPECTION } from '../core/machine/store/auth/auth-requests.ts';
import { withInspection } from '../core/machine/store/auth/permission-names.ts';
import { prefixEnd } from '../core/records/records.ts';
import { StoreError } from '../lib/base/errors.ts';
import { binaryText } from './bytes.ts';
import type { Client } from './client.ts';
import type { ReadOptions } from './options.ts';

/** One name, or all names with a prefix. The empty prefix selects all. */
interface Names {
  readonly name: string;
  readonly isPrefix: boolean;
}

const ALL: readonly Names[] = [{ name: '', isPrefix: true }];
const CACHE_TTL_MS = 5_000;

/** The permissions of each client's user. */
const cache = new WeakMap<
  Client,
  { readonly permissions: readonly Permission[]; readonly untilMs: number }
>();

/** Lists the readable collections whose name starts with the prefix, sorted by name. */
export async function readableCollections(
  client: Client,
  read: ReadOptions,
  prefix = '',
): Promise<readonly CollectionStatus[]> {
  const { collections } = client;
  const readable = await readableNames(client, COLLECTIONS);
  const names = readable.filter(({ name }) => name.startsWith(prefix));
  if (names.length === 0 || readable.some(({ name, isPrefix }) => isPrefix && prefix.startsWith(name)))
    return collections.list({ ...read, prefix });
  const lists = names.map(async ({ name, isPrefix }) => {
    const found = isPrefix ? collections.list({ ...read, prefix: name }) : collections.describe(name, read);
    return (await found.catch(ignoreInvalidName)) ?? [];
  });
  return sortedBy((await Promise.all(lists)).flat(), ({ name }) => name);
}

/** Lists the queues that the user may inspect, sorted by name. */
export async function readableQueues(client: Client, read: ReadOptions): Promise<readonly QueueSummary[]> {
  const lists = (await readableNames(client, QUEUE_INSPECTION)).map(async ({ name, isPrefix }) => {
    const found = isPrefix ? client.queues({ ...read, prefix: name }) : client.queue(name).summary(read);
    return (await found.catch(ignoreInvalidName)) ?? [];
  });
  return sortedBy((await Promise.all(lists)).flat(), ({ queue }) => queue);
}

/** Returns the names that the user may read. Without any permission it returns all, so that the nodes' refusal says what to grant. */
export async function readableNames(client: Client, machine: string): Promise<readonly Names[]> {
  const permissions = withInspection(await permissionsOf(client)).filter(({ may }) => may !== 'write');
  if (permissions.some((each) => each.machine === '*')) return ALL;
  const names = permissions
    .filter((each) => each.machine === machine && [`${each.from}\0`, prefixEnd(each.from)].includes(each.to))
    .map(({ from, to }) => ({ name: binaryText(from), isPrefix: to !== `${from}\0` }));
  return names.length === 0 ? ALL : names;
}

/** Returns the permissions of the client's user, at most `CACHE_TTL_MS` old; none while authentication is off. */
export async function permissionsOf(client: Client): Promise<readonly Permission[]> {
  const known = cache.get(client);
  if (known !== undefined && performance.now() < known.untilMs) return known.permissions;
  const permissions = (await client.auth.enforcedPermissions()) ?? known?.permissions ?? [];
  cache.set(client, { permissions, untilMs: performance.now() + CACHE_TTL_MS });
  return permissions;
}

/** A role may name what nothing can be called. */
function ignoreInvalidName(error: unknown): undefined {
  if (error instanceof StoreError && error.code === 'BAD_REQUEST') return undefined;
  throw error;
}

/** Sorts items by name, and removes the duplicates of overlapping permissions. */
function sortedBy<Item>(items: readonly Item[], nameOf: (item: Item) => string): readonly Item[] {
  const named = new Map(items.map((item) => [nameOf(item), item]));
  return [...named].sort(([one], [other]) => (one < other ? -1 : 1)).map(([, item]) => item);
}
