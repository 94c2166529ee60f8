import { CLOCK } from '../../../src/core/machine/framework/command.ts';
import { encodeLogged } from '../../../src/core/machine/framework/logged-command.ts';
import { bodyForLog } from '../../../src/core/machine/root/body-for-log.ts';
import { createRoot } from '../../../src/core/machine/root/root.ts';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { builtInMachines } from '../../../src/node/built-in-machines.ts';
import type { Target } from './fuzz.ts';
import { mutate } from './mutate.ts';

const root = createRoot(builtInMachines());
const user = { kind: 'register-user', name: 'ann', email: 'ann@example.org' };
const passwordHash = {
  algorithm: 'scrypt',
  cost: 16_384,
  blockSize: 8,
  parallelization: 1,
  salt: new Uint8Array(16),
  hash: new Uint8Array(32),
};

const value = new Uint8Array(1);
const TXN = {
  kind: 'txn',
  compare: [
    { key: 'a', target: 'version', is: '>', than: 0 },
    { prefix: 'a', target: 'value', is: '!=', than: value },
    { from: 'a', to: 'b', target: 'count', is: '<', than: 9 },
  ],
  success: [
    { kind: 'put', key: 'a', value, keepTtl: true },
    { kind: 'txn', success: [{ kind: 'delete-prefix', prefix: 'b' }], failure: [{ kind: 'get', key: 'a' }] },
    { kind: 'command', machine: 'shop', body: { kind: 'cancel-order', orderId: 4 } },
    { kind: 'command', machine: 'kvorum-lease', body: { kind: 'revoke', id: '\0\0\0\0\0\0\0a' } },
  ],
  failure: [{ kind: 'range', prefix: 'a', limit: 5 }],
};

/** Valid commands and queries, as clients send them. Hostile inputs are mutations of these. */
const BODIES: readonly (readonly [machine: string, body: unknown])[] = [
  ['kv', { kind: 'put', key: 'a', value: new Uint8Array(3) }],
  ['kv', { kind: 'compare-and-set', key: 'a', value: new Uint8Array(3), expect: { modRevision: 0 } }],
  ['kv', { kind: 'delete', key: 'a', expect: { version: 1 }, previous: true }],
  ['kv', { kind: 'delete-range', from: 'a', to: 'b' }],
  ['kv', { kind: 'delete-prefix', prefix: 'a' }],
  ['kv', { kind: 'get', key: 'a' }],
  ['kv', { kind: 'range', from: 'a', to: 'b', limit: 10, reverse: true, keysOnly: false, countOnly: false }],
  ['sessions', { kind: 'open', ttlMs: 30_000 }],
  ['sessions', { kind: 'keep-alive', id: 1 }],
  ['sessions', { kind: 'close', id: 1 }],
  ['sessions', { kind: 'list', after: 0, limit: 10 }],
  [
    'registry',
    {
      kind: 'register',
      service: 's',
      id: 'i',
      address: 'h',
      port: 1,
      tags: ['x'],
      meta: { m: 'v' },
      ttlMs: 10_000,
      deregisterAfterMs: 60_000,
    },
  ],
  ['registry', { kind: 'heartbeat', service: 's', id: 'i' }],
  ['registry', { kind: 'deregister', service: 's', id: 'i' }],
  ['registry', { kind: 'lookup', service: 's', limit: 5 }],
  ['registry', { kind: 'services', after: '', limit: 5 }],
  ['shop', { ...user, passwordHash }],
  ['shop', { kind: 'add-product', name: 'p', description: 'd', priceMinor: 100, stock: 5 }],
  ['shop', { kind: 'update-product', productId: 3, restock: 5 }],
  ['shop', { kind: 'create-order', userId: 2, productId: 3, quantity: 1 }],
  ['shop', { kind: 'pay-order', orderId: 4, paymentReference: 'r' }],
  ['shop', { kind: 'cancel-order', orderId: 4 }],
  ['shop', { kind: 'list-orders', userId: 2, after: 0, limit: 5 }],
  ['kvorum-gateway', { kind: 'apply', base: 0, document: '{}', author: 'ann', message: '' }],
  ['kvorum-gateway', { kind: 'rollback', base: 1, revision: 1, author: 'ann', message: 'back' }],
  ['kvorum-gateway', { kind: 'read', revision: 1 }],
  ['kvorum-txn', TXN],
  ['kvorum-txn', { kind: 'txn', compare: TXN.compare, success: TXN.failure }],
];

/**
 * Sends hostile commands and queries to the state machines. A command that passes the parser enters the log. It is
 * applied on every node, and again after each restart, so it must not crash any node.
 */
export const MACHINE_TARGET: Target = {
  name: 'machines',
  attack: (random) => {
    const tree = new RecordTree();
    let outcome: 'taken' | 'refused' = 'refused';
    const raise = { machine: CLOCK, session: undefined, body: { raiseTo: PROTOCOL_VERSION }, wallMs: 0 };
    for (let index = 1; index <= 13; index++) {
      if (index === PRELUDE.length + 1) {
        root.apply(tree, { ...raise, timeMs: index * 1_000 }, { index, term: 1 });
        continue;
      }
      // The first commands open a session, and add a user, a product, an order and a key.
      const [machine, sound] = index <= PRELUDE.length ? PRELUDE[index - 1]! : random.pick(BODIES);
      const body = index <= PRELUDE.length || random.chance(0.2) ? sound : mutate(sound, random);
      if (attackOnce(tree, machine, body, index) === 'taken' && index > PRELUDE.length) outcome = 'taken';
    }
    return outcome;
  },
};

function attackOnce(tree: RecordTree, machine: string, body: unknown, index: number): 'taken' | 'refused' {
  const query = root.parseQuery(machine, body);
  if (query.kind === 'parsed') root.query(tree, machine, query.value);
  const command = root.parseCommand(machine, body);
  if (command.kind !== 'parsed') return query.kind === 'parsed' ? 'taken' : 'refused';
  const session = machine === 'sessions' ? undefined : { id: 1, sequence: index, ackedBelow: 1 };
  const parsed = { machine, session, body: command.value };
  const forLog = machine === 'sessions' ? parsed.body : bodyForLog(parsed, new SeededRandom(index));
  const logged = { machine, session, body: forLog, timeMs: index * 1_000, wallMs: index };
  try {
    encodeLogged(msgpackCodec, logged);
  } catch (error) {
    if (error instanceof StoreError) return 'refused';
    throw error;
  }
  root.apply(tree, logged, { index, term: 1 });
  return 'taken';
}

const PRELUDE: readonly (readonly [machine: string, body: unknown])[] = [
  ['sessions', { kind: 'open', ttlMs: 30_000 }],
  ['shop', { ...user, passwordHash }],
  ['shop', { kind: 'add-product', name: 'p', description: 'd', priceMinor: 100, stock: 5 }],
  ['shop', { kind: 'create-order', userId: 2, productId: 3, quantity: 1 }],
  ['kv', { kind: 'put', key: 'a', value: new Uint8Array(3) }],
];
