import type { Random } from '../../../../lib/base/random.ts';
import { awkwardText } from '../awkward-text.ts';
import type { Submit } from '../workload.ts';
import { drawSku } from './buying.ts';
import type { ShopChannel } from './shop-channel.ts';

/** Adds a product with a few units of stock. */
export function addProduct(channel: ShopChannel, random: Random, submit: Submit): void {
  const name = awkwardText(random, `product ${channel.fresh()}`, 100);
  const stock = random.integer(0, 10);
  const priceMinor = drawPrice(random);
  const sku = random.chance(0.5) ? { sku: drawSku(random) } : {};
  const product = { name, description: awkwardText(random, ''), priceMinor, stock, ...sku };
  channel.send(random, submit, { kind: 'add-product', ...product }, (result) => {
    if (result.kind === 'product') channel.products.push(result.product.productId);
  });
}

/** Changes a product, or deletes it. */
export function changeProduct(channel: ShopChannel, random: Random, submit: Submit): void {
  const productId = random.pick(channel.products);
  if (random.chance(0.1)) {
    channel.send(random, submit, { kind: 'delete-product', productId });
    return;
  }
  const change = random.pick([
    { restock: random.integer(-2, 5) },
    { restock: random.integer(1, 5), reason: 'delivery' },
    { priceMinor: drawPrice(random) },
    { sku: drawSku(random) },
    { active: random.chance(0.5) },
  ]);
  channel.send(random, submit, { kind: 'update-product', productId, ...change });
}

/** Returns a random price in minor units. About one in ten is 0, which makes the product free. */
function drawPrice(random: Random): number {
  return Math.max(0, random.integer(-100, 900));
}
