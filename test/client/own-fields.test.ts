import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Client } from '../../src/client/client.ts';
import { expectKind } from '../../src/client/machine-client.ts';
import { memoryStore } from '../../src/testing/memory/memory-store.ts';

const REFUSED = { code: 'BAD_REQUEST', outcome: 'not-applied' };
const ann = { name: 'ann', email: 'ann@example.org', password: 'of ann' };
const payment = { provider: 'p', reference: 'r', amountMinor: 1, state: 'captured' } as const;
const line = { productId: 1, quantity: 1 };

/** Each method that sends its caller's fields, with the fields that it sets. */
const CALLS: readonly (readonly [
  Record<string, unknown>,
  (client: Client, extra: object) => Promise<unknown>,
])[] = [
  [{ kind: 'register-user' }, ({ shop }, extra) => shop.users.register({ ...ann, ...extra })],
  [{ kind: 'update-user', userId: 1 }, ({ shop }, extra) => shop.users.update(1, { name: 'a', ...extra })],
  [
    { kind: 'add-product' },
    ({ shop }, extra) => shop.products.add({ name: 'Cup', priceMinor: 1, stock: 1, ...extra }),
  ],
  [
    { kind: 'update-product', productId: 1 },
    ({ shop }, extra) => shop.products.update(1, { restock: 1, ...extra }),
  ],
  [{ kind: 'create-order' }, ({ shop }, extra) => shop.orders.create({ userId: 1, ...line, ...extra })],
  [{ kind: 'place-order' }, ({ shop }, extra) => shop.orders.place({ userId: 1, lines: [line], ...extra })],
  [{ kind: 'checkout', orderId: 1 }, ({ shop }, extra) => shop.orders.checkout(1, extra)],
  [
    { kind: 'record-payment', orderId: 1 },
    ({ shop }, extra) => shop.orders.recordPayment(1, { ...payment, ...extra }),
  ],
  [
    { kind: 'refund-order', orderId: 1 },
    ({ shop }, extra) => shop.orders.refund(1, { amountMinor: 1, ...extra }),
  ],
  [{ kind: 'find-orders' }, ({ shop }, extra) => shop.orders.find(extra)],
  [{ kind: 'list-archives' }, ({ shop }, extra) => shop.orders.archives(extra)],
  [
    { kind: 'register' },
    ({ registry }, extra) => registry.registerOnce({ service: 's', address: 'h', port: 1, ...extra }),
  ],
  [
    { kind: 'register' },
    ({ registry }, extra) => registry.register({ service: 's', address: 'h', port: 1, ...extra }),
  ],
  [{ kind: 'note' }, ({ alerts }, extra) => alerts.note({ name: 'a', subject: '', reason: '', ...extra })],
];

test("a change of one user cannot set another user's password", async () => {
  await using client = memoryStore();
  const { users } = client.shop;
  const bob = { name: 'bob', email: 'bob@example.org', password: 'of bob' };
  const annId = expectKind(await users.register(ann), 'user').user.userId;
  const bobId = expectKind(await users.register(bob), 'user').user.userId;
  const body = { userId: bobId, password: 'stolen' };
  await expect(users.update(annId, body)).rejects.toMatchObject({
    ...REFUSED,
    message: expect.stringContaining(`the field userId is ${bobId}, but the call is for userId ${annId}`),
  });
  expect(await users.login('bob', bob.password)).toMatchObject({ userId: bobId });
});

test.each(CALLS)('a field may repeat those of the call, but not contradict them: %o', async (own, call) => {
  await using client = memoryStore();
  const others = fc.oneof(
    fc.constantFrom(2, '1', null, 'delete-product', 'delete-user', 'deregister'),
    fc.jsonValue(),
  );
  await fc.assert(
    fc.property(fc.constantFrom(...Object.keys(own)), others, async (name, value) => {
      fc.pre(value !== own[name]);
      await expect(call(client, { [name]: value })).rejects.toMatchObject({
        ...REFUSED,
        advice: `Remove ${name} from the fields.`,
      });
    }),
    { numRuns: 20 },
  );
  await call(client, own);
  await call(client, { kind: undefined });
});
