import { LocalCluster } from '../../../cluster/local-cluster.ts';
import { waitUntilReady } from '../../../cluster/local-part.ts';
import { connect } from '../../../src/client/client.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { audit, type Sales } from './audit.ts';
import { Shopper } from './shopper.ts';
import { Web } from './web.ts';

export interface ShoppersOptions {
  /** Directory for the data and the logs. */
  readonly path: string;
  readonly firstPort: number;
  readonly shoppers: number;
  /** Number of carts that each shopper fills, one at a time. */
  readonly carts: number;
  /** Initial stock of the product that all shoppers want. */
  readonly stock: number;
  /** Number of leader kills, spread evenly over the run. */
  readonly kills: number;
  readonly seed: number;
  readonly say: (line: string) => void;
}

export interface ShoppersResult extends Sales {
  readonly carts: number;
  readonly killed: number;
  /** Number of requests retried because there was no response or the cluster had no leader. */
  readonly repetitions: number;
}

const SKU = 'rare-1';
const LEADER_TIMEOUT_MS = 60_000;
/** Hashing a password takes 0.1 s of CPU time, so not all shoppers can sign up at once. */
const SIGN_UP_CONCURRENCY = 16;

/**
 * Has many shoppers buy the same scarce product concurrently over HTTP while leaders are killed. Then compares the
 * shop's records with the responses that the shoppers received.
 */
export async function runShoppers(options: ShoppersOptions): Promise<ShoppersResult> {
  const { path, firstPort, stock, say } = options;
  const cluster = await LocalCluster.create({ path, firstPort, size: 3 });
  const { shop } = cluster;
  await cluster.start();
  try {
    await cluster.readiness.waitUntilLed(LEADER_TIMEOUT_MS);
    await shop.start(cluster);
    await waitUntilReady(shop.sidecars.partsOf(cluster));
    await using client = connect(cluster.endpoints, { timeoutMs: 60_000 });
    await client.shop.products.add({ sku: SKU, name: 'Rare', priceMinor: 1_999, stock });
    const web = new Web(shop.urls);
    const shoppers = makeShoppers(options, web, shop.directory.key());
    for (let at = 0; at < shoppers.length; at += SIGN_UP_CONCURRENCY)
      await Promise.all(shoppers.slice(at, at + SIGN_UP_CONCURRENCY).map((each) => each.signUp()));
    say(`${shoppers.length} shoppers have registered and logged in`);
    const killed = await shopUnderFaults(options, cluster, shoppers);
    const bought = shoppers.flatMap((each) => each.bought);
    const sales = await audit(client, SKU, bought);
    return { ...sales, carts: options.shoppers * options.carts, killed, repetitions: web.repetitions };
  } finally {
    await shop.sidecars.stop();
    await cluster.stop();
  }
}

function makeShoppers({ shoppers, seed }: ShoppersOptions, web: Web, serviceKey: string): readonly Shopper[] {
  return Array.from(
    { length: shoppers },
    (_, number) =>
      new Shopper({ web, number, random: new SeededRandom(seed + number), serviceKey, sku: SKU }),
  );
}

/** Runs all shoppers concurrently, and kills the leader each time another fraction of the carts is done. */
async function shopUnderFaults(
  { carts, kills, say }: ShoppersOptions,
  cluster: LocalCluster,
  shoppers: readonly Shopper[],
): Promise<number> {
  const all = shoppers.length * carts;
  let done = 0;
  let killed = 0;
  let killing: Promise<void> = Promise.resolve();
  const onCart = (): void => {
    done++;
    if (killed >= kills || done < ((killed + 1) * all) / (kills + 1)) return;
    killed++;
    say(`${done} of ${all} carts are done; leader ${killed} of ${kills} is killed`);
    killing = killing.then(() => replaceLeader(cluster));
  };
  await Promise.all(
    shoppers.map(async (shopper) => {
      for (let cart = 0; cart < carts; cart++) {
        // Stock that is released late in the run would find no buyer.
        await shopper.shop({ mayCancel: cart < carts / 2 });
        onCart();
      }
    }),
  );
  await killing;
  return killed;
}

async function replaceLeader(cluster: LocalCluster): Promise<void> {
  const leader = await cluster.readiness.waitUntilLed(LEADER_TIMEOUT_MS);
  await cluster.kill(leader);
  await cluster.start([leader]);
  await cluster.readiness.waitUntilLed(LEADER_TIMEOUT_MS);
}
