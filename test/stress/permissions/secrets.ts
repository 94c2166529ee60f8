import type { Store } from '../../core/machine/store.ts';
import { COLLECTIONS, DEFINITION } from './collection-requests.ts';
import { KEYS, SERVICES } from './edges.ts';

/** Returns a marker value that encodes where it is stored, so that it can be recognized in a response. */
export function secretTextOf(machine: string, key: string): string {
  return `<<${machine}|${Buffer.from(key, 'latin1').toString('hex')}>>`;
}

export function secretOf(machine: string, key: string): Uint8Array {
  return Uint8Array.from(Buffer.from(secretTextOf(machine, key)));
}

/** Returns the storage locations of all secrets in a response. */
export function secretsIn(result: unknown): readonly (readonly [machine: string, key: string])[] {
  if (typeof result === 'string') {
    return Array.from(result.matchAll(/<<([\w-]+)\|([0-9a-f]*)>>/g), ([, machine = '', hex = '']) => {
      return [machine, Buffer.from(hex, 'hex').toString('latin1')] as const;
    });
  }
  if (result instanceof Uint8Array) return secretsIn(Buffer.from(result).toString('latin1'));
  if (typeof result !== 'object' || result === null) return [];
  return Object.values(result).flatMap(secretsIn);
}

/** Ids of the shop's records, by the name of the field that refers to them. */
export type ShopIds = Readonly<Record<string, number>>;

/** Writes a secret to every part of a store that a permission can cover. */
export function fillWithSecrets(store: Store): ShopIds {
  for (const key of KEYS) {
    store.run('kv', { kind: 'put', key, value: secretOf('kv', key), keepTtl: true });
    store.run('kvorum-queue', { kind: 'send', queue: key, body: secretOf('kvorum-queue', key) });
  }
  for (const service of SERVICES) {
    const meta = { secret: secretTextOf('registry', service) };
    store.run('registry', { kind: 'register', service, id: '1', address: 'h', port: 1, meta });
    const document = JSON.stringify({ id: 1, secret: secretTextOf(COLLECTIONS, service) });
    store.run(COLLECTIONS, {
      kind: 'write',
      collection: service,
      mode: 'insert',
      document,
      definition: DEFINITION,
    });
  }
  const document = JSON.stringify({ secret: secretTextOf('kvorum-gateway', 'settings') });
  store.run('kvorum-gateway', { kind: 'apply', base: 0, document, author: 'ann', message: '' });
  return fillShop(store);
}

function fillShop(store: Store): ShopIds {
  const shop = <Result>(body: object): Result => store.run('shop', body);
  const passwordHash = {
    algorithm: 'scrypt',
    cost: 16_384,
    blockSize: 8,
    parallelization: 1,
    salt: secretOf('shop', 'passwords'),
    hash: new Uint8Array(32),
  };
  const person = { name: 'ann', email: 'ann@example.org', displayName: secretTextOf('shop', 'users') };
  const { user } = shop<{ readonly user: { readonly userId: number } }>({
    kind: 'register-user',
    ...person,
    passwordHash,
  });
  const { userId } = user;
  const { product } = shop<{ readonly product: { readonly productId: number } }>({
    kind: 'add-product',
    sku: 'cup',
    name: 'Cup',
    description: secretTextOf('shop', 'products'),
    priceMinor: 1,
    stock: 100,
  });
  const { productId } = product;
  const { order } = shop<{ readonly order: { readonly orderId: number } }>({
    kind: 'place-order',
    userId,
    lines: [{ productId, quantity: 1 }],
    address: { street: secretTextOf('shop', 'orders') },
  });
  const tokenHash = new Uint8Array(32);
  const session = { userId, tokenHash, passwordIndex: userId, label: secretTextOf('shop', 'sessions') };
  shop({ kind: 'start-session', ...session });
  return { userId, productId, orderId: order.orderId };
}
