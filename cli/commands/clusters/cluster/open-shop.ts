import { connectLocal } from '../../../../cluster/connect-local.ts';
import type { LocalCluster } from '../../../../cluster/local-cluster.ts';
import { waitUntilReady } from '../../../../cluster/local-part.ts';
import type { LocalShop } from '../../../../cluster/local-shop.ts';
import { evaluateLocalCluster } from '../../../../cluster/node-report.ts';
import { waitUntil } from '../../../../cluster/wait-until.ts';
import type { Client } from '../../../../src/client/client.ts';
import type { CallOptions } from '../../../../src/client/options.ts';
import type { NewProduct } from '../../../../src/core/machine/features/shop/product-types.ts';
import { printWarning } from '../../../output/output.ts';
import { accepted } from '../../apps/shop/refusal.ts';

const TIMEOUT_MS = 10_000;
/**
 * Timeout in ms for the cluster version to match this release. On a busy host, five nodes that start together need
 * several seconds to reach each other.
 */
const UPGRADE_TIMEOUT_MS = 30_000;

interface ProductToTry {
  readonly sku: string;
  readonly priceMinor: number;
  readonly currency: string;
}

/** A shop that is ready. */
export interface OpenShop {
  /** The admin's credentials, if the admin was created during this start of the shop. */
  readonly admin: NewAdmin | undefined;
  /** Product that can be ordered now; undefined if there is none. */
  readonly product: ProductToTry | undefined;
}

const ADMIN = 'admin';

const PRODUCTS: readonly (NewProduct & { readonly sku: string })[] = [
  { sku: 'mug', name: 'Blue mug', priceMinor: 1_250, stock: 1_000 },
  { sku: 'lamp', name: 'Desk lamp', priceMinor: 4_900, stock: 1_000 },
  { sku: 'notebook', name: 'Notebook', priceMinor: 650, stock: 1_000 },
];

/** Credentials of a newly created admin. */
export interface NewAdmin {
  readonly name: string;
  readonly password: string;
}

/** Starts the processes of a local cluster's shop, and waits until they are ready. */
export async function openShop(cluster: LocalCluster, signal?: AbortSignal): Promise<OpenShop> {
  await waitUntilUpgraded(cluster, signal);
  await cluster.shop.start(cluster);
  await using client = connectLocal(cluster, TIMEOUT_MS);
  const call = signal === undefined ? {} : { signal };
  const admin = await seedShop(cluster.shop, client, call);
  const product = await findProduct(client, call);
  await waitUntilReady(cluster.shop.sidecars.partsOf(cluster), signal);
  return { admin, product };
}

/**
 * Waits until the cluster version matches this release, which the shop requires. After an upgrade, the cluster version
 * advances once the leader has heard from every node.
 */
async function waitUntilUpgraded(cluster: LocalCluster, signal: AbortSignal | undefined): Promise<void> {
  const what = 'every node to run this release';
  await waitUntil({ what, timeoutMs: UPGRADE_TIMEOUT_MS, signal }, async () => {
    const leader = evaluateLocalCluster(await cluster.report()).leader?.status;
    return leader !== undefined && leader.clusterVersion === leader.protocol ? true : undefined;
  });
}

/** Finds a product that is active, in stock and has a SKU. */
async function findProduct({ shop }: Client, call: CallOptions): Promise<ProductToTry | undefined> {
  const { products } = await shop.products.page({ ...call, active: true });
  const { currency } = await shop.settings(call);
  const all = products.filter(({ stock }) => stock > 0);
  for (const { sku, priceMinor } of all) if (sku !== undefined) return { sku, priceMinor, currency };
  return undefined;
}

/**
 * Seeds an unused shop with an admin and three products. Returns the admin's credentials, or undefined if the shop is
 * in use. If an earlier start was interrupted before it set `shop.firstContent` to `done`, the user may not have seen
 * the password, so this call completes the seeding and returns the same one.
 */
export async function seedShop(
  shop: LocalShop,
  client: Client,
  call: CallOptions,
): Promise<NewAdmin | undefined> {
  if (shop.firstContent === undefined) shop.firstContent = (await isUnused(client, call)) ? 'begun' : 'done';
  if (shop.firstContent === 'done') return undefined;
  const { products } = client.shop;
  for (const product of PRODUCTS)
    if ((await products.find(product.sku, call)) === undefined) accepted(await products.add(product, call));
  return makeAdmin(client, shop.directory.adminPassword(), call);
}

async function makeAdmin(
  { shop: { users } }: Client,
  password: string,
  call: CallOptions,
): Promise<NewAdmin | undefined> {
  const known = await users.find(ADMIN, call);
  // An existing user becomes an admin only if the password matches, which shows that an interrupted start registered
  // it.
  if (known !== undefined && (await users.login(ADMIN, password, call)) === undefined) {
    printWarning(
      `the shop already has a user ${ADMIN}, who is unchanged; \`npx kvorum shop user role NAME admin\` makes a user an admin`,
    );
    return undefined;
  }
  const newUser = { name: ADMIN, email: 'admin@example.org', password };
  const { userId } = known ?? accepted(await users.register(newUser, call)).user;
  accepted(await users.update(userId, { role: 'admin' }, call));
  return { name: ADMIN, password };
}

/** Whether the shop has never had a user or a product. */
async function isUnused({ shop }: Client, call: CallOptions): Promise<boolean> {
  const { products } = await shop.products.page({ ...call, limit: 1 });
  const { events, compactedRevision } = await shop.events(0, { ...call, limit: 1 });
  return products.length === 0 && events.length === 0 && compactedRevision === 0;
}
