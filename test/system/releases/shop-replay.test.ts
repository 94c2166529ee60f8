/**
 * Replaying a log of an earlier cluster version gives the same records as in the release that wrote it, byte for byte.
 * The fingerprints were produced by the releases, each for its own version. Nodes of two releases can form one
 * cluster, and would stop if their states diverged.
 */

import { createHash } from 'node:crypto';
import { Packr } from 'msgpackr';
import { expect, test } from 'vitest';
import { shop } from '../../../src/core/machine/features/shop/shop.ts';
import { createRoot } from '../../../src/core/machine/root/root.ts';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { FIRST_VERSION, PROTOCOL_6 } from '../../../src/lib/base/version.ts';
import { PROTOCOL_11, PROTOCOL_13 } from '../../support/protocols.ts';

const NAMES = ['ada', 'bob', 'Ada', 'eve', 'BOB'];
const PASSWORD_HASH = {
  algorithm: 'scrypt',
  cost: 1024,
  blockSize: 8,
  parallelization: 1,
  salt: new Uint8Array(16),
  hash: new Uint8Array(32),
};
const COMMANDS = 3_000;
/** Some ids exist, and some do not. */
const IDS = 60;

const packr = new Packr({ useRecords: false });

/** Draws commands that were added in the second release. */
function drawLater(random: SeededRandom, userId: number, reference: string): readonly object[] {
  const orderId = random.integer(3, COMMANDS);
  const lines = [{ productId: random.integer(3, IDS), quantity: random.integer(1, 3) }];
  return [
    { kind: 'open-cart', userId, lines },
    { kind: 'place-order', userId, lines },
    { kind: 'checkout', orderId },
    { kind: 'record-payment', orderId, provider: 'p', reference, state: 'captured', amountMinor: 50 },
    { kind: 'delete-user', userId },
  ];
}

function drawCommand(random: SeededRandom, isFirst: boolean): object {
  const name = random.pick(NAMES);
  const email = `${random.pick(NAMES)}@example.org`;
  const id = random.integer(3, IDS);
  const offer = isFirst
    ? {}
    : random.pick([{}, { sku: 'a-1' }, { sku: 'A-1' }, { sku: 'b 2' }, { active: false }]);
  return random.pick([
    ...(isFirst ? [] : drawLater(random, id, name)),
    { kind: 'register-user', name, email, passwordHash: PASSWORD_HASH },
    {
      kind: 'update-user',
      userId: id,
      ...random.pick([{ name }, { email }, { passwordHash: PASSWORD_HASH }]),
    },
    {
      kind: 'add-product',
      name: 'Cup',
      priceMinor: random.integer(0, 99),
      stock: random.integer(0, 9),
      ...offer,
    },
    { kind: 'update-product', productId: id, restock: random.integer(-3, 9), name: 'Mug', ...offer },
    { kind: 'delete-product', productId: random.integer(3, 40 * IDS) },
    { kind: 'create-order', userId: id, productId: random.integer(3, IDS), quantity: random.integer(1, 3) },
    { kind: 'create-order', userId: id, productId: random.integer(3, IDS), quantity: 1 },
    { kind: 'pay-order', orderId: random.integer(3, COMMANDS), paymentReference: name },
    { kind: 'confirm-order', orderId: random.integer(3, COMMANDS) },
    { kind: 'cancel-order', orderId: random.integer(3, COMMANDS) },
  ]);
}

/** Applies randomly drawn commands, and returns a fingerprint of all results and records. */
function replay(clusterVersion: number): string {
  const random = new SeededRandom(7);
  const root = createRoot([shop]);
  const tree = new RecordTree();
  const hash = createHash('sha256');
  const apply = (index: number, machine: string, body: unknown, session?: object): void => {
    const logged = { machine, body, session, timeMs: 1_000 + index, wallMs: 5_000 + index } as const;
    hash.update(packr.pack(root.apply(tree, logged as Parameters<typeof root.apply>[1], { index, term: 1 })));
  };
  apply(1, 'clock', { raiseTo: clusterVersion });
  apply(2, 'sessions', { kind: 'open', ttlMs: 3_600_000 });
  for (let sequence = 1; sequence <= COMMANDS; sequence++) {
    const parsed = root.parseCommand('shop', drawCommand(random, clusterVersion < PROTOCOL_6));
    if (parsed.kind !== 'parsed') throw new Error(parsed.message);
    apply(2 + sequence, 'shop', parsed.value, { id: 2, sequence, ackedBelow: sequence });
  }
  for (const [key, value] of tree.range('', undefined)) hash.update(key).update(packr.pack(value));
  return hash.digest('hex').slice(0, 16);
}

test('commands of earlier versions give the same records and results as in their release', () => {
  expect([FIRST_VERSION, PROTOCOL_6, PROTOCOL_11, PROTOCOL_13].map(replay)).toEqual([
    '57b9ded25a3d3ff8',
    'a9912ec72257e641',
    '326a8fafa206d5c2',
    'ce5eec967ffc4f70',
  ]);
});
