/** Each check accepts a correct run and detects the errors in incorrect runs. A check that cannot fail proves nothing. */

import { expect, test } from 'vitest';
import type { Order, Product } from '../../../src/core/machine/features/shop/shop-types.ts';
import { CANARIES } from './canaries.ts';
import { CHECKS } from './checks/all-checks.ts';
import type { Evidence, FinalKey } from './checks/evidence.ts';
import { checkRegisters } from './checks/registers.ts';
import { checkSingleWriterKeys } from './checks/single-writer-keys.ts';
import type { Operation } from './history.ts';
import type { SeenEvent } from './workloads/watchers.ts';

const MS = 1e6;
let clockNs = 0;

type Given = Partial<Operation> & Pick<Operation, 'workload' | 'op' | 'key'>;

/** Creates a call that takes 1 ms, and starts 1 ms after the previous call returned. */
function call(given: Given): Operation {
  clockNs += 2 * MS;
  return { client: 'a', outcome: 'ok', callNs: clockNs, returnNs: clockNs + MS, ...given };
}

const key = (text: string, modRevision: number, version = 1): FinalKey => ({ text, version, modRevision });
const put = (revision: number, key: string, text: string, version = 1): SeenEvent => ({
  revision,
  kind: 'put',
  key,
  version,
  text,
});

const PRODUCT: Product = {
  productId: 1,
  name: 'p',
  description: '',
  priceMinor: 1,
  stock: 48,
  reserved: 0,
  sold: 2,
  supplied: 50,
};
const ORDER: Order = {
  orderId: 2,
  userId: 9,
  productId: 1,
  productName: 'p',
  priceMinor: 1,
  quantity: 2,
  totalMinor: 2,
  state: 'confirmed',
  createdWallMs: 0,
};

/** Creates the evidence of a short run in which every guarantee held. */
function good(): Evidence {
  const events = [
    put(1, 'register/0', 'x'),
    put(2, 'append/0', 'e1'),
    put(3, 'append/0', 'e1 e2', 2),
    put(4, 'set/1', 'v:0'),
    put(5, 'counter/1', 'c1'),
    put(6, 'counter/1', 'c2', 2),
    put(7, 'counter/1', 'c3', 3),
    put(8, 'overload/0', '1'),
    put(9, 'overload/0', '5', 2),
    put(10, 'account/1', '-5'),
    put(10, 'account/2', '5'),
    put(10, 'moves', '1'),
    put(10, 'transfer/a.0', '1 2 5'),
    put(11, 'lock/1', '1'),
    put(12, 'lock/1', '2', 2),
    put(13, 'done/a.0', ''),
    put(14, 'done/a.1', ''),
    put(15, 'job/a.0', ''),
  ];
  return {
    operations: [
      call({ workload: 'register', op: 'put', key: 'register/0', value: 'x', index: 11, revision: 1 }),
      call({ workload: 'register', op: 'get', key: 'register/0', output: 'x', index: 11, revision: 1 }),
      call({ workload: 'append', op: 'append', key: 'append/0', value: 'e1', index: 12, revision: 2 }),
      call({ workload: 'append', op: 'list', key: 'append/0', output: 'e1', index: 12, revision: 2 }),
      call({ workload: 'append', op: 'append', key: 'append/0', value: 'e2', index: 13, revision: 3 }),
      call({ workload: 'append', op: 'append', key: 'append/0', value: 'e3', outcome: 'fail' }),
      call({ workload: 'set', op: 'add', key: 'set/1', value: 'v:0', index: 14, revision: 4 }),
      call({ workload: 'transfer', op: 'transfer', key: 'transfer/a.0', value: '1 2 5', output: 1 }),
      call({ workload: 'transfer', op: 'balances', key: 'account/', output: { sum: 0, moves: 1 } }),
      call({
        workload: 'counter',
        op: 'increment',
        key: 'counter/1',
        value: 'c1',
        output: 1,
        index: 15,
        revision: 5,
      }),
      call({
        workload: 'counter',
        op: 'increment',
        key: 'counter/1',
        value: 'c2',
        output: 2,
        index: 16,
        revision: 6,
      }),
      call({
        workload: 'counter',
        op: 'increment',
        key: 'counter/1',
        value: 'c3',
        output: 3,
        index: 200,
        revision: 7,
      }),
      call({
        workload: 'register',
        op: 'stale',
        key: 'register/0',
        output: 'x',
        index: 200,
        revision: 7,
        maxStaleMs: 0,
      }),
      call({ workload: 'registry', op: 'register', key: 'i' }),
      call({ workload: 'lease', op: 'look', key: 'lease/a.0', output: 'there' }),
      call({ workload: 'rights', op: 'try-allowed', key: 'rights/a/key', output: 'done' }),
      call({ workload: 'rights', op: 'try-forbidden', key: 'rights/a/key', output: 'denied' }),
      call({ workload: 'documents', op: 'teams', key: 'documents/', output: [[], []] }),
      call({ workload: 'lock', op: 'raise', key: 'lock/1', output: 1 }),
      call({ workload: 'lock', op: 'raise', key: 'lock/1', output: 2 }),
      call({ workload: 'queue', op: 'send', key: 'done/a.0', value: { group: 'a' }, output: 1 }),
      call({ workload: 'queue', op: 'send', key: 'done/a.1', value: { group: 'a' }, output: 2 }),
      call({ workload: 'jobs', op: 'send', key: 'job/a.0', output: 3 }),
      call({ workload: 'registry', op: 'heartbeat', key: 'i', output: true }),
      call({ workload: 'registry', op: 'lookup', key: 's', output: ['i passing'] }),
      call({
        workload: 'shop',
        op: 'create-order',
        key: 'product/1',
        value: { userId: 9, quantity: 2 },
        output: 2,
      }),
      call({ workload: 'shop', op: 'pay', key: 'order/2', output: 'paid' }),
      call({ workload: 'shop', op: 'confirm', key: 'order/2', output: 'confirmed' }),
    ],
    ownKeys: [{ name: 'overload/0', puts: 2, text: '5', unsureText: undefined }],
    final: {
      keys: new Map([
        ['overload/0', key('5', 9, 2)],
        ['register/0', key('x', 1)],
        ['append/0', key('e1 e2', 3, 2)],
        ['set/1', key('v:0', 4)],
        ['counter/1', key('c3', 7, 3)],
        ['account/1', key('-5', 10)],
        ['account/2', key('5', 10)],
        ['moves', key('1', 10)],
        ['transfer/a.0', key('1 2 5', 10)],
        ['lock/1', key('2', 12, 2)],
        ['done/a.0', key('', 13)],
        ['done/a.1', key('', 14)],
        ['job/a.0', key('', 15)],
      ]),
      products: [PRODUCT],
      orders: [ORDER],
      instances: [],
    },
    watches: [[{ fromRevision: 1, events }], [{ fromRevision: 1, events }]],
  };
}

function complaints(evidence: Evidence): readonly string[] {
  return Object.values(CHECKS).flatMap((check) => check(evidence));
}

test('a run in which every guarantee held passes every check', () => {
  expect(complaints(good())).toEqual([]);
});

test.each(CANARIES)('check $check detects $tells', ({ check, lie }) => {
  const lied = lie(good());
  expect(lied).toBeDefined();
  expect(CHECKS[check]?.(lied!)).not.toEqual([]);
});

test('the canary of the shop removes an acknowledged order, since any other may be missing', () => {
  const value = { userId: 9, quantity: 2 };
  const unknown = call({ workload: 'shop', op: 'create-order', key: 'product/1', value, outcome: 'unknown' });
  const evidence = {
    ...withFinal({ orders: [{ ...ORDER, orderId: 1, state: 'cancelled' }, ORDER] }),
    operations: [unknown, ...good().operations],
  };
  const { check, lie } = CANARIES.find(({ tells }) => tells === 'an order that is gone')!;
  expect(CHECKS[check]?.(evidence)).toEqual([]);
  expect(CHECKS[check]?.(lie(evidence)!).join()).toContain('order 2 is lost');
});

test.each([
  ['a write that stands before one that had returned', { workload: 'counter', op: 'increment' }],
  ['a stale read of long ago', { workload: 'register', op: 'stale', maxStaleMs: 0 }],
])('the canary "%s" changes a call that follows an acknowledged write', (name, given) => {
  const { check, lie } = CANARIES.find(({ tells }) => tells === name)!;
  const first = call({ ...given, key: 'a', index: 200 });
  expect(lie({ ...good(), operations: [first] })).toBeUndefined();
  const write = call({ workload: 'set', op: 'add', key: 'b', index: 201 });
  const later = call({ ...given, key: 'a', index: 500 });
  const evidence = { ...good(), operations: [first, write, later] };
  expect(CHECKS[check]?.(evidence)).toEqual([]);
  expect(CHECKS[check]?.(lie(evidence)!)).toHaveLength(1);
});

function withOperation(change: (operations: Operation[]) => void): Evidence {
  const evidence = good();
  const operations = [...evidence.operations];
  change(operations);
  return { ...evidence, operations };
}

function withFinal(change: Partial<Evidence['final']>): Evidence {
  const evidence = good();
  return { ...evidence, final: { ...evidence.final, ...change } };
}

function withKey(name: string, state: FinalKey): Evidence {
  return withFinal({ keys: new Map([...good().final.keys, [name, state]]) });
}

test('an acknowledged write that is missing at the end is detected', () => {
  const keys = new Map(good().final.keys);
  keys.delete('register/0');
  expect(complaints(withFinal({ keys })).join()).toContain('register/0 is not linearizable');
});

test('a stale read is detected, even if its value was correct earlier', () => {
  const evidence = withOperation((operations) => {
    operations.push(
      call({ workload: 'register', op: 'get', key: 'register/0', output: undefined, index: 10, revision: 0 }),
    );
  });
  const found = complaints(evidence);
  expect(found.join()).toContain('register/0 is not linearizable');
  expect(found.join()).toContain('had returned, but comes before it in the log');
});

test('a rejected write that took effect is detected', () => {
  const failed = withOperation((operations) => {
    operations[0] = { ...operations[0]!, outcome: 'fail' };
    operations[6] = { ...operations[6]!, outcome: 'fail' };
  });
  expect(complaints(failed).join()).toContain('took no effect, as it was told, and yet it did');
  expect(complaints(failed).join()).toContain('failed, and is there');
});

test('a list with duplicate or reordered elements is detected', () => {
  expect(complaints(withKey('append/0', key('e2 e1', 3, 2))).join()).toContain('is no beginning of');
  expect(complaints(withKey('append/0', key('e1 e2 e1', 3, 2))).join()).toContain('holds an element twice');
  expect(complaints(withKey('append/0', key('e1 e2 e9', 3, 2))).join()).toContain('nobody appended e9');
});

test('a corrupt set element is detected', () => {
  expect(complaints(withKey('set/1', key('v', 4))).join()).toContain('not as it was added');
});

test('a retry that was counted twice or not at all is detected', () => {
  expect(complaints(withKey('counter/1', key('c3', 7, 4))).join()).toContain('was counted to 4');
  expect(complaints(withKey('counter/1', key('c3', 7, 2))).join()).toContain('was counted to 2');
});

test('during overload, a lost put is detected, and so is a rejected put that took effect', () => {
  expect(complaints(withKey('overload/0', key('1', 9, 1))).join()).toContain('overload/0 was put 1 times');
  expect(complaints(withKey('overload/0', key('4', 9, 2))).join()).toContain('the last time to 4');
  expect(complaints(withKey('overload/0', key('5', 9, 3))).join()).toContain('overload/0 was put 3 times');
});

test('during overload, a put with an unknown outcome may take effect once or not at all', () => {
  const ownKeys = [{ name: 'overload/0', puts: 2, text: '5', unsureText: '6' }];
  const allowed = [key('5', 9, 2), key('6', 10, 3)];
  const wrong = [key('6', 10, 4), key('5', 10, 3), key('6', 9, 2)];
  const isFound = (state: FinalKey): boolean =>
    checkSingleWriterKeys({ ...withKey('overload/0', state), ownKeys }).length > 0;
  expect(allowed.filter(isFound)).toEqual([]);
  expect(wrong.filter(isFound)).toEqual(wrong);
});

test('a watch that repeats, reorders or changes an event is detected', () => {
  const evidence = good();
  const events = evidence.watches[0]![0]!.events;
  const seen = (events: SeenEvent[]): Evidence => ({
    ...evidence,
    watches: [evidence.watches[0]!, [{ fromRevision: 1, events }]],
  });
  expect(complaints(seen([...events, events[6]!])).join()).toContain('once more');
  expect(complaints(seen(events.toSorted((a, b) => b.revision - a.revision))).join()).toContain('was due');
  expect(complaints(seen(events.with(2, { ...events[2]!, text: 'else' }))).join()).toContain(
    'two watches differ',
  );
  expect(
    complaints({ ...evidence, watches: [[{ fromRevision: 1, events: events.toSpliced(2, 1) }]] }),
  ).not.toEqual([]);
});

test('an event that no watch saw is accepted if every watch was notified of the gap', () => {
  const [before, after] = [good().watches[0]![0]!.events.slice(0, 4), good().watches[0]![0]!.events.slice(6)];
  const gap = [
    { fromRevision: 1, events: before },
    { fromRevision: 7, events: after },
  ];
  const evidence = { ...good(), watches: [gap, gap] };
  expect(complaints(evidence)).toEqual([]);
  // The other watch saw the events in between, so all checks apply again.
  const lost = withKey('counter/1', key('c2', 6, 2)).final;
  expect(complaints({ ...evidence, final: lost, watches: [gap, good().watches[0]!] }).join()).toContain(
    'the last that was seen of a key',
  );
});

test('a transfer that was applied partially, or twice, is detected', () => {
  expect(complaints(withKey('account/2', key('0', 10))).join()).toContain('account/2 is 0');
  expect(complaints(withKey('moves', key('2', 10))).join()).toContain('moves is 2');
  const late = withOperation((operations) => {
    operations.push(
      call({ workload: 'transfer', op: 'balances', key: 'account/', output: { sum: 0, moves: 0 } }),
    );
  });
  expect(complaints(late).join()).toContain('does not know of transfer transfer/a.0');
});

test('a key that outlives its lease is detected', () => {
  expect(complaints(withKey('lease/a.0', key('a', 10))).join()).toContain('long after its lease');
  const late = withOperation((operations) => {
    operations.push(call({ workload: 'lease', op: 'look-after', key: 'lease/a.0', output: 'there' }));
  });
  expect(complaints(late).join()).toContain('a lease that was revoked');
});

function complaintsAboutPermissions(op: string, output: string): string {
  const evidence = withOperation((operations) => {
    operations.push(call({ workload: 'rights', op, key: 'rights/a/key', output }));
  });
  return complaints(evidence).join();
}

test('a user who can do more or less than the permissions allow is detected', () => {
  expect(complaintsAboutPermissions('try-allowed', 'denied')).toContain('denied in spite of a right');
  expect(complaintsAboutPermissions('try-forbidden', 'done')).toContain('done without a right');
  expect(complaintsAboutPermissions('watch', 'hidden')).toContain('after the right was lost');
});

test('a paused lock holder that writes after losing its lock is detected', () => {
  expect(complaints(withKey('lock/1', key('1', 12, 2))).join()).toContain(
    'lock/1 was raised 2 times, and is 1',
  );
});

test('a message that was processed twice or out of order is detected', () => {
  expect(complaints(withKey('done/a.0', key('', 13, 2))).join()).toContain('was done 2 times');
  expect(complaints(withKey('done/a.0', key('', 15))).join()).toContain('overtook one of its group');
});

test('an instance that stays registered, or was never registered, is detected', () => {
  expect(complaints(withFinal({ instances: ['i passing'] })).join()).toContain('still there');
  const evidence = withOperation((operations) => {
    operations.push(
      call({ workload: 'registry', op: 'lookup', key: 's', output: ['i passing', 'ghost passing'] }),
    );
  });
  expect(complaints(evidence).join()).toContain('nobody had registered');
});

test('a unit sold twice is detected, and so is an order that returned to an earlier state', () => {
  expect(complaints(withFinal({ products: [{ ...PRODUCT, stock: 49 }] })).join()).toContain('product 1');
  expect(complaints(withFinal({ products: [{ ...PRODUCT, stock: 49, sold: 1 }] })).join()).toContain(
    'confirmed orders hold 2',
  );
  expect(complaints(withFinal({ orders: [{ ...ORDER, state: 'paid' }] })).join()).toContain(
    'but the order is paid',
  );
  expect(complaints(withFinal({ orders: [ORDER, { ...ORDER, orderId: 3 }] })).join()).toContain(
    'has 2 orders',
  );
});

test('the register check decides a key whose writes all timed out during a long outage', () => {
  const evidence = good();
  const lost = Array.from({ length: 40 }, (_, at) =>
    call({
      workload: 'register',
      key: 'register/1',
      value: `v${at}`,
      outcome: 'unknown',
      ...(at % 3 === 0 ? { op: 'cas', expect: 'x' } : { op: 'put' }),
    }),
  );
  const operations = [...evidence.operations, ...lost];
  const endingWith = (text: string): Evidence => ({
    ...evidence,
    operations,
    final: { ...evidence.final, keys: new Map(evidence.final.keys).set('register/1', key(text, 1)) },
    watches: [[{ fromRevision: 1, events: [put(1, 'register/1', text)] }]],
  });
  expect(checkRegisters({ ...evidence, operations })).toEqual([]);
  expect(checkRegisters(endingWith('v1'))).toEqual([]);
  expect(checkRegisters(endingWith('v0'))).toEqual([
    expect.stringContaining('register/1 is not linearizable'),
  ]);
});
