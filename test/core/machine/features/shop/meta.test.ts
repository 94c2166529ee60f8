import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { META_BYTES_MAX, META_DEPTH_MAX } from '../../../../../src/core/machine/features/shop/shop-limits.ts';
import { PROTOCOL_VERSION } from '../../../../../src/lib/base/version.ts';
import { all } from '../../store.ts';
import { passwordHash, ShopStore } from './shop-store.ts';

const lines = [{ sku: 'mug', quantity: 1 }];
const meta = { note: 'for Bob' };

function open(): { readonly shop: ShopStore; readonly userId: number; readonly productId: number } {
  const shop = new ShopStore(PROTOCOL_VERSION);
  return { shop, userId: shop.register('ada'), productId: shop.add('mug', 9) };
}

function keysWithMeta(shop: ShopStore): readonly string[] {
  return all(shop.tree)
    .filter(([key, value]) => key.startsWith('shop/') && JSON.stringify(value).includes(meta.note))
    .map(([key]) => key.split('/')[1]!);
}

const nested = (depth: number): object => (depth === 1 ? {} : { a: nested(depth - 1) });

test('any JSON object is read back as JSON would return it, also after a restart', async () => {
  const objects = fc.dictionary(fc.string(), fc.jsonValue({ maxDepth: 3 }), { minKeys: 1, maxKeys: 4 });
  const texts = objects
    .map((value) => JSON.stringify(value))
    .filter((text) => text.length < 1_000 && !text.includes('"__proto__"'));
  const { shop, productId } = open();
  await fc.assert(
    fc.property(texts, (text) => {
      shop.do({ kind: 'update-product', productId, meta: JSON.parse(text) });
      shop.restart();
      expect(JSON.stringify(shop.product('mug').meta)).toBe(text);
    }),
    { numRuns: 25 },
  );
});

test.for([
  [null, 'must be a JSON object'],
  [[1], 'must be a JSON object'],
  [{ a: new Date(0) }, 'meta.a must be a JSON value'],
  [{ a: [new Uint8Array(1)] }, 'meta.a[0] must be a JSON value'],
  [{ a: Number.NaN }, 'must be a JSON value'],
  [{ a: '\ud800' }, 'half a character'],
  [JSON.parse('{"__proto__":1}'), 'no field __proto__'],
  [nested(META_DEPTH_MAX + 1), 'nested deeper'],
  [{ a: `${'ä'.repeat((META_BYTES_MAX - 8) / 2)}x` }, '4097 bytes of at most 4096'],
] as const)('invalid meta %# is refused', ([invalid, message]) => {
  const { shop, productId } = open();
  expect(() => shop.do({ kind: 'update-product', productId, meta: invalid as never })).toThrow(message);
});

test('meta may reach its limits, stays through other changes, and an empty object removes it', () => {
  const { shop, userId } = open();
  const update = (change: object) => shop.do({ kind: 'update-user', userId, ...change });
  for (const each of [nested(META_DEPTH_MAX), { a: 'ä'.repeat((META_BYTES_MAX - 8) / 2) }, meta])
    expect(update({ meta: each })).toHaveProperty('user.meta', each);
  expect(update({ displayName: 'Ada' })).toHaveProperty('user.meta', meta);
  expect(update({ meta: {} })).not.toHaveProperty('user.meta');
  const { orderId } = shop.order({ kind: 'open-cart', userId, lines, meta });
  for (const kind of ['checkout', 'pay-order', 'confirm-order'] as const)
    expect(shop.order({ kind, orderId }).meta).toEqual(meta);
  expect(shop.order({ kind: 'set-order-meta', orderId, meta: {} })).not.toHaveProperty('meta');
});

test('no cached result holds meta, although a repeat returns it', () => {
  const { shop, userId } = open();
  for (const command of [
    { kind: 'place-order', userId, lines },
    { kind: 'add-product', name: 'Cup', priceMinor: 1, stock: 1 },
    { kind: 'register-user', name: 'eve', email: 'eve@example.org', passwordHash },
  ] as const) {
    const first = shop.do({ ...command, meta, idempotencyKey: command.kind });
    expect(JSON.stringify(first)).toContain(meta.note);
    expect(shop.do({ ...command, meta, idempotencyKey: command.kind })).toEqual(first);
    expect(shop.reason({ ...command, meta: { note: 'other' }, idempotencyKey: command.kind })).toBe(
      'key-reused',
    );
  }
  expect(keysWithMeta(shop)).toEqual(['o', 'p', 'u']);
});

test('deleting a user removes meta from carts and closed orders, and from an open order when it closes', () => {
  const { shop, userId, productId } = open();
  shop.do({ kind: 'update-user', userId, meta });
  const closed = shop.order({ kind: 'create-order', userId, productId, quantity: 1, meta }).orderId;
  const pending = shop.order({ kind: 'place-order', userId, lines, meta }).orderId;
  shop.do({ kind: 'cancel-order', orderId: closed });
  shop.do({ kind: 'open-cart', userId, lines, meta });
  const { orderId } = shop.order({ kind: 'open-cart', userId, lines, meta });
  shop.do({
    kind: 'record-payment',
    orderId,
    provider: 'card',
    reference: '1',
    amountMinor: 1,
    state: 'captured',
  });
  shop.do({ kind: 'delete-user', userId });
  shop.pass(1);
  expect(keysWithMeta(shop)).toEqual(['o']);
  expect(shop.reason({ kind: 'set-order-meta', orderId: closed, meta })).toBe('unknown-user');
  expect(shop.reason({ kind: 'set-order-meta', orderId: pending, meta })).toBe('order');
  shop.do({ kind: 'cancel-order', orderId: pending });
  expect(keysWithMeta(shop)).toEqual([]);
});
