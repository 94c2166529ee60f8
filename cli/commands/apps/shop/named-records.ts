/** Looks up users and products by id, name or SKU. */

import type { Client } from '../../../../src/client/client.ts';
import type { ReadOptions } from '../../../../src/client/options.ts';
import type { Product, User, WantedLine } from '../../../../src/core/machine/features/shop/shop-types.ts';
import { badUsage, notFound } from '../../../output/failure.ts';

/**
 * Lookup error codes that `idOf` ignores for a numeric argument, which it uses as the id. The shop rejects an unknown id.
 */
const LOOKUP_FAILURE_CODES: readonly unknown[] = ['NOT_FOUND', 'DENIED', 'VERSION_UNSUPPORTED'];

/** Parses an order id. Throws CommandFailure BAD_USAGE if it is not a whole number. */
export function parseId(word: string): number {
  if (!isId(word)) throw badUsage(`an id must be a whole number, not ${JSON.stringify(word)}`);
  return Number(word);
}

/** Finds a user by id, else by name. Throws CommandFailure NOT_FOUND if there is none. */
export async function findUser(client: Client, word: string, call: ReadOptions): Promise<User> {
  const { users } = client.shop;
  const user =
    (isId(word) ? await users.get(Number(word), call) : undefined) ?? (await users.find(word, call));
  if (user === undefined) throw notFound(`there is no user ${word}`);
  return user;
}

/** Finds a product by id, or else by SKU. Throws CommandFailure NOT_FOUND if there is none. */
export async function findProduct(client: Client, word: string, call: ReadOptions): Promise<Product> {
  const { products } = client.shop;
  const byId = isId(word) ? await products.get(Number(word), call) : undefined;
  const product = byId ?? (await products.find(word, call));
  if (product === undefined) throw notFound(`there is no product ${word}`);
  return product;
}

/** Returns the id of a user that is named by id or name. */
export function userIdOf(client: Client, word: string, call: ReadOptions): Promise<number> {
  return idOf(word, async () => (await findUser(client, word, call)).userId);
}

/** Returns the id of a product that is given by id or SKU. */
export function productIdOf(client: Client, word: string, call: ReadOptions): Promise<number> {
  return idOf(word, async () => (await findProduct(client, word, call)).productId);
}

/** Converts order lines with a numeric `sku` to lines with a `productId`, unless a product has that number as its SKU. */
export function namedLines(
  client: Client,
  lines: readonly (WantedLine & { readonly sku: string })[],
  call: ReadOptions,
): Promise<readonly WantedLine[]> {
  return Promise.all(
    lines.map(async (line) => {
      if (!isId(line.sku)) return line;
      const product = await client.shop.products.find(line.sku, call);
      return product === undefined ? { productId: Number(line.sku), quantity: line.quantity } : line;
    }),
  );
}

function isId(word: string): boolean {
  return /^[1-9]\d{0,14}$/.test(word);
}

/**
 * Resolves an argument to an id with `find`. If the lookup fails, a numeric argument is used as the id, because the
 * caller may have permission to change a record but not to read it.
 */
async function idOf(word: string, find: () => Promise<number>): Promise<number> {
  try {
    return await find();
  } catch (error) {
    const isUnfound = error instanceof Error && 'code' in error && LOOKUP_FAILURE_CODES.includes(error.code);
    if (isUnfound && isId(word)) return Number(word);
    throw error;
  }
}
