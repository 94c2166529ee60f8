import type {
  NewProduct,
  Product,
  ProductChange,
  ProductFilter,
} from '../../core/machine/features/shop/shop-types.ts';
import type { Rules } from '../../lib/base/read-fields.ts';
import { readOptions } from '../../lib/base/read-options.ts';
import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import { READ_OPTIONS } from '../calls/option-rules.ts';
import { withOwnFields } from '../calls/with-own-fields.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import type { ReadOptions } from '../options.ts';
import { eachItem } from '../paged-items.ts';
import { SHOP_OPTIONS, type ShopCallOptions, ShopChannel, type ShopReply } from './shop-channel.ts';

/** Filters products. An omitted field matches all products. */
export interface ProductListOptions extends ReadOptions, ProductFilter {}

/** Pagination options. `after` is the id of the last item on the previous page. */
export interface PageOptions extends ReadOptions {
  readonly after?: number;
  readonly limit?: number;
}

export const PAGE_OPTIONS: Rules<PageOptions> = { ...READ_OPTIONS, after: 'number', limit: 'number' };
const FILTER_OPTIONS = { namePrefix: 'string', active: 'boolean' } as const;

/** Products of the shop and their stock. */
export class ShopProducts {
  readonly #shop: ShopChannel;

  constructor(channel: ClusterChannel) {
    this.#shop = new ShopChannel(channel);
  }

  async add(product: NewProduct, options: ShopCallOptions = {}): Promise<ShopReply<'product'>> {
    options = readOptions(arguments, { call: 'add()', at: 1, known: SHOP_OPTIONS });
    return this.#shop.command('product', withOwnFields({ kind: 'add-product' }, product), options);
  }

  async update(
    productId: number,
    change: ProductChange,
    options: ShopCallOptions = {},
  ): Promise<ShopReply<'product'>> {
    options = readOptions(arguments, { call: 'update()', at: 2, known: SHOP_OPTIONS });
    return this.#shop.command(
      'product',
      withOwnFields({ kind: 'update-product', productId }, change),
      options,
    );
  }

  /** Deletes a product. Rejected while a created or paid order has reserved stock of it. */
  async delete(productId: number, options: ShopCallOptions = {}): Promise<ShopReply<'deleted'>> {
    options = readOptions(arguments, { call: 'delete()', at: 1, known: SHOP_OPTIONS });
    return this.#shop.command('deleted', { kind: 'delete-product', productId }, options);
  }

  async get(productId: number, options: ReadOptions = {}): Promise<Product | undefined> {
    options = readOptions(arguments, { call: 'get()', at: 1, known: READ_OPTIONS });
    const { product } = await this.#shop.query('product', { kind: 'read-product', productId }, options);
    return product;
  }

  /** Finds a product by its SKU, ignoring case. */
  async find(sku: string, options: ReadOptions = {}): Promise<Product | undefined> {
    options = readOptions(arguments, { call: 'find()', at: 1, known: READ_OPTIONS });
    const { product } = await this.#shop.query('product', { kind: 'find-product', sku }, options);
    return product;
  }

  /** Returns one page of the matching products, sorted by id. */
  async page(options: PageOptions & ProductFilter = {}): Promise<{
    readonly products: readonly Product[];
    readonly more: boolean;
  }> {
    options = readOptions(arguments, {
      call: 'page()',
      at: 0,
      known: { ...PAGE_OPTIONS, ...FILTER_OPTIONS },
    });
    const { namePrefix, active, after, limit, ...rest } = options;
    const query = {
      kind: 'list-products',
      ...withoutUndefined({ after, limit, namePrefix, active }),
    } as const;
    return this.#shop.query('products', query, rest);
  }

  /** Yields the matching products, sorted by id, page by page. */
  list(options: ProductListOptions = {}): AsyncGenerator<Product, void, undefined> {
    options = readOptions(arguments, {
      call: 'list()',
      at: 0,
      known: { ...READ_OPTIONS, ...FILTER_OPTIONS },
    });
    return eachItem(
      'products',
      (last?: Product) => this.page({ ...options, after: last?.productId ?? 0 }),
      options.signal,
    );
  }
}
