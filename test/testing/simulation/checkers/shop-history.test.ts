import { expect, test } from 'vitest';
import { jobQueues } from '../../../../src/core/machine/features/queue/job-queues.ts';
import type {
  Order,
  ShopCommand,
  ShopResult,
} from '../../../../src/core/machine/features/shop/shop-types.ts';
import { createShop } from '../../../../src/core/machine/features/shop/shop.ts';
import type { Applied, At } from '../../../../src/core/machine/framework/machine.ts';
import type { Records } from '../../../../src/core/records/records.ts';
import { checkShopHistory } from '../../../../src/testing/simulation/checkers/shop-history.ts';
import { checkShopRecords } from '../../../../src/testing/simulation/checkers/shop-records.ts';
import { PASSWORD_HASH } from '../../../../src/testing/simulation/workloads/shop/login-traffic.ts';
import { PlainLog } from './plain-log.ts';

const shop = createShop(jobQueues);

type Shop = typeof shop;
type Apply = (records: Records, command: ShopCommand, at: At) => Applied<ShopResult>;

/** Ids are log indexes. The log starts with a session and the cluster version. */
const USER = 3;
const PRODUCT = 4;
const ORDER = 5;

const line = { productId: PRODUCT, quantity: 2 };
const orderCommand = { kind: 'place-order', userId: USER, lines: [line], reserveMs: 1000 } as const;
const pay = { kind: 'pay-order', orderId: ORDER } as const;
const confirm = { kind: 'confirm-order', orderId: ORDER } as const;
const cancel = { kind: 'cancel-order', orderId: ORDER } as const;
const logIn = {
  kind: 'start-session',
  userId: USER,
  tokenHash: new Uint8Array(32),
  passwordIndex: USER,
} as const;
const report = {
  kind: 'record-payment',
  orderId: ORDER,
  provider: 'bank',
  reference: 'r',
  amountMinor: 300,
  state: 'captured',
} as const;

/** Runs the commands on a shop with one user and five units of stock, and checks the log. */
function check(commands: readonly ShopCommand[], bug: Partial<Shop> = {}): void {
  const log = new PlainLog([{ ...shop, ...bug }]);
  const user = { name: 'ada', email: 'ada@example.com', passwordHash: PASSWORD_HASH };
  const product = { name: 'Cup', description: '', priceMinor: 100, stock: 5 };
  for (const body of [
    { kind: 'register-user', ...user },
    { kind: 'add-product', ...product },
    ...commands,
  ] as const)
    log.submit({ kind: 'command', machine: 'shop', body });
  log.pass(2000);
  log.pass(2000);
  checkShopHistory(log.calls, log);
}

/** Returns a mutant shop that alters one record after each command of a kind. */
function spoiled(kind: ShopCommand['kind'], space: string, change: (record: never) => object): Partial<Shop> {
  const apply: Apply = (records, command, at) => {
    const applied = shop.apply(records, command, at);
    if (command.kind !== kind) return applied;
    const [found] = records.range(`${space}/`, `${space}0`, { reverse: true, limit: 1 });
    if (found !== undefined) records.put(found[0], change(found[1] as never));
    return applied;
  };
  return { apply };
}

/** Returns a mutant shop that alters commands before it applies them. */
function misled(change: (command: ShopCommand) => ShopCommand): Partial<Shop> {
  return { apply: (records, command, at) => shop.apply(records, change(command), at) };
}

const BUGS: Readonly<Record<string, readonly [string, readonly ShopCommand[], Partial<Shop>]>> = {
  'a lost piece': [
    'stock 4, reserved 0, sold 0 of 5',
    [orderCommand, cancel],
    spoiled('cancel-order', 'p', (product: { stock: number }) => ({ ...product, stock: 4 })),
  ],
  'an order that is confirmed unpaid': [
    'made order 5 confirmed after created',
    [orderCommand, confirm],
    spoiled('confirm-order', 'o', (order: Order) => ({ ...order, state: 'confirmed' })),
  ],
  'a wrong total': [
    'order 5 costs 1, by the books 200',
    [orderCommand],
    spoiled('place-order', 'o', (order: Order) => ({ ...order, totalMinor: 1 })),
  ],
  'another quantity': [
    'the order holds 1 of 4, and was to hold 2 of 4',
    [orderCommand],
    misled((command) =>
      command.kind === 'place-order' ? { ...command, lines: [{ ...line, quantity: 1 }] } : command,
    ),
  ],
  'a payment that is forgotten': [
    'order 5 knows 0 of 300',
    [orderCommand, report],
    spoiled('record-payment', 'o', (order: Order) => ({ ...order, payments: [] })),
  ],
  'money that is not paid back': [
    'the shop keeps money that nothing was sold for',
    [orderCommand, report],
    spoiled('record-payment', 'o', ({ refundDueMinor: _, ...order }: Order) => order),
  ],
  'a report that counts twice': [
    'a second report of payment r changed order 5',
    [orderCommand, report, report],
    spoiled('record-payment', 'o', ({ payments = [], ...order }: Order) => ({
      ...order,
      payments: payments.map((payment) => ({ ...payment, recordedWallMs: payment.recordedWallMs + 1 })),
    })),
  ],
  'a reservation without an end': [
    'order 5 holds its pieces beyond its time',
    [orderCommand],
    { expire: () => [] },
  ],
  'a key that works twice': [
    'entry 6: time made order 6 created after none',
    [
      { ...orderCommand, idempotencyKey: 'k' },
      { ...orderCommand, idempotencyKey: 'k' },
    ],
    misled(({ idempotencyKey: _, ...command }) => command),
  ],
  'one address for two users': [
    'user 5 has the name or the address of user 3',
    [{ kind: 'register-user', name: 'bob', email: 'bob@example.com', passwordHash: PASSWORD_HASH }],
    spoiled('register-user', 'u', (user: object) => ({ ...user, email: 'ada@example.com' })),
  ],
  'an event that is not noted': [
    'the shop notes [order-created order/5,stock-changed product/4], but watchers get [order-created order/5]',
    [orderCommand],
    {
      apply: (records, command, at) => {
        const { result, events } = shop.apply(records, command, at);
        return { result, events: events.slice(0, 1) };
      },
    },
  ],
  'a session that outlives its password': [
    'session 5 has ended, but is still found',
    [logIn, { kind: 'update-user', userId: USER, passwordHash: PASSWORD_HASH }],
    misled((command) => (command.kind === 'update-user' ? { ...command, keepSessionId: 5 } : command)),
  ],
  'a user who is not forgotten': [
    'ada@example.com of the deleted user 3 is left',
    [{ kind: 'delete-user', userId: USER }],
    spoiled('delete-user', 'p', (product: object) => ({ ...product, name: 'ada@example.com' })),
  ],
};

test('correct orders, payments and logins are accepted', () => {
  check([orderCommand, pay, confirm]);
  check([
    orderCommand,
    report,
    report,
    logIn,
    { ...orderCommand, idempotencyKey: 'k' },
    { ...orderCommand, idempotencyKey: 'k' },
  ]);
  check([orderCommand, { kind: 'delete-user', userId: USER }]);
});

for (const [name, [message, commands, bug]] of Object.entries(BUGS)) {
  test(`${name} is detected`, () => {
    expect(() => check(commands, bug)).toThrow(message);
  });
}

test('a product whose counts do not match its orders is detected', () => {
  const log = new PlainLog([shop]);
  const product = { name: 'p', description: '', priceMinor: 1, stock: 3 };
  log.submit({ kind: 'command', machine: 'shop', body: { kind: 'add-product', ...product } });
  checkShopRecords(log.tree);
  const [stored] = log.tree.range<object>('shop/p/', 'shop/p0');
  if (stored !== undefined) log.tree.put(stored[0], { ...stored[1], stock: 2 });
  expect(() => checkShopRecords(log.tree)).toThrow('product 3: stock 2, reserved 0, sold 0 of 3');
});

test("a read must find a session exactly until it expires by the responding node's clock", () => {
  const log = new PlainLog([shop]);
  const user = { kind: 'register-user', name: 'ada', email: 'ada@example.com', passwordHash: PASSWORD_HASH };
  for (const body of [user, logIn, { kind: 'renew-session', tokenHash: logIn.tokenHash }]) {
    log.timeMs += 1_000;
    log.submit({ kind: 'command', machine: 'shop', body });
  }
  const body = { kind: 'read-session', tokenHash: logIn.tokenHash };
  const response = log.submit({ kind: 'query', machine: 'shop', body, consistency: 'linearizable' });
  if (response.kind !== 'ok') throw new Error('the query has failed');
  const found = response.result as Extract<ShopResult, { kind: 'session' }>;
  const read = (result: object, lateMs: number) => () => {
    const wallMs = found.session.expiresWallMs + lateMs;
    checkShopHistory([{ ...log.calls.at(-1)!, answer: { ...response, result, wallMs } }], log);
  };
  expect(read(found, -1)).not.toThrow();
  expect(read(found, 0)).toThrow('a read found session 4');
  expect(read({ kind: 'session' }, -1)).toThrow('a read found session undefined');
  expect(read({ kind: 'session' }, 0)).not.toThrow();
});
