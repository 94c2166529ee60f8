import type { ShopCommand, ShopQuery } from '../../../src/core/machine/features/shop/shop-types.ts';
import { fixedRequest, type RequestGenerators } from './draw.ts';
import { type Need, only } from './rules.ts';

type Part = 'users' | 'passwords' | 'sessions' | 'products' | 'orders' | 'archives' | 'settings';

const needs =
  (verb: 'read' | 'write', ...parts: readonly Part[]): Need =>
  (may) =>
    parts.every((part) => may(verb, 'shop', only(part)));
const both =
  (one: Need, other: Need): Need =>
  (may) =>
    one(may) && other(may);
/** A command that changes a record returns the whole record. */
const changes = (part: Part): Need => both(needs('write', part), needs('read', part));

const passwordHash = {
  algorithm: 'scrypt',
  cost: 16_384,
  blockSize: 8,
  parallelization: 1,
  salt: new Uint8Array(16),
  hash: new Uint8Array(32),
};
const tokenHash = new Uint8Array(32);
const line = { productId: 1, quantity: 1 };
const order = { orderId: 1 };
const user = { userId: 1 };
const subscription = { event: 'order-paid', queue: 'a' };
const subscribes = both(needs('read', 'orders'), (may) => may('write', 'kvorum-queue', only('a')));
const payment = { provider: 'p', reference: 'r', amountMinor: 1, state: 'captured' };

export const SHOP_COMMANDS: RequestGenerators<ShopCommand['kind']> = {
  'register-user': fixedRequest(needs('write', 'users'), {
    name: 'ann',
    email: 'ann@example.org',
    passwordHash,
  }),
  'update-user': fixedRequest(changes('users'), user),
  'delete-user': fixedRequest(needs('write', 'users'), user),
  'start-session': fixedRequest(both(needs('write', 'sessions'), needs('read', 'users')), {
    ...user,
    tokenHash,
    passwordIndex: 1,
  }),
  'renew-session': fixedRequest(both(changes('sessions'), needs('read', 'users')), { tokenHash }),
  'end-session': fixedRequest(needs('write', 'sessions'), { ...user, sessionId: 1 }),
  'end-sessions': fixedRequest(needs('write', 'sessions'), user),
  'issue-reset': fixedRequest(needs('write', 'passwords'), { ...user, tokenHash }),
  'reset-password': fixedRequest(both(needs('write', 'passwords'), needs('read', 'users')), {
    tokenHash,
    passwordHash,
  }),
  'add-product': fixedRequest(needs('write', 'products'), { name: 'Cup', priceMinor: 1, stock: 1 }),
  'update-product': fixedRequest(changes('products'), { productId: 1 }),
  'delete-product': fixedRequest(needs('write', 'products'), { productId: 1 }),
  'create-order': fixedRequest(needs('write', 'orders'), { ...user, ...line }),
  'pay-order': fixedRequest(changes('orders'), order),
  'confirm-receipt': fixedRequest(changes('orders'), order),
  'confirm-order': fixedRequest(changes('orders'), order),
  'cancel-order': fixedRequest(changes('orders'), order),
  'open-cart': fixedRequest(needs('write', 'orders'), { ...user, lines: [line] }),
  'ensure-cart': fixedRequest(changes('orders'), user),
  'set-order-meta': fixedRequest(changes('orders'), { ...order, meta: { gift: true } }),
  subscribe: fixedRequest(subscribes, { ...subscription, attempts: 1 }),
  unsubscribe: fixedRequest(subscribes, subscription),
  'set-line': fixedRequest(changes('orders'), { ...order, line }),
  checkout: fixedRequest(changes('orders'), order),
  'change-address': fixedRequest(changes('orders'), { ...order, address: { city: 'Bonn' } }),
  'place-order': fixedRequest(needs('write', 'orders'), { ...user, lines: [line] }),
  'record-payment': fixedRequest(changes('orders'), { ...order, ...payment }),
  'refund-order': fixedRequest(changes('orders'), { ...order, amountMinor: 1 }),
  'write-off': fixedRequest(changes('orders'), order),
  'settle-refund': fixedRequest(changes('orders'), { ...order, refundId: 1, succeeded: true }),
  'archive-orders': fixedRequest(both(changes('orders'), changes('archives')), {
    file: { fileId: 'f', host: 'h', path: '/f', sha256: '0'.repeat(64) },
    orders: [{ ...order, modRevision: 1 }],
  }),
  'set-currency': fixedRequest(needs('write', 'settings'), { currency: 'EUR' }),
};

export const SHOP_QUERIES: RequestGenerators<ShopQuery['kind']> = {
  'read-restore': fixedRequest(needs('read', 'settings')),
  'read-settings': fixedRequest(needs('read', 'settings')),
  'read-user': fixedRequest(needs('read', 'users'), user),
  'find-user': fixedRequest(needs('read', 'users'), { name: 'ann' }),
  'list-users': fixedRequest(needs('read', 'users')),
  login: fixedRequest(needs('read', 'passwords'), { name: 'ann' }),
  'read-session': fixedRequest(needs('read', 'sessions', 'users'), { tokenHash }),
  'list-sessions': fixedRequest(needs('read', 'sessions'), user),
  'read-product': fixedRequest(needs('read', 'products'), { productId: 1 }),
  'find-product': fixedRequest(needs('read', 'products'), { sku: 'cup' }),
  'list-products': fixedRequest(needs('read', 'products')),
  'read-order': fixedRequest(needs('read', 'orders'), order),
  'list-orders': fixedRequest(needs('read', 'orders'), user),
  'find-orders': fixedRequest(needs('read', 'orders')),
  'list-archives': fixedRequest(needs('read', 'archives')),
  'list-subscriptions': fixedRequest(needs('read', 'orders')),
  'list-events': (draw) =>
    draw.chance(0.5)
      ? { body: { only: 'orders' }, need: needs('read', 'orders') }
      : { body: {}, need: needs('read', 'users', 'sessions', 'products', 'orders') },
};
